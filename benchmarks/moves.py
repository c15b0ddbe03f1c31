"""`make bench-moves`: what it costs to rebuild a lost volume, plain and encrypted.

    python benchmarks/moves.py [--megabytes 500 5000] [--keys plain|encrypted] [--folder DIR]

Three zones get one table, as table files. Each item is 1 KB that does not compress, under a
partition key of its own. Then a node loses its folder, for CPU time and memory. Up to 500 MB
another does so beside clients, for their latency. Both count from the first new replica until all
vote. CPU time and memory are those of all processes. `stator verify` then compares replicas.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import os
import random
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

import orjson

import ycsb
from cluster_events import TABLE, Zones, are_whole
from features.large_restore import Cost
from harness.clusters import NO_HOT_SPLITS, node_folder, stator_zones, storage_pid
from harness.load import Outcome
from harness.partitions import split_evenly
from harness.processor_time import children_of
from harness.servers import SIGNER, STATOR, Server
from harness.workloads import SEED, create_table, key_of
from large_data.disk_files import IDENTIFIER
from large_data.disk_run import OTHERS_RATE, Traffic, together
from large_data.disk_table import ITEM_BYTES, switch_stream
from stator_core.clock import stamp_at
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import Layout
from stator_core.model.tables.table import KeyAttribute
from stator_core.model.values.item import item_size
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.staged_files.folder_staging import FolderStaging, Sealing
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.opening import Encryption
from stator_node.interfaces import ItemStore

KEYS = ("plain", "encrypted")
MEGABYTES = [500, 5_000]
PARTITIONS = 4
FILE_ITEMS = 50_000
UPDATES = 0.2  # of the clients' requests
TURN_SECONDS = 0.25  # between two looks at the cluster
BASELINE_TURNS = 40
PATIENCE_SECONDS = 3_600.0
LAYOUT = Layout(IDENTIFIER, (KeyAttribute("id", "S"),), ())
# Python runs this at the start of each process. Nodes that have run for long know their sizes.
WITHOUT_QUIET_START = """
import sys
if "node" in sys.orig_argv:
    from stator_node.engine.tables import quiet_start
    quiet_start.QUIET_SECONDS, quiet_start.FIRST_WALKS_BYTES_PER_SECOND = 0, float("inf")
"""


@dataclass
class Rebuilding:
    seconds: float = 0.0
    processor_seconds: float = 0.0
    memory_bytes: int = 0  # at most
    turns: list[Outcome] = field(default_factory=list)


def main() -> None:
    parser = argparse.ArgumentParser(description="A lost volume is rebuilt")
    parser.add_argument("--megabytes", type=int, nargs="+", default=MEGABYTES)
    parser.add_argument("--keys", nargs="+", choices=KEYS, default=KEYS)
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    for keys in options.keys:
        for megabytes in options.megabytes:
            with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=options.folder) as parent:
                measure(Path(parent), megabytes, keys, with_clients=megabytes <= MEGABYTES[0])


def figures(megabytes: int) -> dict[str, dict[str, float]]:
    """The cost with and without encryption, for docs/performance.md."""
    found = {}
    for keys in KEYS:
        with tempfile.TemporaryDirectory(prefix="stator-bench-") as parent:
            found[keys] = measure(Path(parent), megabytes, keys, with_clients=False)._asdict()
    return found


def measure(parent: Path, megabytes: int, keys: str, *, with_clients: bool) -> Cost:
    key = parent / "key" if keys == "encrypted" else None
    items = megabytes * 1_000_000 // ITEM_BYTES
    flags = [] if key is None else [f"--encryption-key={key}"]
    plain = stator_zones()
    server = replace(plain, words=[*plain.words, NO_HOT_SPLITS, *flags])
    try:
        load(server, parent, items, key)
        zones = Zones(server)
        alone = rebuild(zones, "zone-3", lambda: time.sleep(TURN_SECONDS))
        cost = Cost(alone.seconds, megabytes / alone.processor_seconds, alone.memory_bytes / 1e6)
        print(f"{keys}, {megabytes:,} MB: {cost}", flush=True)
        if with_clients:
            print(f"the clients' p99 in ms: {beside_clients(zones, items)}", flush=True)
        zones.wait("replicas that lack nothing", lambda: has_no_lag(zones))
        server.end()
        said = subprocess.check_output([STATOR, "verify", zones.data, *flags], text=True)
        assert said.count(f" {items} items,") == 3, said
        assert said.endswith("; equal\n") and f"of {TABLE} in" not in said, said  # none left out
    finally:
        server.stop()
    return cost


def beside_clients(zones: Zones, items: int) -> str:
    chance = random.Random(SEED)

    def request() -> bytes:
        return SIGNER.request(
            *ycsb.request({"id": key_of(chance.randrange(items))}, UPDATES, chance)
        )

    rest(zones)
    turn = partial(Traffic(zones.server.port, request).open, TURN_SECONDS, OTHERS_RATE)
    without = together([turn() for _ in range(BASELINE_TURNS)]).percentile_ms(99)
    found = rebuild(zones, "zone-2", turn)
    beside = together(found.turns).percentile_ms(99)
    times = beside / without
    return f"{beside:.1f} for {found.seconds:.0f} s, and {without:.1f} without: {times:.1f} times"


def load(server: Server, parent: Path, items: int, key: Path | None) -> None:
    """Leave the server running and at rest. The table's stream keeps its partitions apart."""
    server.start(parent)
    create_table(server.port, SIGNER, TABLE)
    split_evenly(Zones(server), PARTITIONS)
    switch_stream(server, on=True)
    server.end()
    data = Zones(server).data.rename(parent / "loaded")
    server.stop()
    asyncio.run(put_items([*data.glob("node-*")], items, key))
    (parent / "sitecustomize.py").write_text(WITHOUT_QUIET_START)
    path = ":".join(filter(None, [str(parent), os.environ.get("PYTHONPATH")]))
    server.words = ["env", f"PYTHONPATH={path}", *server.words]
    server.start(parent, data)
    shutil.rmtree(data)
    rest(Zones(server))


