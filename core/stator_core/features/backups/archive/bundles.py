"""Bundles: what one process has to archive in one interval, in the layout of `objects.py`.

    bundles/OWNER/WRITER-NUMBER   an index of `Part`s, and their records in that order

Version 1. Golden bytes in tests/core/features/backups/archive/test_bundles.py pin it: DO NOT CHANGE
IT, make a version 2. A bundle lasts only until segments have its changes.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Final, NamedTuple

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.model.formats import object_format
from stator_core.model.formats.change_format import stamp_of
from stator_core.model.formats.object_format import Entry

NO_PARTITION: Final = 0


class Part(NamedTuple):
    """One partition's changes in a bundle. `cursor` names that partition's next segment.

    A part without records only says, by its cover, that nothing has changed.
    """

    timeline: str
    cover: Cover
    partition_id: int = NO_PARTITION
    cursor: int = 0
    records: Sequence[Entry] = ()


class Bundle(NamedTuple):
    """The content of a bundle. `run` is a random number that identifies the writing process.

    `has_changes` is true if the bundle, or a segment that waits for it, holds changes.
    """

    run: int
    has_changes: bool
    parts: Sequence[Part]


def bundles_of(owner: str) -> str:
    return f"bundles/{owner}/"


def bundles_by(owner: str, writer: int) -> str:
    return f"{bundles_of(owner)}{writer:016x}-"


def bundle_name(owner: str, writer: int, number: int) -> str:
    """Return a name that a copy of the directory would choose too, so only one can create it."""
    return f"{bundles_by(owner, writer)}{number:016x}"


def encode_bundle(name: str, bundle: Bundle, packed: Sequence[bytes] = ()) -> bytes:
    """Encode a bundle. `packed` has the records of all its parts, if they are packed already."""
    index = [
        (timeline, *(f"{number:x}" for number in (*cover, partition_id, cursor, len(records))))
        for timeline, cover, partition_id, cursor, records in bundle.parts
    ]
    head = {"run": f"{bundle.run:x}", "has_changes": bundle.has_changes, "parts": index}
    records = () if packed else (each for part in bundle.parts for each in part.records)
    return object_format.encode(name, head, records, packed)


def read_bundle(name: str, stored: bytes) -> Bundle:
    """Decode a stored bundle. Raises NotRestorable."""
    head, records = object_format.read(name, stored)
    parts = []
    for timeline, *numbers in head["parts"]:
        *cover, partition_id, cursor, count = (int(each, 16) for each in numbers)
        parts.append(
            Part(timeline, Cover(*cover), partition_id, cursor, tuple(islice(records, count)))
        )
    return Bundle(int(head["run"], 16), head["has_changes"], parts)


def joined(parts: Iterable[Part], after: int) -> tuple[Cover, list[Entry]] | None:
    """Join one partition's parts into a segment that runs from `after` to the first gap."""
    cover, records = None, dict[bytes, bytes]()
    for part in sorted(parts, key=lambda each: each.cover.after):
        reached = cover.until if cover else after
        if part.cover.after <= reached < part.cover.until:
            cover = part.cover._replace(after=after)
            records.update(each for each in part.records if stamp_of(each[0]) > after)
    return cover and (cover, sorted(records.items()))
