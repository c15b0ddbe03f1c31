"""`make screenshot`: the README's picture of the console, with its sample data."""

import shutil
import tempfile
from contextlib import ExitStack
from pathlib import Path

from playwright.sync_api import sync_playwright

from support.blackbox import ROOT, Stator
from support.console.console import ConsoleProcess, Tab

PICTURE = ROOT / "docs" / "console" / "items.png"


def main():
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        stack.callback((server := Stator(folder).start()).stop)
        stack.callback((console := ConsoleProcess(folder / "console", server.url).start()).stop)
        chromium = stack.enter_context(sync_playwright()).chromium
        flags = ["--disable-gpu", "--disable-background-networking"]
        tab = Tab(
            chromium.launch(executable_path=shutil.which("chromium"), args=flags), console.url
        )
        tab.page.set_viewport_size({"width": 1200, "height": 640})
        tab.page.goto("/")
        tab.click("Add sample data")
        tab.shows("has the plants of four beds")
        tab.page.reload()
        tab.page.screenshot(path=PICTURE)
        tab.close()


if __name__ == "__main__":
    main()