async def put_items(nodes: list[Path], items: int, key: Path | None) -> None:
    chance, stamp = random.Random(SEED), stamp_at(int(time.time() * 1000))
    numbers = sorted(range(items), key=lambda number: LAYOUT.key({"id": key_of(number)}))

    def entry(number: int) -> tuple[bytes, bytes]:
        at = LAYOUT.key(item := ycsb.record(number, chance))
        return at, item_format.encode(at, orjson.dumps(item), item_size(item), stamp)

    with contextlib.ExitStack() as opened:
        stagings = [FolderStaging(*opened.enter_context(store_of(each, key))) for each in nodes]
        places = [await each.new_place(IDENTIFIER) for each in stagings]
        for first in range(0, items, FILE_ITEMS):
            entries = [*map(entry, numbers[first : first + FILE_ITEMS])]
            for staging, place in zip(stagings, places, strict=True):
                writer = place.table_writer(str(first), "items")
                writer.add(entries)
                if (file := writer.finish()) is not None:
                    await staging.ingest(place, file)


@contextlib.contextmanager
def store_of(
    node: Path, key: Path | None
) -> Iterator[tuple[ItemStore, RocksItemStore, Sealing | None]]:
    with DataFolder(node, create=False, now=0) as folder:
        encryption = Encryption(folder, None if key is None else FileKeySource(key))
        below = RocksItemStore(folder.database_path)
        with contextlib.closing(store := encryption.over(below)):
            yield store, below, encryption.for_staging()


def rebuild(zones: Zones, zone: str, turn: Callable[[], Outcome | None]) -> Rebuilding:
    """Take a node's folder away, and have `turn` pass the time until the cluster is whole."""
    status = zones.ask("status")
    known = {each["node_id"] for each in status["nodes"]}
    (lost,) = (each["node_id"] for each in status["nodes"] if each["zone"] == zone)
    zones.ask("drain", lost)  # What a lost leader costs is measured elsewhere.
    zones.wait("its leaders", lambda: all(it["leader"] != lost for it in zones.partitions()))
    pid, gone = storage_pid(zones.data, zone), zones.data.with_name(f"lost-{zone}")
    node_folder(zones.data, zone).rename(gone)
    os.kill(pid, signal.SIGKILL)
    found, deadline = Rebuilding(), time.monotonic() + PATIENCE_SECONDS
    began, (used_before, _) = time.monotonic(), use_of(zones.server)
    while time.monotonic() < deadline:
        outcome, partitions = turn(), zones.partitions()
        holders = {member["node_id"] for each in partitions for member in each["replicas"]}
        used, memory = use_of(zones.server)
        if holders <= known:
            began, used_before = time.monotonic(), used
            continue
        found.turns += [outcome] if outcome else []
        found.memory_bytes = max(found.memory_bytes, memory)
        if lost not in holders and are_whole(partitions):
            found.seconds, found.processor_seconds = time.monotonic() - began, used - used_before
            shutil.rmtree(gone)
            return found
    raise TimeoutError("the lost volume was not rebuilt")


def rest(zones: Zones) -> None:
    """Until all is counted, and no worker is left."""
    zones.wait("the sizes", lambda: all(each["items"] for each in zones.partitions()))
    quiet_since = time.monotonic()
    while time.monotonic() - quiet_since < 7:
        time.sleep(1.0)
        assert zones.server.process is not None
        if any(map(children_of, children_of(zones.server.process.pid))):
            quiet_since = time.monotonic()


def has_no_lag(zones: Zones) -> bool:
    return all(member["lag"] == 0 for each in zones.partitions() for member in each["replicas"])


def use_of(server: Server) -> tuple[float, int]:
    """Seconds of processor so far, also of workers that have ended; and bytes of memory now."""
    assert server.process is not None
    processes, ticks, pages = [server.process.pid], 0, 0
    for pid in processes:
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            ticks += sum(map(int, fields[11:15]))
            _, resident, of_files, *_ = map(int, Path(f"/proc/{pid}/statm").read_text().split())
            pages += resident - of_files
        processes += children_of(pid)
    return ticks / os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE")


if __name__ == "__main__":
    main()
