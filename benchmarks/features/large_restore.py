"""`make bench-large-restore`: gigabytes from the archive or a bucket, and what other tables feel.

    PYTHONPATH=benchmarks python -m features.large_restore [--megabytes N]... [--case NAME]...
        [--program STATOR]... [--no-beside | --only-beside] [--no-verify]

A server archives an empty table, whose base is then replaced: writing gigabytes through the API
would take longer than all restores. Memory is that of the greatest process. Three zones need six
times the table's size on the disk.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import gzip
import itertools
import os
import secrets
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import orjson

from features.backups import catch_up, sized, switch_on
from harness.calls import BESIDE_RATE, WAIT_SECONDS_MAX, Rewriting, call
from harness.clusters import ZONES, stator_single, stator_zones
from harness.processor_time import children_of
from harness.realistic import Item
from harness.servers import SIGNER, STATOR, Server, free_port
from harness.workloads import create_table, key_of
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.schedule import OBJECT_BYTES
from stator_core.model.formats import item_format, object_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.keys.keys import item_key
from stator_core.model.values.item import item_size
from stator_node.engine.object_store.settings import StoreSettings
from stator_node.engine.object_store.store import EncryptedObjects
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.lookups import NOT_YET

ITEM_BYTES = 1000
MEGABYTES = (500, 5000)
BUCKET, IMPORTED_FILES = "imports", 4
LOOK_SECONDS = 0.5
CHECKED_ITEMS = 200
WARM_UP_SECONDS, ALONE_SECONDS, BESIDE_SECONDS = 3.0, 15.0, 4.0
COUNT_SECONDS = 10.0  # without a worker: the nodes have counted a table that was just filled
FAR_REGION = "eu-west-1"
INDEX = {
    "IndexName": "by-name",
    "KeySchema": [{"AttributeName": "name", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
ADDED: dict[str, dict[str, object]] = {
    "index": {
        "AttributeDefinitions": [{"AttributeName": "name", "AttributeType": "S"}],
        "GlobalSecondaryIndexUpdates": [{"Create": INDEX}],
    },
    "region": {"ReplicaUpdates": [{"Create": {"RegionName": FAR_REGION}}]},
}

ItemOf = Callable[[int], Item]


def sized_item(number: int) -> Item:
    return sized(number, ITEM_BYTES)


class Cost(NamedTuple):
    seconds: float
    megabytes_per_processor_second: float  # of all processes, with their workers
    memory_megabytes: float

    def __str__(self) -> str:
        return "{:.0f} s, {:.1f} MB for a second of processor, {:.0f} MB of memory".format(*self)


class Case(NamedTuple):
    shown: str
    zones: int
    is_encrypted: bool = False
    is_import: bool = False
    adds: str = ""  # to the restored table. Only that is measured, and only at the least size.


CASES = {
    "one": Case("a restore in one process", 1),
    "zones": Case("a restore on three zones", ZONES),
    "encrypted": Case("the same with encryption", ZONES, is_encrypted=True),
    "import": Case("an import on three zones", ZONES, is_import=True),
    "index": Case("a new global index on three zones", ZONES, adds="index"),
    "region": Case("a new replica in a second Region of three zones", ZONES, adds="region"),
}


def main() -> None:
    parser = argparse.ArgumentParser(description="Large restores and imports")
    parser.add_argument("--megabytes", type=int, action="append", help="of the table")
    parser.add_argument("--case", action="append", choices=CASES)
    parser.add_argument("--program", type=Path, action="append", help="another `stator`")
    parser.add_argument("--no-beside", action="store_true", help="not what other tables feel")
    parser.add_argument("--only-beside", action="store_true", help="only that")
    parser.add_argument("--no-verify", action="store_true", help="not `stator verify`")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    sizes, cases = options.megabytes or MEGABYTES, [CASES[each] for each in options.case or CASES]
    for megabytes in sizes:
        with sources(megabytes, cases, options.folder) as (parent, count):
            for case, program in itertools.product(cases, options.program or [STATOR]):
                title = f"{case.shown}, {megabytes:,} MB" + f", {program}" * bool(options.program)
                if not options.only_beside and (megabytes == min(sizes) or not case.adds):
                    found = measure(parent, case, count, program, verifies=not options.no_verify)
                    print(f"{title}: {found}", flush=True)
                if megabytes == min(sizes) and not options.no_beside:
                    with started_regions(parent, case, program) as servers:
                        print(f"{title}: {beside_others(servers, case, count)}", flush=True)


def figures(megabytes: int) -> dict[str, dict[str, float]]:
    """The cost of each case, for docs/performance.md."""
    with sources(megabytes, [*CASES.values()]) as (parent, count):
        return {name: measure(parent, case, count)._asdict() for name, case in CASES.items()}


@contextlib.contextmanager
def sources(
    megabytes: int, cases: list[Case], folder: Path | None = None
) -> Iterator[tuple[Path, int]]:
    """A folder with what the cases read, and the number of items."""
    with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=folder) as name:
        parent, count = Path(name), megabytes * 10**6 // ITEM_BYTES
        make_sources(parent, count, cases)
        yield parent, count


@contextlib.contextmanager
def started(parent: Path, case: Case, program: Path = STATOR, *flags: str) -> Iterator[Server]:
    server = stator_single() if case.zones == 1 else stator_zones()
    more = [f"--archive={(parent / 'archive').as_uri()}", f"--archive-keys={parent}/keys"]
    more += [f"--encryption-key={parent}/keys"] if case.is_encrypted else []
    server.words = [str(program.absolute()), *server.words[1:], *more, *flags]
    with tempfile.TemporaryDirectory(dir=parent) as folder:
        try:
            server.start(Path(folder))
            assert server.folder is not None
            (buckets := server.folder / "data" / "buckets").mkdir(exist_ok=True)
            (buckets / BUCKET).symlink_to(parent / BUCKET)
            yield server
        finally:
            server.stop()


@contextlib.contextmanager
def started_regions(parent: Path, case: Case, program: Path) -> Iterator[list[Server]]:
    """The case's server, and then that of a second Region if the case adds a replica."""
    names = [SIGNER.region, FAR_REGION] if case.adds == "region" else []
    addresses = ",".join(f"{name}=127.0.0.1:{free_port()}" for name in names)
    flags = [[f"--region={name}", f"--regions={addresses}"] for name in names] or [[]]
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(started(parent, case, program, *each)) for each in flags]


