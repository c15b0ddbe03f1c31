"""A partition's replicated state other than its items: its descriptor, its table, its feed.

This module has the state, the stored keys that it owns, and its stored form. `changes.py` applies
entries to it, and `storage/log_store.py` stores it in the same batch as the applied index.
Invariant: only the log and the Raft configuration decide a range, a member, a table description, a
shard or a cursor.

A partition of a global index is a partition like any other: its descriptor has the index's
identifier, and `table` is the table that the index belongs to.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import astuple, dataclass, replace
from typing import Any, Final

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.archive_spans import Span, Spans
from stator_core.engine.partitions.descriptor import Generation, PartitionDescriptor
from stator_core.model.feeds import expiry, stream_shards
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.formats import change_format, transaction_format
from stator_core.model.formats.entry_format import StoredFamily
from stator_core.model.keys.bounds import bound_key
from stator_core.model.tables import table
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Index, Table

STATE_VERSION: Final = 2
# Version 2 is written only for a partition that is frozen or has absorbed another.
PLAIN_VERSION: Final = 1
# The name of the consumer that fills the index by expiry. Afterwards writes maintain that index in
# their own batch. So this consumer reads no feed, and trimming does not wait for it.
EXPIRIES: Final = "expiries"
LOCAL_INDEXES: Final = "local indexes"  # the consumer that fills them after `Fill.defers_indexes`
_INDEX: Final = "index "  # how the names of global indexes begin

# A range of stored keys that belongs to a partition.
OwnedRange = tuple[StoredFamily, bytes, bytes]


@dataclass(frozen=True, slots=True)
class FeedCursor:
    """How far a feed consumer is: an index, a timeline, a Region, a trigger or EXPIRIES.

    It has received all changes with timestamps up to `delivered`. `filled` is the stored key, in
    hexadecimal, up to which it has the items that existed before it. None means all of them.
    """

    name: str
    delivered: int
    filled: str | None = None


@dataclass(frozen=True, slots=True)
class PartitionState:
    """A partition at one index of its log.

    - `cursors` are those of its feed consumers. They are stored under the name "followers".
    - `trimmed`: the feed's records below this timestamp are gone.
    - `description_epoch` counts the table descriptions that it has applied.
    - `frozen_for` is the left neighbour that is to take it over (`merge.py`).
    - `absorbed` are the ids of partitions merged into it, or into one that it was split from.
    - `spans` are what it owes the archive since its range changed (`archive_spans.py`).
    """

    descriptor: PartitionDescriptor
    table: Table
    shards: Shards = ()
    cursors: tuple[FeedCursor, ...] = ()
    trimmed: int = 0
    description_epoch: int = 0
    frozen_for: Generation | None = None
    absorbed: frozenset[int] = frozenset()
    spans: Spans = ()

    @property
    def archived(self) -> int | None:
        """The timestamp up to which the archive has its changes, or None if it is not archived."""
        timeline = self.table.archive_timeline
        cursor = None if timeline is None else self.cursor(archive_consumer(timeline))
        return None if cursor is None else cursor.delivered

    @property
    def owed_spans(self) -> Spans:
        """The spans that its next segment must cover."""
        if self.archived is None:
            return ()
        return self.spans or (Span(self.descriptor.range.start, self.descriptor.range.end),)

    @property
    def is_of_index(self) -> bool:
        """Whether this holds entries of a global index, and not items."""
        return self.descriptor.table_identifier != self.table.identifier

    @property
    def index(self) -> Index | None:
        """The global index whose entries it holds, or None if its table has no such index."""
        own = self.descriptor.table_identifier
        return next((each for each in self.table.global_indexes if each.identifier == own), None)

    @property
    def may_be_cut_at_keys(self) -> bool:
        """Whether it may split within one hash: it is of a global index, and has no vectors."""
        index = self.index
        return index is not None and index.vector is None

    @property
    def is_being_filled(self) -> bool:
        """Whether its table, or its global index, gets its first items and no client reads it."""
        index = self.index
        return self.table.is_being_filled if index is None else self.table.is_filling(index)

    def check_table(self, table_id: str) -> None:
        """Raise ValueError unless this is a partition of that table, or of an index of it."""
        if table_id != self.table.first_table_id:
            raise ValueError(f"{self._name} is of the table with the id {self.table.table_id}")

    def check_description(self, description: Table) -> None:
        """Raise ValueError for one of another table, or of an earlier revision.

        No revision opens a closed stream, purges an undeleted table or revives a purged one.
        """
        self.check_table(description.first_table_id)
        if description.revision < self.table.revision:
            raise ValueError(f"{self._name} has revision {self.table.revision} already")
        if description.undeletions < self.table.undeletions:
            raise ValueError(f"{self._name} has been undeleted since")
        if self.is_of_deleted and self.table.deletion is not None:
            if self.is_purged and (description.status != DELETED or description.is_kept):
                raise ValueError(f"{self._name} has been purged")
            if description.status != DELETED and description.undeletions == self.table.undeletions:
                raise ValueError(f"{self._name} has been deleted since")

    def check_beside(self, other: PartitionState) -> None:
        """Raise ValueError if `other` uses this one's id or identifier for a different table.

        Stored keys begin with the identifier, so the two would show and delete each other's items.
        """
        mine, its = self.descriptor, other.descriptor
        is_same = self.table.first_table_id == other.table.first_table_id and (
            mine.table_name == its.table_name or self.table.table_id != other.table.table_id
        )
        if mine.table_identifier == its.table_identifier:
            if not is_same:
                raise ValueError(f"identifier {mine.table_identifier} belongs to {self._name}")
        elif mine.partition_id == its.partition_id:
            raise ValueError(f"its id belongs to {self._name}")

    @property
    def _name(self) -> str:
        return f"partition {self.descriptor.partition_id} of {self.descriptor.table_name}"

    def cursor(self, name: str) -> FeedCursor | None:
        """Return the cursor of the feed consumer with this name, or None."""
        return next((each for each in self.cursors if each.name == name), None)

    def owned_ranges(self) -> list[OwnedRange]:
        """Return every range of stored keys that belongs to this partition alone."""
        return self._ranges(0)

    @property
    def is_of_deleted(self) -> bool:
        """Whether its table is deleted, so that clients reach only its stream."""
        return self.table.status == DELETED

    @property
    def is_purged(self) -> bool:
        """Whether its table is deleted and not kept, so that it holds only its feed."""
        return self.is_of_deleted and not self.table.is_kept

    def content_ranges(self) -> list[OwnedRange]:
        """Return the owned ranges without what is trimmed or deleted, which a crash may leave."""
        ranges = self._ranges(self.trimmed)
        return [each for each in ranges if each[0] == "changes"] if self.is_purged else ranges

    def forgotten_ranges(self) -> list[OwnedRange]:
        """Return the owned ranges that the log has trimmed or deleted, and that may be removed."""
        gone = change_format.feed_bounds(self.descriptor.partition_id, until=self.trimmed)
        forgotten: list[OwnedRange] = [("changes", *gone)]
        if self.is_purged:
            forgotten += [each for each in self._ranges(0) if each[0] != "changes"]
        return forgotten

    def forgotten_since(self, before: PartitionState) -> list[OwnedRange]:
        """Return what `forgotten_ranges` has gained since an earlier state.

        A trim's range begins where the last one ended. If each began at the feed's start, RocksDB
        would cut n of them into n²/2 fragments.
        """
        known = before.forgotten_ranges()
        last_trim = change_format.change_key(self.descriptor.partition_id, before.trimmed)
        return [
            (family, last_trim if family == "changes" else start, end)
            for family, start, end in self.forgotten_ranges()
            if (family, start, end) not in known
        ]

    def item_bounds(self) -> tuple[bytes, bytes]:
        """Return [start, end) of its items' stored keys."""
        held, identifier = self.descriptor.range, self.descriptor.table_identifier
        return bound_key(identifier, held.low), bound_key(identifier, held.high)

    def _ranges(self, feed_from: int) -> list[OwnedRange]:
        start, end = self.item_bounds()
        partition_id = self.descriptor.partition_id
        return [
            ("items", start, end),
            ("indexes", start, end),
            ("changes", *change_format.feed_bounds(partition_id, feed_from - 1)),
            ("expiries", *expiry.partition_bounds(partition_id)),
            *[("transactions", kind + start, kind + end) for kind in transaction_format.KINDS],
        ]


