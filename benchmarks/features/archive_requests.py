"""`make bench-backups`: counts the archive's requests at a real S3 server, the one of the tests.

    PYTHONPATH=benchmarks:tests:tests/kubernetes python -m features.archive_requests [--seconds S]

A turn of 15 minutes has one compaction, as a day has one in each. What is rarer is in the
formula's figure beside the count.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib
import itertools
import secrets
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Any

from cluster_events import TABLE, Zones
from features.backups import catch_up, latest, switch_on
from harness.calls import call
from harness.clusters import ZONES, stator_zones
from harness.partitions import by_partition, check_count, split_evenly
from harness.servers import SIGNER, Server
from harness.workloads import create_table, item
from pages.performance_page import table
from stator_core.features.backups.archive.schedule import (
    COMPACTION_SECONDS,
    DAY_SECONDS,
    INTERVAL_SECONDS_MAX,
    ArchivedLoad,
    requests_per_day,
)

LOOK_SECONDS = 0.3
CALM_SECONDS = 5.0
IDLE = "idle-table"
COLUMNS = ("load", "requests", "a day", "a day by formula", "latest restorable time, at most")


def main() -> None:
    parser = argparse.ArgumentParser(description="Requests to the object store")
    parser.add_argument("--partitions", type=int, default=100)
    parser.add_argument("--seconds", type=int, default=round(COMPACTION_SECONDS), help="of a load")
    options = parser.parse_args()
    count, seconds = options.partitions, options.seconds
    with (
        tempfile.TemporaryDirectory(prefix="stator-bench-") as parent,
        contextlib.ExitStack() as on,
    ):
        server, seen = start(Path(parent), on)
        for name in (TABLE, IDLE):
            create_table(server.port, SIGNER, name)
        split_evenly(Zones(server), count)
        for name in (TABLE, IDLE):
            switch_on(server, name)
            catch_up(server, name)
        time.sleep(CALM_SECONDS)
        rows = [("one write every 2 s", *turn(server, seen, count, 1, seconds))]
        time.sleep(seconds)  # Its last changes are compacted.
        rows.append(("none", *turn(server, seen, count, 0, seconds)))
        check_count(Zones(server), count)
    lines = [
        f"Three nodes, a table of {count} partitions and an idle one, both with recovery. Counted",
        f"for {seconds} s each in front of SeaweedFS. The [formula](backups/cost.md) adds what is",
        "rarer than that: bases and removal.",
        *table(COLUMNS, rows),
    ]
    print("\n".join(lines))


def start(parent: Path, stack: contextlib.ExitStack) -> tuple[Server, list[Any]]:
    """Three zones, and the list to which each of their requests to the store is added."""
    s3_server, proxies = map(
        importlib.import_module, ("support.backups.s3_server", "cluster.store_proxy")
    )
    (parent / "s3").mkdir()
    (parent / "keys").write_text(secrets.token_hex(32))
    s3 = stack.enter_context(s3_server.S3Server(parent / "s3"))
    proxy, seen = stack.enter_context(proxies.StoreProxy(s3.port)), list[Any]()
    proxy.before = seen.append
    server = stator_zones()
    server.words = [
        *server.words,
        *(f"--archive=s3://{s3_server.BUCKET}/pool/", f"--archive-keys={parent}/keys"),
        *(f"--store-endpoint={proxy.url}", f"--store-region={s3_server.REGION}"),
        f"--store-credentials={s3.credentials}",
    ]
    stack.callback(server.stop)
    server.start(parent)
    return server, seen


def turn(server: Server, seen: list[Any], count: int, writes: int, seconds: int) -> list[str]:
    """With so many writes every two seconds, to one partition after the other."""
    numbers = itertools.cycle(each[0] for each in by_partition(30 * count, count))
    seen.clear()
    began, written, lag = time.monotonic(), 0, 0.0
    while (passed := time.monotonic() - began) < seconds:
        while written < passed / 2 * writes:
            mark = {"mark": {"S": secrets.token_hex(8)}}
            call(server, "PutItem", TableName=TABLE, Item=item(next(numbers), 100) | mark)
            written += 1
        reached = latest(server, TABLE)
        lag = max(lag, time.time() - reached)
        time.sleep(LOOK_SECONDS)
    print(writes, dict(Counter(each.method for each in seen)), flush=True)
    formula = requests_per_day([ArchivedLoad(count, writes / 2)], ZONES, INTERVAL_SECONDS_MAX)
    daily = f"{len(seen) / seconds * DAY_SECONDS:,.0f}"
    return [str(len(seen)), daily, f"{formula:,}", f"{lag:.1f} s ago"]


if __name__ == "__main__":
    main()
