"""Many at once: tables that are created and scraped, and transactions on one item."""

from __future__ import annotations

import contextlib
import os
import signal
import statistics
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.calls import send
from harness.clusters import ZONES, storage_pid
from harness.servers import SIGNER, free_port
from shapes.client import WAIT_SECONDS_MAX, Client, increment, item, table
from shapes.figures import Figure
from shapes.subjects import Run, Subject

SHARING_CLIENTS = 32


def many_tables(run: Run) -> Iterator[Figure]:
    """All processes share one core, and the tables come in two bursts."""
    port, burst = free_port(), run.scaled(500)
    subject = run.start(f"--metrics-port={port}")
    subject.client.create(table("Probe"))
    subject.upgrade()
    _pin_to_one_core(subject)
    errors: list[int] = []

    def create(name: str) -> int:
        with contextlib.closing(Client.of_port(subject.server.port)) as client:
            try:
                client.call("CreateTable", **table(name))
            except RuntimeError as error:  # An attempt that was answered with 500 has created it.
                if "ResourceInUse" not in str(error):
                    raise
            return client.server_errors

    def create_all() -> None:
        client = Client.of_port(subject.server.port)
        with ThreadPoolExecutor(burst) as pool, contextlib.closing(client):
            for prefix in ("First", "Second"):
                names = [f"{prefix}{number}" for number in range(burst)]
                errors.extend(pool.map(create, names))
                for name in names:  # A table has most of its metrics only once it is used.
                    client.wait_until_active(name)
                    client.call("PutItem", TableName=name, Item=item("only"))

    def scrape() -> None:
        url = f"http://127.0.0.1:{port}/metrics"
        with urllib.request.urlopen(url, timeout=WAIT_SECONDS_MAX) as answer:
            answer.read()

    longest = _longest_read(subject, create_all, time.monotonic, 0.2)
    yield Figure(
        f"server errors for twice {burst} CreateTables at once, on one core", sum(errors), 0
    )
    yield Figure("longest wait for another table's GetItem meanwhile", longest, 10, "s")
    time.sleep(5)
    gateway = subject.processes()[:1]
    held = statistics.median(
        _longest_read(subject, scrape, lambda: subject.cpu_seconds(gateway), 0) for _ in range(3)
    )
    what = f"most CPU time that a GetItem waits for while {2 * burst:,} tables' metrics are scraped"
    yield Figure(what, 1000 * held, 50, "ms")
    if run.zones > 1:
        longest = _longest_read(subject, lambda: _freeze_in_turn(subject), time.monotonic, 0.2)
        yield Figure(
            "longest wait for a GetItem while each node is frozen for 4 s", longest, 15, "s"
        )


def _freeze_in_turn(subject: Subject) -> None:
    for zone in range(1, ZONES + 1):
        process = storage_pid(subject.data, f"zone-{zone}")
        assert process in subject.processes(), f"the node of zone {zone} has ended"
        os.kill(process, signal.SIGSTOP)
        time.sleep(4)
        os.kill(process, signal.SIGCONT)
        time.sleep(4)


def _pin_to_one_core(subject: Subject) -> None:
    core = {min(os.sched_getaffinity(0))}
    for process in subject.processes():
        for thread in Path(f"/proc/{process}/task").glob("*"):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), core)


def _longest_read(
    subject: Subject, work: Callable[[], None], clock: Callable[[], float], pause: float
) -> float:
    """Read an item again and again during the work, and return the longest read by `clock`."""
    longest = 0.0
    with ThreadPoolExecutor(1) as pool:
        began = clock()
        working = pool.submit(work)
        while not (longest and working.done()):
            subject.client.call("GetItem", TableName="Probe", Key=item("a"), ConsistentRead=True)
            longest = max(longest, clock() - began)
            time.sleep(pause)
            began = clock()
        working.result()
    return longest


def shared_item(run: Run) -> Iterator[Figure]:
    """Each transaction changes an order of its own, and then one total in another table."""
    subject = run.start()
    subject.client.create(table("Orders"), table("Totals"))
    subject.client.put_all("Totals", [item("all")])
    subject.upgrade()
    total = {"Update": increment("Totals", item("all"))}
    orders = ({"Update": increment("Orders", item(number))} for number in range(2_000))
    requests = [
        SIGNER.request("TransactWriteItems", {"TransactItems": [order, total]}) for order in orders
    ]

    def rate(clients: int) -> float:
        return send(subject.server, requests, 1.0, clients).operations_per_second

    ratio = statistics.median(rate(SHARING_CLIENTS) / rate(1) for _ in range(run.scaled(5, 3)))
    what = f"successful transactions of {SHARING_CLIENTS} clients on one item, over one client's"
    yield Figure(what, ratio, 0.5, is_more_better=True)