def index_consumer(identifier: int) -> str:
    """Return the name of a global index's feed consumer."""
    return f"{_INDEX}{identifier}"


def archive_consumer(timeline: str) -> str:
    """Return the name of the feed consumer for a timeline of the archive."""
    return f"archive {timeline}"


def trigger_cursors(
    description: Table, known: tuple[FeedCursor, ...], stamp: int, start: str
) -> tuple[FeedCursor, ...]:
    """Return a cursor for each group of a trigger. New groups begin at the slowest old one."""
    cursors = []
    for trigger in description.triggers:
        before = {it.name: it for it in known if it.name.startswith(trigger.consumer_prefix)}
        delivered, filled = min(stamp, trigger.start), start if trigger.has_items else None
        if before:
            delivered = min(each.delivered for each in before.values())
            filled = min((it.filled for it in before.values() if it.filled), default=None)
        names = map(trigger.consumer_name, range(trigger.groups))
        cursors += [before.get(name) or FeedCursor(name, delivered, filled) for name in names]
    return tuple(cursors)


def region_cursors(
    description: Table, known: tuple[FeedCursor, ...], stamp: int, start: str
) -> tuple[FeedCursor, ...]:
    """Return a cursor for each peer Region. A new round begins with a backfill from `start`."""
    if description.replication is None or description.strong or description.status == DELETED:
        return ()
    cursors = []
    for peer in description.replication.peers:
        last = next((each for each in known if each.name.startswith(peer.feed_name)), None)
        if last is None or last.name != peer.consumer_name:
            last = FeedCursor(peer.consumer_name, stamp if last is None else last.delivered, start)
        cursors.append(last)
    return tuple(cursors)