def give_idle_priority(pid: int) -> None:
    """To a process and all below it. Threads and workers that start later inherit it."""
    for thread in Path(f"/proc/{pid}/task").glob("*"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setscheduler(int(thread.name), os.SCHED_IDLE, os.sched_param(0))
    for child in children_of(pid):
        give_idle_priority(child)


def make_sources(parent: Path, count: int, cases: list[Case], item_of: ItemOf = sized_item) -> None:
    (parent / "keys").write_text(secrets.token_hex(32))
    (parent / BUCKET).mkdir()
    if not all(case.is_import for case in cases):
        archive(parent, count, item_of)
    for first in range(IMPORTED_FILES if any(case.is_import for case in cases) else 0):
        with gzip.open(parent / BUCKET / f"{first}.json.gz", "wb", compresslevel=1) as file:
            for number in range(first, count, IMPORTED_FILES):
                file.write(orjson.dumps({"Item": item_of(number)}) + b"\n")


def store_in(parent: Path) -> EncryptedObjects:
    settings = StoreSettings((parent / "archive").as_uri(), parent / "keys", parent / "buckets")
    return EncryptedObjects(settings)


def archive(parent: Path, count: int, item_of: ItemOf, *, has_index: bool = False) -> None:
    """Archive a table `source` with so many items."""
    with started(parent, Case("", 1)) as server:
        create_table(server.port, SIGNER, "source")
        if has_index:
            adding = Adding(server, CASES["index"], "source")
            while not adding.is_done():
                time.sleep(LOOK_SECONDS)
        switch_on(server, "source")
        catch_up(server, "source")
        asyncio.run(until_restorable(Reader(store_in(parent))))
    asyncio.run(replace_base(store_in(parent), count, item_of))


async def until_restorable(reader: Reader) -> None:
    """From the store alone."""
    async with asyncio.timeout(WAIT_SECONDS_MAX):
        while True:
            timelines, _ = await reader.timelines()
            if timelines and await reader.window(timelines[0]) is not None:
                return
            await asyncio.sleep(LOOK_SECONDS)


async def replace_base(store: EncryptedObjects, count: int, item_of: ItemOf) -> None:
    (timeline,), _ = await Reader(store).timelines()
    listed = await store.listed(objects.bases_of(timeline.name))
    ((began, ended),) = objects.numbers_in(each.name for each in listed)
    source, slices, step = timeline.table, [], OBJECT_BYTES // len(orjson.dumps(item_of(0)))
    numbers = sorted((item_key(source, {"id": key_of(n)}), n) for n in range(count))
    borders = [key for key, _ in numbers[step::step]]
    first, last = (place_key(source.identifier, each) for each in (0, HASH_SPACE))
    for at, (start, end) in enumerate(itertools.pairwise([first, *borders, last])):
        items = [(key, item_of(n)) for key, n in numbers[at * step : (at + 1) * step]]
        sizes = [item_size(item) for _, item in items]
        entries = [
            (key, item_format.encode(key, orjson.dumps(item), size, began))
            for (key, item), size in zip(items, sizes, strict=True)
        ]
        name = f"{objects.slices_of(timeline.name, began)}{at}"
        await store.put(name, objects.encode_slice(name, [object_format.pack(entries)]))
        slices.append(objects.Slice(name, start, end, len(entries), sum(sizes)))
    name = objects.base_name(timeline.name, began, ended)
    await store.put(name, objects.encode_base(name, slices))


class Filling:
    """A restore or import to a new table."""

    def __init__(self, server: Server, case: Case, target: str) -> None:
        self._server, self._case, self._target = server, case, target
        self.items = 0
        self._import_arn = ""
        self.is_done()

    def is_done(self) -> bool:
        """The first call begins it."""
        if self._import_arn:  # Its token is forgotten at its end.
            described = call(self._server, "DescribeImport", ImportArn=self._import_arn)
            shown = described["ImportTableDescription"]
            status, self.items = shown["ImportStatus"], shown.get("ImportedItemCount", 0)
        elif self._case.is_import:
            created = {
                "TableName": self._target,
                "BillingMode": "PAY_PER_REQUEST",
                "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
            }
            shown = call(
                self._server,
                "ImportTable",
                ClientToken=self._target,
                S3BucketSource={"S3Bucket": BUCKET},
                InputFormat="DYNAMODB_JSON",
                InputCompressionType="GZIP",
                TableCreationParameters=created,
            )["ImportTableDescription"]
            status, self._import_arn = "IN_PROGRESS", shown["ImportArn"]
        else:
            names = {"TargetTableName": self._target, "ClientToken": self._target}
            asked = {"SourceTableName": "source", "UseLatestRestorableTime": True}
            try:
                shown = call(self._server, "StatorRestore", **names, **asked)["Restore"]
            except RuntimeError as error:
                if NOT_YET in str(error):
                    return False
                raise
            status, self.items = shown["Status"], shown["Items"]
        assert status in ("IN_PROGRESS", "COMPLETED"), shown
        return bool(status == "COMPLETED")


class Adding:
    """An index or a replica for a table that has its items."""

    def __init__(self, server: Server, case: Case, target: str) -> None:
        self._server, self._target = server, target
        call(server, "UpdateTable", TableName=target, **ADDED[case.adds])

    def is_done(self) -> bool:
        shown = call(self._server, "DescribeTable", TableName=self._target)["Table"]
        statuses = [each["IndexStatus"] for each in shown.get("GlobalSecondaryIndexes", ())]
        statuses += [each["ReplicaStatus"] for each in shown.get("Replicas", ())]
        return bool(statuses) and {shown["TableStatus"], *statuses} == {"ACTIVE"}


def restore(server: Server, case: Case, target: str) -> None:
    """Returns once the nodes have counted its items."""
    filling = Filling(server, case, target)
    while not filling.is_done():
        time.sleep(LOOK_SECONDS)
    wait_until_counted(server)


def wait_until_counted(server: Server) -> None:
    assert server.process is not None
    pid, quiet_from = server.process.pid, time.perf_counter()
    while time.perf_counter() < quiet_from + COUNT_SECONDS:
        time.sleep(LOOK_SECONDS)
        if any(map(children_of, children_of(pid))):
            quiet_from = time.perf_counter()


def measure(
    parent: Path,
    case: Case,
    count: int,
    program: Path = STATOR,
    *,
    verifies: bool = True,
    item_of: ItemOf = sized_item,
) -> Cost:
    """From the request until all is ACTIVE. An index has all attributes of every item."""
    with started_regions(parent, case, program) as servers:
        if case.adds:
            restore(servers[0], case, "filled")
        pids, memory = [each.process.pid for each in servers if each.process], 0.0
        before, began = sum(map(processor_seconds, pids)), time.perf_counter()
        work, is_done = (Adding if case.adds else Filling)(servers[0], case, "filled"), False
        while not is_done:
            time.sleep(LOOK_SECONDS)
            is_done, memory = work.is_done(), max(memory, *map(greatest_megabytes, pids))
        took, used = time.perf_counter() - began, sum(map(processor_seconds, pids)) - before
        assert isinstance(work, Adding) or work.items == count
        if case.adds == "index":
            check_index(servers[-1], count)
        else:
            check_samples(servers[-1], count, item_of)
        if verifies:
            verify(servers[-1], case, count)
    return Cost(took, count * ITEM_BYTES / 1e6 / used, memory)


def check_samples(server: Server, count: int, item_of: ItemOf) -> None:
    for number in range(0, count, count // CHECKED_ITEMS):
        asked = {"TableName": "filled", "Key": {"id": key_of(number)}, "ConsistentRead": True}
        assert call(server, "GetItem", **asked)["Item"] == item_of(number)


def check_index(server: Server, count: int) -> None:
    of_index = {"TableName": "filled", "IndexName": INDEX["IndexName"]}
    found, start = 0, dict[str, object]()
    while True:
        page = call(server, "Scan", **of_index, Select="COUNT", **start)
        found, start = found + page["Count"], {"ExclusiveStartKey": page.get("LastEvaluatedKey")}
        if "LastEvaluatedKey" not in page:
            break
    assert found == count, found
    for item in (sized(number, ITEM_BYTES) for number in range(0, count, count // CHECKED_ITEMS)):
        named = {"name": {"ComparisonOperator": "EQ", "AttributeValueList": [item["name"]]}}
        assert call(server, "Query", **of_index, KeyConditions=named)["Items"] == [item]


def processor_seconds(pid: int) -> float:
    """So far, of a process and all below it, also of those that have ended."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return 0.0
    own = sum(map(int, stat[11:15])) / os.sysconf("SC_CLK_TCK")
    return own + sum(map(processor_seconds, children_of(pid)))


def greatest_megabytes(pid: int) -> float:
    """The most memory that a process, or one below it, has had so far."""
    try:
        own = Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]
    except OSError, IndexError:  # It has ended.
        return 0.0
    return max([int(own) / 1000, *map(greatest_megabytes, children_of(pid))])


def verify(server: Server, case: Case, count: int) -> None:
    """It ends the server."""
    assert server.folder is not None
    server.end()
    key = [each for each in server.words if each.startswith("--encryption-key")]
    words = [server.words[0], "verify", str(server.folder / "data"), *key]
    said = subprocess.run(words, capture_output=True, text=True, check=False)
    assert not said.returncode, said.stdout + said.stderr
    assert said.stdout.count(f" {count} items,") == case.zones, said.stdout
    assert "of filled" not in said.stdout, said.stdout  # No replica of it is left uncompared.
    left = [*server.folder.glob("data/**/kept/*"), *server.folder.glob("data/**/staging/*")]
    assert not left, left


def beside_others(servers: list[Server], case: Case, count: int) -> str:
    server = servers[0]
    # A real second Region has machines of its own. This one has no clients to give way to, so it
    # would take the first one's processors.
    for far in servers[1:]:
        assert far.process is not None
        give_idle_priority(far.process.pid)
    other, within = Rewriting(server, "other"), []
    if case.adds:
        restore(server, case, "beside")
    other.at_rate(WARM_UP_SECONDS)
    without, began = other.at_rate(ALONE_SECONDS), time.perf_counter()
    filling = (Adding if case.adds else Filling)(server, case, "beside")
    while not filling.is_done():
        within += other.at_rate(BESIDE_SECONDS)
    rate = count * ITEM_BYTES / 1e6 / (time.perf_counter() - began)
    before, now = (statistics.quantiles(each, n=100)[98] / 1e6 for each in (without, within))
    return (
        f"{rate:.1f} MB a second beside {BESIDE_RATE} puts a second, whose p99 is {now:.1f} ms, "
        f"and {before:.1f} without: {now / before:.1f} times"
    )


if __name__ == "__main__":
    main()
