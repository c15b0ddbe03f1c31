"""How many expired items are removed a second, beside how many are put. A case of `headline.py`.

A table with time to live gets items of 1 KB that all end in one second, and the server's test clock
is moved past it. They are swept three times: alone, beside a reader, and beside 64 writers.
"""

from __future__ import annotations

import contextlib
import time
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from cluster_events import TABLE
from features.capacity import paced
from harness.load import Connections, Outcome, ask
from harness.servers import SIGNER, Server
from harness.workloads import fill, item, key_of, requests_of

FLAGS = ["--test-clock"]
CLIENTS = 64
LAST_ITEMS = 100  # end a second after the others: when they are gone, all are
STEP_SECONDS = 3_600
LOOK_SECONDS = 0.1
SWEEP_SECONDS_MAX = 120.0


@dataclass(frozen=True, slots=True)
class Figures:
    """Rates are a second."""

    puts: float  # without a sweep
    removed: float  # without other load
    puts_beside_sweep: float
    removed_beside_puts: float
    read_p99_ms: float
    read_p99_ms_beside_sweep: float


def measure(server: Server, items: int, seconds: float = 2.0) -> Figures:
    """Of a server with FLAGS that has TABLE, empty."""
    setting = {"Enabled": True, "AttributeName": "ends"}
    body = {"TableName": TABLE, "TimeToLiveSpecification": setting}
    ask(server.port, SIGNER, "UpdateTimeToLive", body)
    never = int(time.time()) + 100 * STEP_SECONDS
    puts = requests_of(
        lambda n: ("PutItem", {"TableName": TABLE, "Item": ending(n, never)}), SIGNER
    )
    read = {"TableName": TABLE, "Key": {"id": key_of(0)}, "ConsistentRead": True}
    reads = [SIGNER.request("GetItem", read)]
    with (
        contextlib.closing(Connections(server.port, CLIENTS)) as writers,
        contextlib.closing(Connections(server.port, 1)) as reader,
    ):

        def rest() -> Outcome:
            time.sleep(LOOK_SECONDS)
            return Outcome(LOOK_SECONDS, [], 0, None)

        def write() -> Outcome:
            return writers.run(puts, 2 * LOOK_SECONDS)

        writers.run(puts, seconds / 4)
        written, read_alone = writers.run(puts, seconds), paced(reader, reads, seconds / 2)
        alone = sweep(server, 1, items, rest)
        reading = sweep(server, 2, items // 2, lambda: paced(reader, reads, LOOK_SECONDS))
        writing = sweep(server, 3, items // 2, write)
    assert not written.errors + writing.errors, written.first_error or writing.first_error
    return Figures(
        written.operations_per_second,
        items / alone.seconds,
        writing.operations_per_second,
        items // 2 / writing.seconds,
        read_alone.percentile_ms(99),
        reading.percentile_ms(99),
    )


def ending(number: int, second: int) -> dict[str, Any]:
    return {**item(number), "ends": {"N": str(second)}}


def sweep(server: Server, step: int, items: int, meanwhile: Callable[[], Outcome]) -> Outcome:
    """Have so many items expire. What is done meanwhile, over the time until they are gone."""
    second = int(time.time()) + step * STEP_SECONDS - STEP_SECONDS // 2
    numbers = range(step * 10_000_000, step * 10_000_000 + items)
    last = numbers[-LAST_ITEMS:]
    fill(server.port, SIGNER, TABLE, (ending(n, second + (n in last)) for n in numbers))
    keys = [{"id": key_of(number)} for number in last]
    asked = {"RequestItems": {TABLE: {"Keys": keys, "ProjectionExpression": "id"}}}
    url = f"http://127.0.0.1:{server.port}/_stator/clock"
    began, outcomes = time.perf_counter(), list[Outcome]()
    urllib.request.urlopen(url, b'{"advance_seconds": %d}' % STEP_SECONDS).close()
    while keys:
        if time.perf_counter() - began > SWEEP_SECONDS_MAX:
            raise TimeoutError("the expired items stay")
        outcomes.append(meanwhile())
        if "Item" not in ask(server.port, SIGNER, "GetItem", {"TableName": TABLE, "Key": keys[0]}):
            keys = ask(server.port, SIGNER, "BatchGetItem", asked)["Responses"].get(TABLE, [])
    return Outcome(
        time.perf_counter() - began,
        sorted(latency for each in outcomes for latency in each.latencies),
        sum(each.errors for each in outcomes),
        next((each.first_error for each in outcomes if each.errors), None),
    )
