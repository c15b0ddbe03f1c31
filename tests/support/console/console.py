"""A console before a real server, and Chromium before the console."""

from __future__ import annotations

import functools
import os
import re
import shutil
import subprocess
from pathlib import Path

from support.blackbox import CACHE, STATOR, Server

AXE = CACHE / "axe-core-4.10.3"
SCREENSHOTS = os.environ.get("STATOR_SCREENSHOTS")  # a folder for a picture of each judged page
PHONE = {"width": 360, "height": 740}
TABLET = {"width": 768, "height": 1024}
DESK = {"width": 1280, "height": 800}
PATIENCE_MILLISECONDS = 60_000


class ConsoleProcess(Server):
    def __init__(self, folder: Path, endpoint: str, *options: str) -> None:
        command = [str(STATOR), "console", "--port=0", f"--endpoint={endpoint}", *options]
        folder.mkdir(exist_ok=True)
        super().__init__(command, folder)

    def is_ready(self) -> bool:
        if ready := re.search(r"The console is at http://\S+:(\d+)", self.written):
            self.port = int(ready[1])
        return ready is not None


@functools.cache
def axe_source() -> str:
    script = AXE / "node_modules" / "axe-core" / "axe.min.js"
    if not script.exists():
        own = AXE.with_name(f"{AXE.name}.{os.getpid()}")
        words = ["npm", "install", "--silent", "--prefix", own, "@".join(AXE.name.rsplit("-", 1))]
        subprocess.run(words, check=True)
        shutil.rmtree(own) if AXE.exists() else own.rename(AXE)
    return script.read_text()


class Tab:
    """`page` is Playwright's. `close` fails for a script's error, or a request to another host."""

    def __init__(self, browser, url: str) -> None:
        self.url, self._complaints = url, []
        self.page = browser.new_page(base_url=url, viewport=DESK)
        self.page.set_default_timeout(PATIENCE_MILLISECONDS)
        self.page.on("pageerror", lambda error: self._complaints.append(str(error)))
        self.page.on("console", self._logged)
        self.page.on("request", self._asked)

    def _logged(self, message) -> None:
        if "Content Security Policy" in message.text:
            self._complaints.append(message.text)

    def _asked(self, request) -> None:
        if not request.url.startswith((f"{self.url}/", "blob:")):
            self._complaints.append(f"a request to {request.url}")

    def click(self, name: str) -> None:
        """The one visible button, link or summary of this name."""
        page, exactly = self.page, {"name": name, "exact": True}
        summary = page.locator("summary").filter(has_text=re.compile(rf"^\s*{re.escape(name)}\s*$"))
        found = page.get_by_role("button", **exactly).or_(page.get_by_role("link", **exactly))
        self._when_loaded(found.or_(summary).locator("visible=true").last).click()

    def fill(self, label: str, text: str) -> None:
        """The one visible input or select whose label begins so."""
        field = self.page.get_by_label(re.compile(rf"^\s*{re.escape(label)}")).locator(
            "visible=true"
        )
        is_select = self._when_loaded(field).evaluate("it => it.tagName") == "SELECT"
        field.select_option(text) if is_select else field.fill(text)

    def _when_loaded(self, element):
        """An element is there before its page's scripts have run."""
        element.wait_for()
        self.page.wait_for_load_state()
        return element

    def shows(self, text: str | re.Pattern) -> None:
        self.page.get_by_text(text).locator("visible=true").first.wait_for()

    def judge(self, name: str) -> None:
        """In both themes axe finds nothing serious, and no phone or tablet scrolls sideways."""
        page = self.page
        page.wait_for_load_state()
        page.evaluate(axe_source())
        page.set_viewport_size(PHONE)
        if SCREENSHOTS:
            page.screenshot(path=f"{SCREENSHOTS}/{name}-phone.png", full_page=True)
        assert page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"], name
        for theme, size, rules in (("dark", TABLET, ["color-contrast"]), ("light", DESK, None)):
            page.emulate_media(color_scheme=theme)
            page.set_viewport_size(size)
            if SCREENSHOTS:
                page.screenshot(path=f"{SCREENSHOTS}/{name}-{theme}.png", full_page=True)
            options = {"resultTypes": ["violations"]} | ({"runOnly": rules} if rules else {})
            found = page.evaluate("options => axe.run(options)", options)["violations"]
            serious = [each for each in found if each["impact"] in ("serious", "critical")]
            assert not serious, (name, theme, [(it["id"], it["nodes"][0]) for it in serious])
            assert page.evaluate("document.documentElement.scrollWidth") <= size["width"], name

    def close(self) -> None:
        self.page.close()
        assert self._complaints == [], self._complaints
