"""The names and formats of archive objects, version 1, before compression and encryption.

Golden bytes in tests/core/features/backups/archive/test_objects.py pin the layout: DO NOT CHANGE
IT, make a version 2.

    lines/TIMELINE                          a `Timeline`
    pins/OWNER/NAME                     a `RetainedPoint`
    claims/OWNER/RUN-COUNT              empty: an archive manager of this owner runs
    data/TIMELINE/changes/PARTITION-AFTER   a segment: its `Cover`s, and records of the feed
    data/TIMELINE/bases/BEGAN-ENDED         a base: its `Slice`s. Written after all of them
    data/TIMELINE/slices/BEGAN/NAME         stored items, in the order of their keys
    bundles/...                         see `bundles.py`
    records/..., watermarks/...         see `pool_objects.py`

Numbers in names are 16 hexadecimal digits. Each object has the form of `formats/object_format.py`.
Every reader raises NotRestorable for bytes that were not written under that name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Timeline, owner_of
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.model.formats.object_format import Entry, encode, read
from stator_core.model.tables import table

TIMELINES: Final = "lines/"
RETAINED_POINTS: Final = "pins/"


class Slice(NamedTuple):
    """The items with keys in [start, end), as they were at some timestamp during their base."""

    name: str
    start: bytes
    end: bytes
    items: int
    size: int


def owner_in(name: str) -> str:
    """Return the owner of an object, or of all objects under a prefix."""
    return name.split("/")[1]


def claims_of(owner: str) -> str:
    return f"claims/{owner}/"


def claim_name(owner: str, run: int, count: int) -> str:
    return f"{claims_of(owner)}{run:016x}-{count:016x}"


def data_of(timeline: str) -> str:
    return f"data/{timeline}/"


def segments_of(timeline: str) -> str:
    return f"{data_of(timeline)}changes/"


def bases_of(timeline: str) -> str:
    return f"{data_of(timeline)}bases/"


def all_slices_of(timeline: str) -> str:
    return f"{data_of(timeline)}slices/"


def slices_of(timeline: str, began: int) -> str:
    return f"{all_slices_of(timeline)}{began:016x}/"


def segment_name(timeline: str, partition_id: int, after: int) -> str:
    """Return a name that all archivers with this cursor choose, so only one can create it."""
    return f"{segments_of(timeline)}{partition_id:016x}-{after:016x}"


def base_name(timeline: str, began: int, ended: int) -> str:
    return f"{bases_of(timeline)}{began:016x}-{ended:016x}"


def retained_point_name(point: RetainedPoint) -> str:
    return f"{RETAINED_POINTS}{owner_of(point.moment.timeline)}/{point.name}"


def numbers_in(names: Iterable[str]) -> list[tuple[int, int]]:
    """Return the two numbers of each name, sorted. Names of any other form are ignored."""
    numbers = []
    for name in names:
        first, _, second = name.rpartition("/")[2].partition("-")
        if len(first) == len(second) == 16 and not (first + second).strip("0123456789abcdef"):
            numbers.append((int(first, 16), int(second, 16)))
    return sorted(numbers)


def encode_segment(
    name: str, covers: Sequence[Cover], records: Iterable[Entry] = (), packed: Iterable[bytes] = ()
) -> bytes:
    """Encode a segment. The greatest `until` of its covers names the partition's next one."""
    return encode(name, covers_to_json(covers), records, packed)


def read_segment(name: str, stored: bytes) -> tuple[list[Cover], Iterator[Entry]]:
    head, records = read(name, stored)
    return covers_from_json(head), records


def covers_to_json(covers: Iterable[Cover]) -> list[list[str]]:
    return [[f"{number:x}" for number in cover] for cover in covers]


def covers_from_json(stored: Iterable[list[str]]) -> list[Cover]:
    return [Cover(*(int(number, 16) for number in cover)) for cover in stored]


def encode_slice(name: str, packed: Iterable[bytes]) -> bytes:
    """Encode a slice from items that `object_format.pack` has already packed."""
    return encode(name, None, packed=packed)


def encode_base(name: str, slices: Sequence[Slice]) -> bytes:
    """Encode a base. The slices must be in order and cover all keys of the table."""
    return encode(name, [(of, start.hex(), end.hex(), *rest) for of, start, end, *rest in slices])


def read_base(name: str, stored: bytes) -> list[Slice]:
    return [
        Slice(of, bytes.fromhex(start), bytes.fromhex(end), items, size)
        for of, start, end, items, size in read(name, stored)[0]
    ]


def encode_timeline(timeline: Timeline) -> bytes:
    head = {
        "table": table.to_json(timeline.table),
        "earliest": timeline.earliest,
        "days": timeline.days,
    }
    if timeline.unsure:
        head["unsure"] = [list(each) for each in timeline.unsure]
    if timeline.left:
        head["left"] = timeline.left
    return encode(TIMELINES + timeline.name, head)


def read_timeline(name: str, stored: bytes) -> Timeline:
    head, _ = read(name, stored)
    described = table.from_json(head["table"])
    unsure = tuple(Unsure(*each) for each in head.get("unsure", ()))
    window = head["earliest"], head["days"], unsure, head.get("left", 0)
    return Timeline(name[len(TIMELINES) :], described, *window)


def encode_retained_point(point: RetainedPoint) -> bytes:
    head = {
        "name": point.name,
        "since": point.since,
        "note": point.note,
        "whole_at": point.whole_at,
    }
    more = {"moment": list(point.moment), "table": table.to_json(point.table)}
    return encode(retained_point_name(point), {**head, **more})


def read_retained_point(name: str, stored: bytes) -> RetainedPoint:
    head, _ = read(name, stored)
    moment, of = Moment(*head["moment"]), table.from_json(head["table"])
    return RetainedPoint(head["name"], moment, head["since"], of, head["note"], head["whole_at"])
