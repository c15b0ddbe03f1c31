"""`make bench-large-restore`: gigabytes from the archive alone, and what other tables feel of it.

    python benchmarks/large_restore.py [--megabytes N]... [--zones N]... [--program STATOR]...

A server archives an empty table, whose base is then replaced: writing gigabytes through the API
would take longer than all restores. Prints as it goes. Without options it writes
docs/performance.md. Three zones need five times the table's size on the disk.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import itertools
import secrets
import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import orjson

from backups import (
    BESIDE_RATE,
    Rewriting,
    call,
    catch_up,
    pids,
    processor_seconds,
    sized,
    switch_on,
)
from clusters import ZONES, stator_single, stator_zones
from performance_page import Section, table
from servers import SIGNER, STATOR, Server
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.schedule import OBJECT_BYTES
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.keys.keys import item_key
from stator_core.model.values.item import item_size
from stator_node.engine.object_store.settings import StoreSettings
from stator_node.engine.object_store.store import EncryptedObjects
from stator_node.features.backups.archive.reader import Reader
from workloads import create_table, key_of

ITEM_BYTES = 1000
MEGABYTES = (500, 5000)
LOOK_SECONDS = 0.5
CHECKED_ITEMS = 200
TURNS, TURN_SECONDS, WARM_UP_SECONDS = 3, 8.0, 3.0
COLUMNS = ("", "MB", "seconds", "MB for a second of processor", "supervisor", "each node, seconds")
BESIDE = ("", "p99 alone, ms", "p99 beside it, ms", "ratio (aim: 1.5)", "restore, MB a second")


def main() -> None:
    parser = argparse.ArgumentParser(description="A large restore")
    parser.add_argument("--megabytes", type=int, action="append", help="of the table")
    parser.add_argument("--zones", type=int, action="append", choices=(1, ZONES))
    parser.add_argument("--program", type=Path, action="append", help="another `stator`")
    parser.add_argument("--folder", type=Path, help="where data folders are made")
    options = parser.parse_args()
    section, rows, beside = Section("A large restore", "make bench-large-restore"), [], []
    sizes = options.megabytes or MEGABYTES
    for megabytes in sizes:
        with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=options.folder) as name:
            parent, count = Path(name), megabytes * 10**6 // ITEM_BYTES
            archive(parent, count)
            for zones, program in itertools.product(
                options.zones or (1, ZONES), options.program or [STATOR]
            ):
                kind = "one process" if zones == 1 else "three zones"
                with started(parent, zones, program) as server:
                    rows.append([kind, f"{megabytes:,}", *restore(server, zones, count)])
                print(program, *rows[-1], sep=" | ", flush=True)
                if megabytes == min(sizes):
                    with started(parent, zones, program) as server:
                        beside.append([kind, *beside_a_restore(server)])
                    print(program, *beside[-1], sep=" | ", flush=True)
    if not (options.megabytes or options.zones or options.program):
        section.write(
            [
                "Items of 1 KB, from a compressed and encrypted archive on the data's disk. The",
                "aims are 60 MB for a second of processor in one process and 25 on three zones,",
                "and under 5% for the supervisor, whose process is also the gateway.",
                *table([*COLUMNS, "greatest process, MB"], rows),
                f"Another table takes {BESIDE_RATE} PutItem a second, in turns of",
                f"{TURN_SECONDS:g} s with and without a restore.",
                *table(BESIDE, beside),
            ]
        )


@contextlib.contextmanager
def started(parent: Path, zones: int, program: Path = STATOR) -> Iterator[Server]:
    server = stator_single() if zones == 1 else stator_zones()
    store = f"--archive={(parent / 'archive').as_uri()}", f"--archive-keys={parent}/keys"
    server.words = [str(program.absolute()), *server.words[1:], *store]
    with tempfile.TemporaryDirectory(dir=parent) as folder:
        try:
            server.start(Path(folder))
            yield server
        finally:
            server.stop()


def archive(parent: Path, count: int) -> None:
    """Of a table `source` with so many items."""
    (parent / "keys").write_text(secrets.token_hex(32))
    with started(parent, 1) as server:
        create_table(server.port, SIGNER, "source")
        switch_on(server, "source")
        catch_up(server, "source")
    settings = StoreSettings((parent / "archive").as_uri(), parent / "keys", parent / "buckets")
    asyncio.run(replace_base(EncryptedObjects(settings), count))


async def replace_base(store: EncryptedObjects, count: int) -> None:
    (timeline,), _ = await Reader(store).lines()
    listed = await store.listed(objects.bases_of(timeline.name))
    ((began, ended),) = objects.numbers_in(each.name for each in listed)
    source, slices, step = timeline.table, [], OBJECT_BYTES // ITEM_BYTES
    numbers = sorted((item_key(source, {"id": key_of(n)}), n) for n in range(count))
    borders = [key for key, _ in numbers[step::step]]
    first, last = (place_key(source.identifier, each) for each in (0, HASH_SPACE))
    for at, (start, end) in enumerate(itertools.pairwise([first, *borders, last])):
        items = [(key, sized(n, ITEM_BYTES)) for key, n in numbers[at * step : (at + 1) * step]]
        sizes = [item_size(item) for _, item in items]
        entries = [
            (key, item_format.encode(key, orjson.dumps(item), size, began))
            for (key, item), size in zip(items, sizes, strict=True)
        ]
        name = f"{objects.slices_of(timeline.name, began)}{at}"
        await store.put(name, objects.encode_slice(name, entries))
        slices.append(objects.Slice(name, start, end, len(entries), sum(sizes)))
    name = objects.base_name(timeline.name, began, ended)
    await store.put(name, objects.encode_base(name, slices))


def progress(server: Server, target: str) -> Any:
    """Of the restore to that table, which the first call begins."""
    asked = {"SourceTableName": "source", "TargetTableName": target, "ClientToken": target}
    return call(server, "StatorRestore", **asked, UseLatestRestorableTime=True)["Restore"]


def restore(server: Server, zones: int, count: int) -> list[str]:
    before, began = processor_seconds(server, zones), time.perf_counter()
    while (shown := progress(server, "restored"))["Status"] == "IN_PROGRESS":
        time.sleep(LOOK_SECONDS)
    took, after = time.perf_counter() - began, processor_seconds(server, zones)
    assert (shown["Status"], shown["Items"]) == ("COMPLETED", count), shown
    for number in range(0, count, count // CHECKED_ITEMS):
        asked = {"TableName": "restored", "Key": {"id": key_of(number)}, "ConsistentRead": True}
        assert call(server, "GetItem", **asked)["Item"] == sized(number, ITEM_BYTES)
    used = [now - then for now, then in zip(after, before, strict=True)]
    first, *nodes = used
    return [
        f"{took:.0f}",
        f"{count * ITEM_BYTES / 1e6 / sum(used):.1f}",
        f"{first / sum(used):.1%}" if nodes else "",
        ", ".join(f"{each:.0f}" for each in nodes or used),
        f"{max(map(greatest_megabytes, pids(server, zones))):.0f}",
    ]


def greatest_megabytes(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1000


def beside_a_restore(server: Server) -> list[str]:
    """Turns with and without alternate, since the machine's speed may change."""
    other, alone, beside, rates = Rewriting(server, "other"), [], [], []
    for target in (f"beside{number}" for number in range(TURNS)):
        other.at_rate(WARM_UP_SECONDS)
        alone += other.at_rate(TURN_SECONDS)
        progress(server, target)
        other.at_rate(WARM_UP_SECONDS)
        before = progress(server, target)["Bytes"]
        beside += other.at_rate(TURN_SECONDS)
        rates.append((progress(server, target)["Bytes"] - before) / 1e6 / TURN_SECONDS)
        with contextlib.suppress(RuntimeError):  # It has ended.
            call(server, "StatorCancelRestore", TableName=target)
        while progress(server, target)["Status"] == "IN_PROGRESS":
            time.sleep(LOOK_SECONDS)
    without, within = (statistics.quantiles(each, n=100)[98] / 1e6 for each in (alone, beside))
    return [f"{each:.1f}" for each in (without, within, within / without, statistics.mean(rates))]


if __name__ == "__main__":
    main()
