"""The part of `make bench` for the sizing page: what a request costs a pool of nine nodes.

A saturated pool shares syncs and messages among many writes. Nobody runs one so. At half of its
greatest rate, and with the leaders on nine nodes, nearly every write comes alone and costs more.
"""

from __future__ import annotations

import math
import time
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from cluster_events import TABLE, Zones, are_whole
from features import access, backups
from harness import calls, pools
from harness.comparison import Run, on_generator_core
from harness.load import Connections
from harness.partitions import SPREAD_SECONDS_MAX, cut_evenly
from harness.processor_time import children_of, given_to
from harness.servers import SIGNER
from harness.workloads import (
    ITEMS,
    changing_puts,
    create_table,
    fill,
    get_item,
    item,
    requests_of,
    strong_read,
)
from stator_core.limits import TABLE_WRITE_UNITS_MAX

NODES = 9
PARTITIONS = 32  # Each node leads about four, as in the example of the sizing page.
OPEN_CONNECTIONS = 256
LENGTH = 3  # times all rounds of another part


def figures(run: Run) -> dict[str, Any]:
    with (
        TemporaryDirectory(prefix="stator-bench-") as made,
        pools.running(Path(made), NODES) as pool,
    ):
        gateway, seconds = pool.gateway, LENGTH * run.rounds * run.seconds
        create_table(gateway.port, SIGNER, TABLE, units=TABLE_WRITE_UNITS_MAX)
        _spread(Zones(gateway))
        fill(gateway.port, SIGNER, TABLE, map(item, range(ITEMS)))
        backups.switch_on(gateway, TABLE)
        backups.catch_up(gateway, TABLE)
        user, requests = access.user(gateway, "keys"), {}
        time.sleep(seconds / LENGTH)
        at_rest = _used(pool, partial(time.sleep, seconds))
        for name, signed in (
            ("eventual read", requests_of(get_item, user)),
            ("strong read", requests_of(strong_read, user)),
            ("write", changing_puts(TABLE, user)),
        ):
            rate = (
                calls.send(gateway, signed, seconds / LENGTH, run.clients).operations_per_second / 2
            )
            backups.catch_up(gateway, TABLE)
            loaded = _used(pool, partial(_send, gateway.port, signed[::-1], seconds, rate))
            costs = {key: (loaded[key] - at_rest[key]) / rate for key in loaded}
            requests[name] = {"rate": rate, **costs}
    return {"nodes": NODES, "partitions": PARTITIONS, "at_rest": at_rest, "requests": requests}


def _spread(zones: Zones) -> None:
    """Split the table, and wait until the supervisor has balanced replicas and leaders."""

    def is_even() -> bool:
        time.sleep(1)
        partitions = zones.partitions()
        leaders = Counter(each["leader"] for each in partitions)
        is_spread = (
            len(leaders) == NODES and max(leaders.values()) <= math.ceil(PARTITIONS / NODES) + 1
        )
        return is_spread and are_whole(partitions)

    cut_evenly(zones, PARTITIONS)
    zones.wait("leaders on all nodes", is_even, SPREAD_SECONDS_MAX)


def _used(pool: pools.Pool, work: Callable[[], object]) -> dict[str, float]:
    """Return what the pool uses in a second of this work: milliseconds of CPU time, and bytes."""

    def so_far() -> dict[str, float]:
        assert pool.gateway.process is not None
        workers = [each for node in pool.nodes for each in children_of(node)]
        return {
            "gateway": given_to(pool.gateway.process.pid) / 1e6,
            "storage": sum(map(given_to, [*pool.nodes, *workers])) / 1e6,
            "between_zones": pool.bytes_between_zones(),
        }

    before, began = so_far(), time.monotonic()
    work()
    seconds = time.monotonic() - began
    return {key: (after - before[key]) / seconds for key, after in so_far().items()}


def _send(port: int, signed: list[bytes], seconds: float, rate: float) -> None:
    with on_generator_core(), closing(Connections(port, OPEN_CONNECTIONS)) as opened:
        outcome = opened.run_at(signed, seconds, rate)
    if outcome.errors:
        raise SystemExit(f"{outcome.errors} errors: {outcome.first_error!r}")
