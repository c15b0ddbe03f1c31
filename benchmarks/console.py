"""`make bench-console`: how soon pages appear in Chromium, and what open ones cost the server.

    python benchmarks/console.py [--quick]

Prints and, unless --quick, writes docs/performance.md.
"""

from __future__ import annotations

import argparse
import contextlib
import shutil
import statistics
import tempfile
import time
from pathlib import Path

from playwright.sync_api import Browser, sync_playwright

from backups import CLIENTS, until
from cache_load import is_listening
from clusters import stator_single
from load import Connections
from performance_page import Section, table
from processor_time import given_to
from servers import ACCESS_KEY, SECRET, SIGNER, Server, free_port
from triggers import with_stream
from workloads import create_table, fill, get_item, key_of, requests_of

ITEMS, TABLES = 1_000_000, 2_500
ROUNDS = 5
# The pages that refresh themselves most.
OPEN = "/pool", "/tables/items/stream", "/tables/items/metrics"


def main() -> None:
    parser = argparse.ArgumentParser(description="The console")
    parser.add_argument("--quick", action="store_true", help="a fiftieth, and printed only")
    share = 50 if parser.parse_args().quick else 1
    section, server = Section("The console", "make bench-console"), stator_single()
    server.words = [*server.words, f"--console-port={(port := free_port())}"]
    with contextlib.ExitStack() as stack:
        parent = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
        stack.callback(server.stop)
        server.start(parent)
        prepare(server, ITEMS // share, TABLES // share)
        until(lambda: {"up": is_listening(port)}, "up", True)
        chromium = stack.enter_context(sync_playwright()).chromium
        flags = ["--disable-gpu", "--disable-background-networking"]
        browser = chromium.launch(executable_path=shutil.which("chromium"), args=flags)
        stack.callback(browser.close)
        lines = measure(server, browser, f"http://127.0.0.1:{port}", share)
    print(*lines, sep="\n")
    if share == 1:
        section.write(lines)


def prepare(server: Server, items: int, tables: int) -> None:
    create_table(server.port, SIGNER, "items")
    rows = ({"id": key_of(number), "n": {"N": str(number)}} for number in range(items))
    fill(server.port, SIGNER, "items", rows)
    with_stream(server, "items")
    for number in range(1, tables):
        create_table(server.port, SIGNER, f"table-{number:04}")
    server.wait_until_at_rest()


def measure(server: Server, browser: Browser, url: str, share: int) -> list[str]:
    context = browser.new_context(base_url=url)
    page = context.new_page()
    page.goto("/sign-in")
    page.get_by_label("Access key id").fill(ACCESS_KEY)
    page.get_by_label("Secret access key").fill(SECRET)
    page.get_by_role("button", name="Sign in").click()
    page.wait_for_url("/tables")
    tables = TABLES // share
    pages = {
        f"the items of a table of {ITEMS // share:,}": ("/tables/items/items", "customer#"),
        f"the list of {tables:,} tables": ("/tables", "table-0020"),
        "a search for the last of them": (f"/tables?search={tables - 1:04}", f"-{tables - 1:04}"),
    }
    rows = []
    for name, (path, text) in pages.items():
        times = []
        for _ in range(ROUNDS):
            began = time.perf_counter()
            page.goto(path)
            times.append(1000 * (time.perf_counter() - began))
            assert text in page.inner_text("tbody")
        rows.append([name, f"{statistics.median(times):.0f}", f"{max(times):.0f}"])
    page.close()
    signed, closed, opened = requests_of(get_item, SIGNER), [], []
    for _ in range(ROUNDS):
        closed.append(cost_of_a_read(server, signed))
        for path in OPEN:
            context.new_page().goto(path)
        opened.append(cost_of_a_read(server, signed))
        for each in context.pages:
            each.close()
    without, beside = statistics.median(closed), statistics.median(opened)
    return [
        "One process, and Chromium on the same cores. Milliseconds until a page has loaded, in",
        f"{ROUNDS} tries (aim: 500):",
        *table(("", "middle", "longest"), rows),
        f"A GetItem takes the server {without:.1f} µs of processor, and {beside:.1f} while the",
        f"pages of the pool, a stream and metrics are open ({CLIENTS} clients).",
    ]


def cost_of_a_read(server: Server, signed: list[bytes]) -> float:
    assert server.process is not None
    with contextlib.closing(Connections(server.port, CLIENTS)) as connections:
        before, outcome = given_to(server.process.pid), connections.run(signed, 3.0)
    assert not outcome.errors, outcome.first_error
    return (given_to(server.process.pid) - before) / len(outcome.latencies) / 1000


if __name__ == "__main__":
    main()
