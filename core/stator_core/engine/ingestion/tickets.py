"""Decides when a partition's log may name a staged table file, and when that file may be deleted.

A task asks the leader for a *ticket*, has every replica stage a file under the ticket's name, and
gives the ticket back. The leader then proposes an entry of kind INGEST, whose body is an `Ingest`
in JSON, version 1. A replica ingests its file when it applies that entry.

The promise: a replica that applies the entry has the file. A replica without it must be rebuilt
from its peers, and if all were without it, the partition would never serve again. It holds because

- the leader takes a ticket back only in the term, and with the range and replicas, that it was
  given for, and the task gives it back only when all those replicas have the file durably;
- the leader takes a ticket back once, so no file is named twice;
- no clock deletes a file. Only an applied entry does, which shows that no later one can name it.

A replica that is added later begins with a snapshot that has the items. A ticket for a global index
has more rules: `index_files.py`.

A majority of the replicas would not do: after the loss of one node, too few could apply the entry.
A file is not ingested before its entry, because a snapshot could undo that.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, astuple, dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

import orjson

from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor, range_between
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import EntryRefused
from stator_core.model.keys.bounds import bound_from_text, bound_text

if TYPE_CHECKING:
    from stator_core.engine.ingestion.index_files import Origin

VERSION: Final = 1
# A ticket expires after this long, so that its staged files can be deleted.
TICKET_SECONDS = 600.0


class Name(NamedTuple):
    """The name of a staged file. A leader numbers the tickets of its term."""

    partition_id: int
    term: int
    number: int

    @property
    def text(self) -> str:
        return "-".join(map(str, self))

    @classmethod
    def from_text(cls, text: str) -> Name | None:
        parts = text.split("-")
        is_name = len(parts) == len(cls._fields) and all(map(str.isdecimal, parts))
        return cls(*map(int, parts)) if is_name else None


@dataclass(frozen=True, slots=True)
class Ticket:
    """Permits staging the items of a `range` on `nodes`. The items get `stamp`."""

    name: Name
    range: HashRange
    nodes: tuple[str, ...]
    stamp: int

    def to_json(self) -> bytes:
        bounds = bound_text(self.range.low), bound_text(self.range.high)
        return orjson.dumps([list(self.name), *bounds, self.nodes, self.stamp])

    @classmethod
    def from_json(cls, encoded: bytes) -> Ticket:
        name, low, high, nodes, stamp = orjson.loads(encoded)
        held = range_between(bound_from_text(low), bound_from_text(high))
        return cls(Name(*name), held, tuple(nodes), stamp)


@dataclass(frozen=True, slots=True)
class Ingest:
    """The log entry that names a staged file.

    No later entry of its term names a number below `open_from`, so those files may be deleted.
    """

    term: int
    number: int
    open_from: int
    range_epoch: int

    def to_json(self) -> bytes:
        return orjson.dumps({"version": VERSION} | asdict(self))

    @classmethod
    def from_json(cls, body: bytes) -> Ingest:
        """Decode the body of a log entry. Raises EntryRefused."""
        try:
            members = orjson.loads(body)
            if (version := members.pop("version")) != VERSION:
                raise ValueError(f"it has version {version}, this code reads {VERSION}")
            found = cls(**members)
            return cls(*map(int, astuple(found)))
        except (ValueError, TypeError, KeyError, AttributeError) as error:
            raise EntryRefused(f"an entry that names a table file: {error}") from None

    def takes_effect(self, state: PartitionState) -> bool:
        """Return whether to ingest: not once clients may write, nor if the range has changed."""
        is_same_range = state.descriptor.range_epoch == self.range_epoch
        return is_same_range and state.frozen_for is None and takes_files(state)


def takes_files(state: PartitionState) -> bool:
    """Return whether a partition may ingest files, which write no index entry or change record."""
    is_copied = state.table.replication is not None  # Indexes come later (`partitions/changes.py`).
    return state.is_being_filled and (state.is_of_index or state.table.is_plain or is_copied)


def may_be_named(name: Name, state: PartitionState, last: Ingest | None) -> bool:
    """Return whether an entry that takes effect may still name this file, so it must be kept.

    `state` is the replica's at its applied index. `last` is any INGEST entry up to there.
    """
    if not state.is_being_filled:
        return False
    if last is None or last.term != name.term:
        return last is None or last.term < name.term
    return name.number >= last.open_from and name.number != last.number


class _Open(NamedTuple):
    until: float
    range_epoch: int
    replica_ids: frozenset[int]
    origin: Origin | None


class Tickets:
    """The open tickets of one leader in one term."""

    def __init__(self, partition_id: int, term: int) -> None:
        self._partition_id = partition_id
        self.term = term
        self._given = 0
        self._open: dict[int, _Open] = {}

    def give(
        self, descriptor: PartitionDescriptor, stamp: int, now: float, origin: Origin | None = None
    ) -> Ticket:
        """Open a ticket. In a global index, `origin` says whose entries the file will have."""
        if origin is not None:
            self._make_void(origin.overlaps)
        self._given += 1
        valid_for = now + TICKET_SECONDS, descriptor.range_epoch, _replica_ids(descriptor)
        self._open[self._given] = _Open(*valid_for, origin)
        nodes = tuple(each.node_id for each in descriptor.replicas)
        name = Name(self._partition_id, self.term, self._given)
        return Ticket(name, descriptor.range, nodes, stamp)

    def are_open(self, now: float) -> bool:
        self._open = {number: each for number, each in self._open.items() if now < each.until}
        return bool(self._open)

    def note_entry(self, item_hash: int, stamp: int) -> None:
        """Void the tickets that an arriving index entry outdates, even if it is not stored."""
        self._make_void(lambda origin: origin.outdated_by(item_hash, stamp))

    def make_all_void(self) -> None:
        self._open.clear()

    def _make_void(self, is_void: Callable[[Origin], bool]) -> None:
        for number in [n for n, each in self._open.items() if each.origin and is_void(each.origin)]:
            del self._open[number]

    def take_back(self, name: Name, descriptor: PartitionDescriptor, now: float) -> Ingest | None:
        """Close a ticket and return the entry to propose, or None if it will never be valid."""
        if not self.are_open(now):
            return None
        if name[:2] != (self._partition_id, self.term) or name.number not in self._open:
            return None
        given = self._open.pop(name.number)
        if given.range_epoch != descriptor.range_epoch:
            return None
        # A replica that was added since the ticket was given has not staged the file.
        if not _replica_ids(descriptor) <= given.replica_ids:
            return None
        open_from = min(self._open, default=self._given + 1)
        return Ingest(self.term, name.number, open_from, given.range_epoch)


def _replica_ids(descriptor: PartitionDescriptor) -> frozenset[int]:
    return frozenset(each.replica_id for each in descriptor.replicas)