def place_key(identifier: int, place: int) -> bytes:
    """Return the least stored key of a table at or after the hash `place`."""
    return bound_key(identifier, (place, b""))


def to_json(state: PartitionState) -> bytes:
    members: dict[str, Any] = {
        "version": PLAIN_VERSION,
        "descriptor": partition_descriptor.to_json(state.descriptor),
        "table": table.to_json(state.table),
        "shards": stream_shards.to_json(state.shards),
        "followers": cursors_to_json(state.cursors),
        "trimmed": state.trimmed,
        "description_epoch": state.description_epoch,
    }
    if state.spans:
        members["spans"] = [[f"{number:x}" for number in each] for each in state.spans]
    if state.frozen_for is not None or state.absorbed:
        members["version"] = STATE_VERSION
        members["frozen_for"] = state.frozen_for and astuple(state.frozen_for)
        members["absorbed"] = sorted(state.absorbed)
    return orjson.dumps(members)


def from_json(stored: bytes) -> PartitionState:
    """Decode a stored state. Raises ValueError if it is invalid or of a newer version."""
    members: Any = orjson.loads(stored)
    versions = (PLAIN_VERSION, STATE_VERSION)
    if not isinstance(members, dict) or members.get("version") not in versions:
        raise ValueError(f"no partition state of version {versions}: {stored[:100]!r}")
    try:
        plain = PartitionState(
            partition_descriptor.from_json(members.get("descriptor")),
            table_of(members.get("table")),
            stream_shards.from_json(members["shards"]),
            tuple(map(cursor_of, members["followers"])),
            int(members["trimmed"]),
            int(members["description_epoch"]),
            spans=tuple(Span(*[int(n, 16) for n in each]) for each in members.get("spans", ())),
        )
        if members["version"] == PLAIN_VERSION:
            return plain
        frozen_for = members["frozen_for"]
        return replace(
            plain,
            frozen_for=None if frozen_for is None else generation_of(frozen_for),
            absorbed=frozenset(map(int, members["absorbed"])),
        )
    except (KeyError, TypeError) as error:
        raise ValueError(f"no partition state: {error!r}") from None


def generation_of(members: Any) -> Generation:
    """Read a generation from JSON. Raises ValueError or TypeError."""
    partition_id, range_epoch = members
    return Generation(int(partition_id), int(range_epoch))


def cursors_to_json(cursors: Iterable[FeedCursor]) -> list[dict[str, Any]]:
    return [{"name": it.name, "delivered": it.delivered, "filled": it.filled} for it in cursors]


def cursor_of(members: Any) -> FeedCursor:
    """Read a cursor from JSON. Raises TypeError."""
    cursor = FeedCursor(**members)
    filled = cursor.filled
    if type(cursor.delivered) is not int or not (filled is None or isinstance(filled, str)):
        raise TypeError(f"no cursor: {members!r}")
    return cursor


def table_of(members: Any) -> Table:
    """Read a table's description from JSON. Raises ValueError."""
    try:
        return table.from_json(members)
    except (KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"no table description: {error!r}") from None
