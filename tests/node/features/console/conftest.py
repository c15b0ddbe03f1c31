"""A console before the tests' own server, and a tab of Debian's Chromium."""

import shutil

import pytest

from support.console.closed_console import ClosedConsole
from support.console.console import ConsoleProcess, Tab
from support.console.console_visitor import Visitor

DISABLED_FEATURES = (
    # Each new window would load the pages of an address bar that nobody sees, for two seconds.
    *("WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "WebUIOmniboxFullPopup", "InitialWebUI"),
    *("WebUIReloadButton", "PreloadTopChromeWebUI", "SpareRendererForSitePerProcess"),
    # Chromium heeds only its last list, so this one repeats Playwright's.
    *("AimEnabled", "AvoidCorsURLLoaderRestartOnRedirect", "AvoidUnnecessaryBeforeUnloadCheckSync"),
    *("DestroyProfileOnBrowserClose", "HttpsFirstBalancedModeAutoEnable", "HttpsUpgrades"),
    *("LensOverlay", "MediaRouter", "NetworkTimeServiceQuerying", "OptimizationHints"),
    *("PaintHolding", "PreconnectToSearch", "SuppressFullscreenFromUnfocusedView"),
    "ThirdPartyStoragePartitioning",
)


@pytest.fixture(scope="session")
def console(url, tmp_path_factory):
    started = ConsoleProcess(tmp_path_factory.mktemp("console"), url).start()
    yield started
    assert started.stop() == 0
    assert "Traceback" not in started.written


@pytest.fixture(scope="session")
def closed(tmp_path_factory):
    started = ClosedConsole(tmp_path_factory.mktemp("closed"))
    yield started
    started.close()


@pytest.fixture(scope="module")
def browser():
    """For one module: while Playwright runs, its thread can have no other event loop."""
    from playwright.sync_api import sync_playwright

    # Only a developer's machine may lack it: `.ci/run` installs it, or fails.
    program = shutil.which("chromium") or pytest.skip("it needs Chromium: apt install chromium")
    with sync_playwright() as playwright:
        flags = ["--disable-gpu", "--disable-quic", "--disable-background-networking"]
        flags.append(f"--disable-features={','.join(DISABLED_FEATURES)}")
        launched = playwright.chromium.launch(executable_path=program, args=flags)
        yield launched
        launched.close()


@pytest.fixture
def open_tab(browser):
    """Takes the URL of a console."""
    opened = []
    yield lambda url: opened.append(Tab(browser, url)) or opened[-1]
    for each in opened:
        each.close()


@pytest.fixture
def tab(open_tab, console):
    return open_tab(console.url)


@pytest.fixture
def visitor(console):
    return Visitor(console.url)
