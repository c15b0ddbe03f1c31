"""The archive manager's durable state, in the family "meta" beside the catalog. Version 1.

    archive/owner        the owner, and whether timelines and retained points are still to be found.
                         Optionally the `former` owners that it has inherited, and `spares_former`
    archive/claims       the last claim of each recent run, how long removal still waits,
                         and optionally `is_shared` and `home`
    archive/lines/TIMELINE   a `TimelineRecord`
    archive/pins/NAME    a `RetainedPoint`, or the name of a released one's copy to delete
    archive-stores/used  the fingerprints of the object stores last in use

Each is JSON in the item format. Invariant: what is in memory is on disk. Every change raises
StorageFailed where the disk refuses.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import orjson

from stator_core import records
from stator_core.features.backups.archive.objects import RETAINED_POINTS, retained_point_name
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, owner_of
from stator_core.features.backups.archive.unsure_times import Spans, Unsure
from stator_core.model.formats import item_format
from stator_core.model.tables import table
from stator_core.model.tables.table import Table
from stator_node.interfaces import ItemStore

VERSION = 1
PREFIX = b"archive/"
END = b"archive0"
STORES_PREFIX = b"archive-stores/"


class Home(NamedTuple):
    """Where `stator local` has last run, and with which archive."""

    directory: str  # its path, and its inode unless it contains the archive
    archive: str  # the checksum of the URL
    has_archive: bool = False  # The archive lies within the directory.

    def may_share_with(self, last: Home | None) -> bool:
        """Return whether a directory that has last run elsewhere may still use this archive."""
        if last == UNKNOWN_HOME:
            return not self.has_archive
        return last is not None and last.archive == self.archive


UNKNOWN_HOME = Home("", "")  # It has archived, and nothing says where it ran.


@dataclass(frozen=True, slots=True)
class TimelineRecord(records.Record):
    """The archive manager's state of one timeline. Times are timestamps, and 0 means "not yet"."""

    name: str
    table: Table
    days: int = 0
    began: int = 0  # all partitions feed it from here on
    earliest: int = 0
    aged: int = 0  # the time by which the window moves; it follows a clock's jump slowly
    ended: int = 0
    whole_from: int = 0  # the end of its first base
    based: int = 0  # the end of its newest base
    base_bytes: int = 0
    weight: int = 0  # bytes of the changes in segments since that base
    has_changed: bool = False
    is_broken: bool = False  # the store is not as this record left it
    unsure: Spans = ()
    ends_with_table: bool = False  # Its table is kept, and the window closes when that ends.


