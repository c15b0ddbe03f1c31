"""Measures slices and segments of over 4 MiB, as a large table has them.

The cut-out's tables fill no such object, and smaller ones compress less.
"""

from __future__ import annotations

import functools
import json
import random
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

import orjson

from bill import archived_objects
from harness import realistic
from harness.partitions import LAYOUT
from harness.realistic import BILLED_BYTES, Item
from stator_core.clock import stamp_at
from stator_core.model.formats import change_format, item_format, object_format
from stator_core.model.formats.change_format import ChangeFlag
from stator_core.model.formats.object_format import Entry

ITEMS = 3_400  # of each table
MONTH = range(1_800_000_000_000, 1_802_600_000_000)  # in milliseconds
MILLISECONDS_APART = 25  # between a partition's writes


def figures(python: Sequence[str]) -> dict[str, dict[str, float]]:
    """`python` is the command of an interpreter that imports the measured build."""
    found = {}
    with TemporaryDirectory(prefix="stator-bench-") as made:
        paths = [Path(made, table) for table in realistic.TABLES]
        for name, entries_of in (("archived item", _slice), ("archived change", _segment)):
            for path in paths:
                entries = entries_of(_items(path.name))
                path.write_bytes(object_format.encode(path.name, None, entries))
            words = [*python, archived_objects.__file__, *map(str, paths)]
            found[name] = json.loads(subprocess.check_output(words))
    return found


@functools.cache
def _items(table: str) -> list[bytes]:
    chance = random.Random(table)
    return [orjson.dumps(realistic.realistic_item(table, n, chance)) for n in range(ITEMS)]


def _slice(items: list[bytes]) -> Iterator[Entry]:
    chance = random.Random(0)
    for key, item in sorted((LAYOUT.key(realistic.key_of(n)), it) for n, it in enumerate(items)):
        yield key, item_format.encode(key, item, BILLED_BYTES, stamp_at(chance.choice(MONTH)))


def _segment(items: list[bytes]) -> Iterator[Entry]:
    for at, (old, new) in zip(MONTH[::MILLISECONDS_APART], _writes(items), strict=False):
        key, item_key = change_format.change_key(1, stamp_at(at)), LAYOUT.key({"id": new["id"]})
        flags = ChangeFlag.EXISTS | (ChangeFlag.EXISTED if old else 0)
        images = orjson.dumps(old) if old else b"", orjson.dumps(new)
        yield key, change_format.encode(key, flags, item_key, *images)


def _writes(items: list[bytes]) -> Iterator[tuple[Item | None, Item]]:
    """Yield both images of a new item, an overwrite and a small update in turn."""
    writer = realistic.Application()
    writer.new_item()
    for at in range(0, len(items), 4):
        added, replaced, replacing, updated = map(orjson.loads, items[at : at + 4])
        values = writer.update()[1]["ExpressionAttributeValues"]
        changed = {"status": values[":status"], "updatedAt": values[":now"], "revision": {"N": "2"}}
        yield None, added
        yield replaced, replacing | {"id": replaced["id"]}
        yield updated, updated | changed
