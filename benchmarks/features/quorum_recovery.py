"""`make bench-recovery`: `stator recover` from one survivor, and a restore from the archive.

    PYTHONPATH=benchmarks python -m features.quorum_recovery [--megabytes N] [--folder DIR]

An empty pool of three encrypted zones restores a table with a global index. Two of its nodes are
then lost amid transactions, and the pool is recovered. Both are timed from the request until table
and index are ACTIVE. Then every item is compared. It needs twelve times the table's size on disk.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import secrets
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from functools import partial
from http.client import HTTPException
from pathlib import Path

import orjson

from features.large_restore import (
    INDEX,
    ITEM_BYTES,
    LOOK_SECONDS,
    Case,
    Filling,
    archive,
    check_index,
    processor_seconds,
    sized_item,
    started,
    wait_until_counted,
)
from harness.calls import WAIT_SECONDS_MAX, Json, call
from harness.clusters import ZONES, node_folder, storage_pid
from harness.servers import STATOR, Server
from harness.workloads import key_of

TABLE = "filled"
POOL = Case("three encrypted zones", ZONES, is_encrypted=True)
LOST = ("zone-2", "zone-3")
# Each client moves money between two items of its own. `check_index` samples none of them.
PAIRS = [(number, number + 1) for number in range(1, 17, 2)]
TRANSACTING_SECONDS = 3.0
TRIES = 10
RATIO_MAX = 1.3


def main() -> None:
    parser = argparse.ArgumentParser(description="A recovery, compared with a restore")
    parser.add_argument("--megabytes", type=int, default=2000, help="of the table; at least 5")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    count = options.megabytes * 10**6 // ITEM_BYTES
    with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=options.folder) as name:
        parent = Path(name)
        (parent / "keys").write_text(secrets.token_hex(32))
        archive(parent, count, sized_item, has_index=True)
        with started(parent, POOL) as server:
            restoring = timed("restore from the archive", server, restore)
            wait_until_counted(server)
            with transactions(server):
                time.sleep(TRANSACTING_SECONDS)
                lose_two_nodes(server)
            plan_id = planned(server)
            recovering = timed("recovery", server, partial(recover, plan_id))
            doubtful = command(server, f"--confirm={plan_id}")["DoubtfulItems"]
            compare(server, count, [orjson.loads(item["Key"])["id"] for item in doubtful])
    print(f"All {count:,} items are as they should be; {len(doubtful)} are listed as doubtful.")
    print(f"A recovery takes {recovering / restoring:.2f} times a restore (aim: {RATIO_MAX}).")


def timed(title: str, server: Server, fill: Callable[[Server], None]) -> float:
    assert server.process is not None
    before, began = processor_seconds(server.process.pid), time.perf_counter()
    fill(server)
    while not is_active(server):
        time.sleep(LOOK_SECONDS)
    took, used = time.perf_counter() - began, processor_seconds(server.process.pid) - before
    print(f"{title}: {took:.1f} s, and {used:.1f} s of processor", flush=True)
    return took


def read(server: Server, operation: str, **members: object) -> Json:
    """Ask again while a leader changes."""
    for _ in range(TRIES - 1):
        with contextlib.suppress(RuntimeError, OSError):
            return call(server, operation, **members)
        time.sleep(LOOK_SECONDS)
    return call(server, operation, **members)


def is_active(server: Server) -> bool:
    table = read(server, "DescribeTable", TableName=TABLE)["Table"]
    (index,) = table["GlobalSecondaryIndexes"]
    assert index["IndexName"] == INDEX["IndexName"]
    return {table["TableStatus"], index["IndexStatus"]} == {"ACTIVE"}


def restore(server: Server) -> None:
    filling = Filling(server, POOL, TABLE)
    while not filling.is_done():
        time.sleep(LOOK_SECONDS)


@contextlib.contextmanager
def transactions(server: Server) -> Iterator[None]:
    ended = threading.Event()

    def change(number: int, amount: int) -> Json:
        update = {
            "TableName": TABLE,
            "Key": {"id": key_of(number)},
            "UpdateExpression": "ADD balance :amount",
            "ExpressionAttributeValues": {":amount": {"N": str(amount)}},
        }
        return {"Update": update}

    def transfer(pair: tuple[int, int]) -> None:
        changes = [change(pair[0], -1), change(pair[1], 1)]
        while not ended.is_set():
            with contextlib.suppress(RuntimeError, OSError, HTTPException):
                call(server, "TransactWriteItems", TransactItems=changes)

    with ThreadPoolExecutor(len(PAIRS)) as threads:
        clients = threads.map(transfer, PAIRS)
        try:
            yield
        finally:
            ended.set()
        list(clients)


def data_of(server: Server) -> Path:
    assert server.folder is not None
    return server.folder / "data"


def lose_two_nodes(server: Server) -> None:
    """Both at one instant, with their disks. The pool starts empty nodes in their place."""
    data = data_of(server)
    pids = [storage_pid(data, zone) for zone in LOST]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    for zone in LOST:
        shutil.rmtree(node_folder(data, zone))
    for pid in pids:
        os.kill(pid, signal.SIGKILL)


def command(server: Server, *flags: str) -> Json:
    """What `stator recover` answers."""
    words = [str(STATOR), "recover", f"--folder={data_of(server)}", "--output=json", *flags]
    said = subprocess.run(words, capture_output=True, check=False)
    assert said.stdout, said.stderr
    answer: Json = orjson.loads(said.stdout)
    return answer


def planned(server: Server) -> str:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while (plan := command(server))["Scope"] != "POOL" or plan["Obstacles"]:
        assert time.monotonic() < deadline, plan
        time.sleep(LOOK_SECONDS)
    return str(plan["PlanId"])


def recover(plan_id: str, server: Server) -> None:
    words = [str(STATOR), "recover", f"--folder={data_of(server)}", f"--confirm={plan_id}"]
    said = subprocess.run(words, capture_output=True, text=True, check=False)
    assert not said.returncode, said.stdout + said.stderr


def scanned(server: Server) -> Iterator[Json]:
    start: Json = {}
    while True:
        page = read(server, "Scan", TableName=TABLE, ConsistentRead=True, **start)
        yield from page["Items"]
        if "LastEvaluatedKey" not in page:
            return
        start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}


def compare(server: Server, count: int, doubtful: list[Json]) -> None:
    """Only the pairs' balances have changed, and each transfer is whole unless it is listed."""
    gains = {number: Decimal(0) for pair in PAIRS for number in pair}
    missing = set(range(count))
    for item in scanned(server):
        number = int(item["id"]["S"].partition("#")[2])
        missing.remove(number)
        expected = sized_item(number)
        if number in gains:
            gains[number] = Decimal(item["balance"]["N"]) - Decimal(expected["balance"]["N"])
            expected["balance"] = item["balance"]
        assert item == expected, number
    assert not missing, f"{len(missing)} items are missing"
    assert any(gains.values()), "no transaction has survived"
    for payer, payee in PAIRS:
        is_listed = key_of(payer) in doubtful or key_of(payee) in doubtful
        assert is_listed or gains[payer] + gains[payee] == 0, (payer, payee, gains)
    check_index(server, count)


if __name__ == "__main__":
    main()