class ArchiveRecord:
    def __init__(self, store: ItemStore) -> None:
        """Load the record. Raises ValueError or item_format.Damaged if it cannot be trusted."""
        self._store = store
        self.owner = ""
        self.is_lost = False
        self.former_owners: tuple[str, ...] = ()  # Their timelines and retained points are ours.
        self.spares_former = False  # Nothing of theirs may be removed yet.
        self.claims: list[tuple[int, int]] = []
        self.wary_seconds = 0.0  # how long removal still waits, after a sign of another manager
        self.is_shared = False  # That wait does not begin before a person takes the archive over.
        self.home: Home | None = None
        self.timelines: dict[str, TimelineRecord] = {}
        self.retained_points: dict[str, RetainedPoint] = {}
        self.unpinned: dict[str, str] = {}  # released points, by the name of their copy to delete
        self.stores: list[str] = []
        if (used := store.get_from("meta", STORES_PREFIX + b"used")) is not None:
            self.stores = _read(STORES_PREFIX + b"used", used)["stores"]
        for key, stored in store.cursor("meta", PREFIX, END):
            members = _read(key, stored)
            if "owner" in members:
                self.owner, self.is_lost = members["owner"], members["is_lost"]
                self.former_owners = tuple(members.get("former", ()))
                self.spares_former = members.get("spares_former", False)
                continue
            if "claims" in members:
                self.claims = [(run, count) for run, count in members["claims"]]
                self.wary_seconds = members["wary_seconds"]
                self.is_shared = members.get("is_shared", False)
                self.home = Home(*members["home"]) if "home" in members else None
                continue
            if "copy" in members:
                self.unpinned[members["copy"]] = members["name"]
                continue
            if "moment" in members:
                self.retained_points[members["name"]] = _retained_point_of(members)
            else:
                self.timelines[members["name"]] = _timeline_of(members)

    @property
    def owners(self) -> tuple[str, ...]:
        return (self.owner, *self.former_owners) if self.owner else ()

    @property
    def spared_owners(self) -> tuple[str, ...]:
        return self.former_owners if self.spares_former else ()

    def save_owner(self, owner: str, *, is_lost: bool = False) -> None:
        self._write_owner(owner, self.former_owners, is_lost=is_lost, spares=self.spares_former)

    def save_former_owners(self, former: Sequence[str], *, spares: bool) -> None:
        self._write_owner(self.owner, former, is_lost=self.is_lost, spares=spares)

    def save_claims(self, claims: list[tuple[int, int]], wary_seconds: float) -> None:
        self._write_claims(claims, wary_seconds, self.home, is_shared=self.is_shared)

    def save_sharing(self, wary_seconds: float, home: Home | None, *, is_shared: bool) -> None:
        self._write_claims(self.claims, wary_seconds, home, is_shared=is_shared)

    def save_stores(self, stores: list[str]) -> None:
        self._write("used", {"stores": stores}, STORES_PREFIX)
        self.stores = stores

    def save_timeline(self, timeline: TimelineRecord) -> None:
        known = self.timelines.get(timeline.name)
        if known != timeline or known.table.revision != timeline.table.revision:
            self._write(f"lines/{timeline.name}", _members(timeline))
            self.timelines[timeline.name] = timeline

    def change_timeline(self, name: str, **changes: Any) -> None:
        self.save_timeline(replace(self.timelines[name], **changes))

    def unsure_of(self, name: str) -> Spans:
        return self.timelines[name].unsure if name in self.timelines else ()

    def remove_timeline(self, name: str) -> None:
        self._write(f"lines/{name}", None)
        del self.timelines[name]

    def save_retained_point(self, point: RetainedPoint) -> None:
        self._write(f"pins/{point.name}", _members(point))
        self.retained_points[point.name] = point
        self.unpinned.pop(retained_point_name(point), None)

    def remove_retained_point(self, name: str) -> None:
        owner = owner_of(self.retained_points[name].moment.timeline)
        if owner := owner if owner in self.former_owners else self.owner:
            self.save_release(name, f"{RETAINED_POINTS}{owner}/{name}")
        else:
            self.forget_retained_point(name)

    def save_release(self, name: str, copy: str) -> None:
        self._write(f"pins/{name}", {"name": name, "copy": copy})
        self.retained_points.pop(name, None)
        self.unpinned[copy] = name

    def forget_retained_point(self, name: str) -> None:
        """Record no release, so that a copy which the store shows later is adopted again."""
        self._write(f"pins/{name}", None)
        del self.retained_points[name]

    def forget_copy(self, copy: str) -> None:
        name = self.unpinned.get(copy)
        if name is not None and name not in self.retained_points:
            self._write(f"pins/{name}", None)
        self.unpinned.pop(copy, None)

    def _write_owner(
        self, owner: str, former: Sequence[str], *, is_lost: bool, spares: bool
    ) -> None:
        optional = {"former": former, "spares_former": spares} if former else {}
        self._write("owner", {"owner": owner, "is_lost": is_lost, **optional})
        self.owner, self.is_lost = owner, is_lost
        self.former_owners, self.spares_former = tuple(former), spares

    def _write_claims(
        self, claims: list[tuple[int, int]], seconds: float, home: Home | None, *, is_shared: bool
    ) -> None:
        optional = {name: it for name, it in (("is_shared", is_shared), ("home", home)) if it}
        self._write("claims", {"claims": claims, "wary_seconds": seconds, **optional})
        self.claims, self.wary_seconds, self.home, self.is_shared = claims, seconds, home, is_shared

    def _write(self, name: str, members: dict[str, Any] | None, prefix: bytes = PREFIX) -> None:
        key, value = prefix + name.encode(), None
        if members is not None:
            payload = orjson.dumps({"version": VERSION, **members}, default=list)
            value = item_format.encode_record(key, payload)
        self._store.write([("meta", key, value)], sync=True)


def _read(key: bytes, stored: bytes) -> dict[str, Any]:
    members: dict[str, Any] = orjson.loads(item_format.payload_of(key, stored))
    if members.pop("version", None) != VERSION:
        raise ValueError(f"{key.decode()} is not of version {VERSION}")
    return members


def _members(kept: TimelineRecord | RetainedPoint) -> dict[str, Any]:
    return records.to_json(kept) | {"table": table.to_json(kept.table)}


def _timeline_of(members: dict[str, Any]) -> TimelineRecord:
    timeline = records.from_json(TimelineRecord, members | {"table": None})
    unsure = tuple(Unsure(*span) for span in timeline.unsure)
    return replace(timeline, table=table.from_json(members["table"]), unsure=unsure)


def _retained_point_of(members: dict[str, Any]) -> RetainedPoint:
    point = records.from_json(RetainedPoint, members | {"table": None})
    return replace(point, table=table.from_json(members["table"]), moment=Moment(*point.moment))
