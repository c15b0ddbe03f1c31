"""`make bench-console`: how soon pages appear in Chromium, and what open ones cost the server.

PYTHONPATH=benchmarks python -m features.console [--quick]
"""

from __future__ import annotations

import argparse
import contextlib
import shutil
import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from playwright.sync_api import Browser, BrowserContext, sync_playwright

from features.cache_load import is_listening
from features.triggers import with_stream
from harness.calls import CLIENTS, until
from harness.clusters import stator_single
from harness.load import Connections
from harness.processor_time import given_to
from harness.servers import ACCESS_KEY, SECRET, SIGNER, Server, free_port
from harness.workloads import create_table, fill, get_item, key_of, requests_of
from pages.performance_page import table

ITEMS, TABLES = 1_000_000, 2_500
TRIES = 7  # of each page
ROUNDS = 9
TURN_SECONDS = 1.2  # A stream's page asks once in this time.
LOADED_SECONDS = 0.5  # So long Chromium is still busy with pages that it has opened or closed.
REST_SECONDS = 7.0
# The pages that refresh themselves most. The pool's does not where it is one process.
OPEN = "/tables/items/stream", "/tables/items/metrics"
ANSWERED = "performance.getEntriesByType('navigation').map(it => it.responseEnd - it.requestStart)"


def main() -> None:
    parser = argparse.ArgumentParser(description="The console")
    parser.add_argument("--quick", action="store_true", help="a fiftieth")
    share = 50 if parser.parse_args().quick else 1
    with contextlib.ExitStack() as stack:
        server, url = stack.enter_context(served(ITEMS // share, TABLES // share))
        _, other_url = stack.enter_context(served(1, 1))
        print("The tables are filled.", flush=True)
        chromium = stack.enter_context(sync_playwright()).chromium
        flags = ["--disable-gpu", "--disable-background-networking"]
        browser = chromium.launch(executable_path=shutil.which("chromium"), args=flags)
        stack.callback(browser.close)
        other, own = signed_in(browser, other_url), signed_in(browser, url)
        lines = [*page_times(own, share), *costs(server, own, other, ROUNDS // share or 1)]
    print(*lines, sep="\n")


@contextlib.contextmanager
def served(items: int, tables: int) -> Iterator[tuple[Server, str]]:
    """A server with these, and the URL of its console."""
    server, port = stator_single(), free_port()
    server.words = [*server.words, f"--console-port={port}"]
    with tempfile.TemporaryDirectory(prefix="stator-bench-") as parent:
        try:
            server.start(Path(parent))
            prepare(server, items, tables)
            until(lambda: {"up": is_listening(port)}, "up", True)
            yield server, f"http://127.0.0.1:{port}"
        finally:
            server.stop()


def prepare(server: Server, items: int, tables: int) -> None:
    create_table(server.port, SIGNER, "items")
    rows = ({"id": key_of(number), "n": {"N": str(number)}} for number in range(items))
    fill(server.port, SIGNER, "items", rows)
    with_stream(server, "items")
    for number in range(1, tables):
        create_table(server.port, SIGNER, f"table-{number:04}")
    server.wait_until_at_rest()


def signed_in(browser: Browser, url: str) -> BrowserContext:
    context = browser.new_context(base_url=url)
    page = context.new_page()
    page.goto("/sign-in?next=/pool")
    page.get_by_label("Access key id").fill(ACCESS_KEY)
    page.get_by_label("Secret access key").fill(SECRET)
    page.get_by_role("button", name="Sign in").click()
    page.wait_for_url("/pool")
    return context


def page_times(context: BrowserContext, share: int) -> list[str]:
    tables, page = TABLES // share, context.pages[0]
    pages = {
        f"the items of a table of {ITEMS // share:,}": ("/tables/items/items", "customer#"),
        f"the list of {tables:,} tables": ("/tables", "table-0020"),
        "a search for the last of them": (f"/tables?search={tables - 1:04}", f"-{tables - 1:04}"),
        "for comparison, a page of one sentence": ("/none", "no such page"),
    }
    time.sleep(REST_SECONDS)  # Chromium goes on starting after its first page.
    rows = []
    for name, (path, text) in pages.items():
        times, answers = [], []
        for _ in range(TRIES):
            began = time.perf_counter()
            page.goto(path)
            times.append(1000 * (time.perf_counter() - began))
            answers += page.evaluate(ANSWERED)
            assert text in page.inner_text("main")
        figures = times[0], statistics.median(times), max(times), answers[0], max(answers[1:])
        rows.append([name, *(f"{each:.0f}" for each in figures)])
    return [
        "One process, and Chromium on the same cores. Milliseconds until a page has loaded, in",
        f"{TRIES} tries (aim: 500). The console's answer includes its requests to the server; the",
        "rest is the browser's.",
        *table(("", "first", "middle", "longest", "first answer", "longest later answer"), rows),
    ]


def costs(server: Server, own: BrowserContext, other: BrowserContext, rounds: int) -> list[str]:
    """The cases take turns, and each round begins with another."""
    cases = {"no page": None, "of another server": other, "of this server": own}
    names, signed = list(cases), requests_of(get_item, SIGNER)
    at_rest: dict[str, float] = {}
    reads: dict[str, list[float]] = {name: [] for name in names}
    cost_of_a_read(server, signed)  # The items come into its cache.
    for turn in range(rounds * len(names)):
        name = names[(turn + turn // len(names)) % len(names)]
        for page in (*own.pages, *other.pages):
            page.close()
        if context := cases[name]:
            for path in OPEN:
                context.new_page().goto(path)
        time.sleep(LOADED_SECONDS)
        if name not in at_rest:
            at_rest[name] = share_at_rest(server)
        reads[name].append(cost_of_a_read(server, signed))
    rows = [
        [name, f"{at_rest[name]:.2f}", *(f"{f(its):.0f}" for f in (min, statistics.median, max))]
        for name, its in reads.items()
    ]
    return [
        "The server's CPU time while the pages of a stream and of metrics are open:",
        f"at rest, and for a GetItem of {CLIENTS} clients in {rounds} rounds. Pages of another",
        "server load the machine as much, and ask this one nothing.",
        *table(("open pages", "% of a core at rest", "µs, least", "middle", "most"), rows),
    ]


def share_at_rest(server: Server) -> float:
    """Percent of a core."""
    assert server.process is not None
    before = given_to(server.process.pid)
    time.sleep(REST_SECONDS)
    return (given_to(server.process.pid) - before) / REST_SECONDS / 1e7


def cost_of_a_read(server: Server, signed: list[bytes]) -> float:
    assert server.process is not None
    with contextlib.closing(Connections(server.port, CLIENTS)) as connections:
        before, outcome = given_to(server.process.pid), connections.run(signed, TURN_SECONDS)
    assert not outcome.errors, outcome.first_error
    return (given_to(server.process.pid) - before) / len(outcome.latencies) / 1000


if __name__ == "__main__":
    main()
