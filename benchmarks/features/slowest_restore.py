"""The slowest restore over that from a daily base: each just before its next base is due.

    PYTHONPATH=benchmarks python -m features.slowest_restore [--megabytes N] [--rounds N]

The table is the sizing example's, scaled down, so a day's changes weigh as much as its base. The
two restores take turns. The archives are written directly, as by `large_restore.py`.
"""

from __future__ import annotations

import argparse
import asyncio
import functools
import itertools
import random
import shlex
import statistics
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import orjson

from features import large_restore
from features.large_restore import CASES, Case
from harness import realistic
from harness.commits import COMPILED, import_path
from harness.workloads import key_of
from stator_core.engine.partitions.archive_coverage import ALL_HASHES, Cover
from stator_core.features.backups.archive import objects, schedule
from stator_core.model.formats import change_format
from stator_core.model.formats.change_format import ChangeFlag
from stator_core.model.formats.object_format import Entry
from stator_core.model.keys.keys import item_key
from stator_core.model.tables.table import Table
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.reading.walk import in_batches

CHANGE_BYTES = 2_440  # on average
DISTINCT_ITEMS = 3_000  # They repeat further apart than compression looks.
PARTITION = 999  # No real segment has its name.


def main() -> None:
    parser = argparse.ArgumentParser(description="The slowest restore, beside a daily base's")
    parser.add_argument("--megabytes", type=int, default=200, help="of the base")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--case", choices=("one", "zones", "encrypted"), default="encrypted")
    parser.add_argument("--tree", type=Path, default=COMPILED, help="a build or a working tree")
    options = parser.parse_args()
    size, case = options.megabytes * 10**6, CASES[options.case]
    days = schedule.days_between_bases(size, size, 35)
    with tempfile.TemporaryDirectory(prefix="stator-bench-") as made:
        own = Side(Path(made, "scheduled"), options.tree, size, days)
        other = Side(Path(made, "daily"), options.tree, size, 1)
        rounds = [(own.restore(case), other.restore(case)) for _ in range(options.rounds)]
    by_clock, by_processor = (
        statistics.median(ours[at] / theirs[at] for ours, theirs in rounds) for at in (0, 1)
    )
    print(f"{by_clock:.2f} times as long, and {by_processor:.2f} times the CPU time")


class Side:
    """An archive with a base of `size` bytes and the changes of so many days."""

    def __init__(self, parent: Path, tree: Path, size: int, days: float) -> None:
        items, changes = size // realistic.BILLED_BYTES, round(days * size / CHANGE_BYTES / 3) * 3
        self._parent, self._program, self._items = parent, parent / "stator", items + changes // 3
        parent.mkdir()
        path = ":".join(map(str, import_path(tree.resolve())))
        words = ["env", f"PYTHONPATH={path}", sys.executable, "-P", "-m", "stator_node"]
        self._program.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
        self._program.chmod(0o700)
        large_restore.make_sources(parent, items, [CASES["one"]], item_of)
        asyncio.run(add_segments(parent, items, changes))

    def restore(self, case: Case) -> tuple[float, float]:
        """Return the seconds that a restore takes, and its CPU seconds in all processes."""
        cost = large_restore.measure(
            self._parent, case, self._items, self._program, verifies=False, item_of=item_of
        )
        used = self._items * large_restore.ITEM_BYTES / 1e6 / cost.megabytes_per_processor_second
        print(f"{self._parent.name}: {cost.seconds:.1f} s, {used:.1f} s of CPU time", flush=True)
        return cost.seconds, used


def item_of(number: int) -> realistic.Item:
    return _order(number % DISTINCT_ITEMS) | {"id": key_of(number)}


@functools.cache
def _order(number: int) -> realistic.Item:
    return realistic.realistic_item("orders", number, random.Random(number))


async def add_segments(parent: Path, items: int, changes: int) -> None:
    store = large_restore.store_in(parent)
    (timeline,), _ = await Reader(store).timelines()
    listed = await store.listed(objects.bases_of(timeline.name))
    ((after, _),) = objects.numbers_in(each.name for each in listed)
    records = itertools.islice(_changes(timeline.table, items, after), changes)
    for some in in_batches(records, changes, schedule.SEGMENT_BYTES):
        name = objects.segment_name(timeline.name, PARTITION, after)
        cover = Cover(*ALL_HASHES, after, after + len(some))
        await store.put(name, objects.encode_segment(name, [cover], some))
        after = cover.until


def _changes(table: Table, items: int, after: int) -> Iterator[Entry]:
    """Yield a new item, an overwrite and a small update in turn."""
    chance, stamps = random.Random(0), itertools.count(after + 1)

    def change(number: int, old: realistic.Item | None) -> Entry:
        key, new = change_format.change_key(PARTITION, next(stamps)), item_of(number)
        flags = ChangeFlag.EXISTS | (ChangeFlag.EXISTED if old else 0)
        images = orjson.dumps(old) if old else b"", orjson.dumps(new)
        return key, change_format.encode(key, flags, item_key(table, new), *images)

    for added in itertools.count(items):
        replaced, updated = chance.sample(range(items), 2)
        yield change(added, None)
        yield change(replaced, item_of(replaced + 1) | {"id": key_of(replaced)})
        yield change(updated, item_of(updated) | {"revision": {"N": "0"}})


if __name__ == "__main__":
    main()
