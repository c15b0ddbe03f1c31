"""How a global index with one partition key spreads over nine storage nodes.

Clients rewrite orders, each time with another due date, so the index is written all over its sort
keys. Nobody splits or moves anything by hand. The split rate is lowered, because one machine cannot
serve a partition's usual rate several times over.
"""

from __future__ import annotations

import random
import sys
import time
from collections import Counter
from contextlib import closing
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from cluster_events import Zones, are_whole
from harness import calls, pools, workloads
from harness.load import Connections
from harness.servers import SIGNER

NODES = 9
ORDERS, PAYLOAD_BYTES = 1_000, 500
WRITES_PER_SECOND = 100  # Each removes one entry of the index and adds another.
SPLIT_READS = 120  # So the index has five times the rate that splits a partition.
ROUND_SECONDS, ROUNDS_MAX = 10, 40
UNITS = 1_000
START_SECONDS = 60
INDEX = "orders/by-status"
WORK_SHARE_MAX, BYTES_SHARE_MAX = 1 / 3, 1 / 2


def main() -> None:
    with (
        TemporaryDirectory(prefix="stator-bench-") as made,
        pools.running(Path(made), NODES, f"--split-operations={SPLIT_READS}") as pool,
    ):
        gateway, zones = pool.gateway, Zones(pool.gateway)
        zones.wait(
            "a supervisor", lambda: len(zones.ask("status")["nodes"]) == NODES, START_SECONDS
        )
        table = workloads.definition("orders", None, UNITS)
        calls.call(gateway, "CreateTable", **workloads.with_index_by_status(table))
        describe = partial(calls.call, gateway, "DescribeTable", TableName="orders")
        calls.until(lambda: describe()["Table"], "TableStatus", "ACTIVE")
        print("seconds  writes/s  throttled  parts  most work  most bytes")
        began, chance = time.monotonic(), random.Random(workloads.SEED)
        for _ in range(ROUNDS_MAX):
            written, refused = _write(gateway.port, chance)
            status = zones.ask("status")
            parts = [it for it in status["partitions"] if it["table"] == INDEX and "cuts" in it]
            work, stored = _largest_shares(parts, status["nodes"]) if parts else (1.0, 1.0)
            figures = (
                f"{written:8.0f}  {refused:9}  {len(parts) or 1:5}  {work:9.2f}  {stored:10.2f}"
            )
            print(f"{time.monotonic() - began:7.0f}  {figures}", flush=True)
            is_spread = work <= WORK_SHARE_MAX and stored <= BYTES_SHARE_MAX
            if is_spread and not refused and are_whole(parts):
                return
    sys.exit("the index has not spread")


def _write(port: int, chance: random.Random) -> tuple[float, int]:
    """Write for one round. Return the writes that succeeded a second, and how many did not."""
    orders = (
        workloads.order(chance.randrange(ORDERS), chance.randrange(10**9), PAYLOAD_BYTES)
        for _ in range(ROUND_SECONDS * WRITES_PER_SECOND)
    )
    signed = [SIGNER.request("PutItem", {"TableName": "orders", "Item": each}) for each in orders]
    with closing(Connections(port, 128)) as opened:
        outcome = opened.run_at(signed, ROUND_SECONDS, WRITES_PER_SECOND)
    return (len(outcome.latencies) - outcome.errors) / outcome.seconds, outcome.errors


def _largest_shares(parts: list[Any], nodes: list[Any]) -> tuple[float, float]:
    """Return one node's largest share of the leaders' entries, and of its zone's bytes."""
    zone_of = {each["node_id"]: each["zone"] for each in nodes}
    work, of_node, of_zone = Counter[str](), Counter[str](), Counter[str]()
    for part in parts:
        work[part["leader"]] += part["operations_per_second"]
        for replica in part["replicas"]:
            of_node[replica["node_id"]] += part["size_bytes"]
            of_zone[zone_of[replica["node_id"]]] += part["size_bytes"]
    stored = max(size / (of_zone[zone_of[node]] or 1) for node, size in of_node.items())
    return max(work.values()) / (work.total() or 1), stored


if __name__ == "__main__":
    main()
