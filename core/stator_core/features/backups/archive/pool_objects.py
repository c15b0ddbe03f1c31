"""The archive's objects about a whole pool, version 1, in the layout of `objects.py`.

    records/OWNER/STAMP   a `PoolRecord`, which holds until the next
    watermarks/OWNER      by timeline: the `Cover`s of the empty segments that idle partitions
                          would write. One object speaks for them all

Records are written after the changes that they hold, and apart from the items. So bundles and the
watermark have one more cover, under the name `OWNER/records`: up to its end, every change of a
table's description or of the account is in a stored record. It counts only if the newest record
`is_covered`.

Golden bytes in tests/core/features/backups/archive/test_pool_objects.py pin both: DO NOT CHANGE
THEM, make a version 2. The readers raise NotRestorable.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Final, NamedTuple

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS
from stator_core.model.formats import object_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables import table
from stator_core.model.tables.table import Table

RECORDS: Final = "records/"


class Changed(NamedTuple):
    """The timestamps of the first and the last of some changes of tables or the account."""

    first: int
    last: int


@dataclass(frozen=True, slots=True)
class PoolRecord:
    """A pool's tables and control records as of a timestamp.

    `parts` has each feature's JSON by kind, sealed if it is secret. If the pool has stored no
    record, `stamp` is 0 and `tables` are taken from its timelines and backups.
    """

    owner: str
    stamp: int
    tables: tuple[Table, ...]
    parts: Mapping[str, bytes] = field(default_factory=dict)
    account: str = ""  # the 12-digit account number
    label: str = ""  # the name by which people know the pool
    interval_seconds: int = INTERVAL_SECONDS  # its default between bundles
    changed: Changed | None = None  # since the record before, if that is known
    is_covered: bool = False  # Every process that writes bundles renews the records' cover.
    former_owners: tuple[str, ...] = ()  # all pools that it succeeds, whose backups are its own


def records_of(owner: str) -> str:
    return f"{RECORDS}{owner}/"


def record_name(owner: str, stamp: int) -> str:
    return f"{records_of(owner)}{stamp:016x}"


def watermark_name(owner: str) -> str:
    return f"watermarks/{owner}"


def records_line(owner: str) -> str:
    """Return the name that the records' cover has in the place of a timeline's."""
    return f"{owner}/records"


def records_covers(owner: str, until: int) -> dict[str, list[Cover]]:
    """Return the cover that says how far the records are complete. 0 means that it is unknown."""
    return {records_line(owner): [Cover(0, HASH_SPACE, 0, until, until)]} if until else {}


def stamps_in(names: Iterable[str]) -> list[int]:
    """Return the timestamps in the names of records, sorted. Other names are ignored."""
    ends = (name.rpartition("/")[2] for name in names)
    return sorted(int(e, 16) for e in ends if len(e) == 16 and not e.strip("0123456789abcdef"))


def outdated(stamps: Sequence[int], horizon: int) -> list[int]:
    """Return those of the sorted timestamps whose record was replaced at or before the horizon."""
    return [stamp for stamp, following in pairwise(stamps) if following <= horizon]


def encode_record(record: PoolRecord) -> bytes:
    tables = [table.to_json(each) for each in record.tables]
    head: dict[str, object] = {"account": record.account, "label": record.label, "tables": tables}
    if record.interval_seconds != INTERVAL_SECONDS:
        head["interval"] = record.interval_seconds
    if record.changed is not None:
        head["changed"] = [f"{each:x}" for each in record.changed]
    if record.is_covered:
        head["covered"] = True
    if record.former_owners:
        head["former"] = record.former_owners
    parts = [(kind.encode(), content) for kind, content in sorted(record.parts.items())]
    return object_format.encode(record_name(record.owner, record.stamp), head, parts)


def read_record(owner: str, stamp: int, stored: bytes) -> PoolRecord:
    head, entries = object_format.read(record_name(owner, stamp), stored)
    tables = tuple(table.from_json(each) for each in head["tables"])
    parts = {kind.decode(): content for kind, content in entries}
    interval = head.get("interval", INTERVAL_SECONDS)
    changed = Changed(*(int(it, 16) for it in head["changed"])) if "changed" in head else None
    of_pool = head["account"], head["label"], interval
    is_covered, former = head.get("covered", False), tuple(head.get("former", ()))
    return PoolRecord(owner, stamp, tables, parts, *of_pool, changed, is_covered, former)


def encode_watermark(owner: str, covers: Mapping[str, Sequence[Cover]]) -> bytes:
    return object_format.encode(watermark_name(owner), to_json(covers))


def read_watermark(owner: str, stored: bytes) -> dict[str, list[Cover]]:
    return from_json(object_format.read(watermark_name(owner), stored)[0])


def to_json(covers: Mapping[str, Sequence[Cover]]) -> dict[str, list[list[str]]]:
    return {timeline: objects.covers_to_json(its) for timeline, its in covers.items()}


def from_json(stored: Mapping[str, list[list[str]]]) -> dict[str, list[Cover]]:
    return {timeline: objects.covers_from_json(its) for timeline, its in stored.items()}
