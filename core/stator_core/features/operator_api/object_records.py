"""Decides whether a Kubernetes object continues the record of its name, or starts afresh. Pure.

A record gets the next number whenever it is bound to a UID, and the operator then writes that
number into Kubernetes. Each request says which number Kubernetes has: `seen`. If that covers a
record, Kubernetes has had its object, so an object that is missing was deleted. Otherwise
Kubernetes has forgotten the object, which may still come back.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Final

from stator_core.json_types import Members
from stator_core.records import Record

UNNUMBERED: Final = 0
ANY_IDENTITY: Final = "*"  # claimed by a copy that does not say of which object


class State(StrEnum):
    KNOWN = "known"
    FORGOTTEN = "forgotten"
    DELETED = "deleted"


@dataclass(frozen=True, slots=True)
class Sighting:
    """An object as the operator has read it."""

    uid: str
    created: str
    subject: str  # a digest of what cannot change in its spec
    claimed: str  # the identity in its annotation, if it has one
    is_archived: bool


@dataclass(frozen=True, slots=True)
class StoredRecord(Record):
    """The record of an object.

    `identity` and `created` are the UID and the creation time that the object first had.
    """

    identity: str
    created: str
    subject: str
    uid: str
    is_archived: bool
    is_copy: bool = False  # The object had a past, of which the pool knows nothing.
    facts: Members = field(default_factory=dict)
    earlier: Members | None = None  # the facts of the deleted object of this name, if any
    number: int = UNNUMBERED
    deleted_at: float | None = None


@dataclass(frozen=True, slots=True)
class Numbering(Record):
    """The numbers that were given out.

    `forgotten` has the ranges that Kubernetes has lost, each without its first number.
    """

    newest: int = UNNUMBERED
    forgotten: tuple[tuple[int, int], ...] = ()

    def state(self, record: StoredRecord, seen: int) -> State:
        if record.deleted_at is not None:
            return State.DELETED
        is_lost = any(low < record.number <= high for low, high in self._lost(seen))
        return State.FORGOTTEN if is_lost or record.number == UNNUMBERED else State.KNOWN

    def advanced(self, seen: int, in_use: Collection[int]) -> Numbering:
        """Take the next number. Kubernetes will have that, so note what it lacks now."""
        lost = [it for it in self._lost(seen) if any(it[0] < each <= it[1] for each in in_use)]
        return replace(self, newest=max(self.newest, seen) + 1, forgotten=tuple(lost))

    def _lost(self, seen: int) -> Iterable[tuple[int, int]]:
        if seen > self.newest:  # The pool has gone back in time, and may lack some ranges.
            return [(UNNUMBERED, seen)]
        earlier = [(low, min(high, seen)) for low, high in self.forgotten if low < seen]
        return [*earlier, (seen, self.newest)]


def fresh(sighting: Sighting) -> StoredRecord:
    """Return a new record for an object.

    Its identity is never taken from an annotation, since anybody may have written that.
    """
    return StoredRecord(
        identity=sighting.uid,
        created=sighting.created,
        subject=sighting.subject,
        uid=sighting.uid,
        is_archived=sighting.is_archived,
        is_copy=sighting.claimed not in ("", sighting.uid),
    )


def following(record: StoredRecord, state: State, sighting: Sighting) -> StoredRecord:
    """Return the record of an object whose name has one already."""
    is_restored = state is State.FORGOTTEN or sighting.claimed in (record.identity, ANY_IDENTITY)
    if sighting.uid == record.uid or (is_restored and sighting.subject == record.subject):
        return replace(record, uid=sighting.uid, subject=sighting.subject, deleted_at=None)
    if sighting.claimed == record.identity:  # Somebody has exported and edited it.
        sighting = replace(sighting, claimed="")
    return replace(fresh(sighting), earlier=record.facts)


def yields_to_archive(record: StoredRecord | None, archived: StoredRecord) -> bool:
    """Return whether an archived record should replace the present one.

    An object may have arrived before its pool was restored, and have done nothing yet.
    """
    return record is None or (not record.facts and (record.is_copy or bool(archived.facts)))
