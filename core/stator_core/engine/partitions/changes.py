"""How the entries of a partition's log change its state: ranges, descriptions, members, the feed.

In: an entry that is not of kind WRITES (`entry_format.EntryKind`), or a new Raft configuration.
Out: the next `PartitionState`, and for a split the child's. `replicas/applying.py` calls this on
every replica. The `*_body` functions are for the leader that proposes an entry.

Invariant: whether an entry fits is decided from the state and the entry alone, so all replicas
agree. An entry that does not fit changes nothing.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass, replace
from typing import Any, Final

import orjson

from stator_core.engine.partitions import archive_spans
from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import merge as partition_merge
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import (
    ChangeRefused,
    Joint,
    PartitionDescriptor,
    Role,
)
from stator_core.engine.partitions.state import (
    EXPIRIES,
    LOCAL_INDEXES,
    FeedCursor,
    PartitionState,
    archive_consumer,
    cursor_of,
    generation_of,
    index_consumer,
    place_key,
    region_cursors,
    table_of,
    trigger_cursors,
)
from stator_core.model.feeds import stream_shards
from stator_core.model.formats.entry_format import EntryKind, EntryRefused
from stator_core.model.keys.bounds import Bound, bound_from_text, bound_text
from stator_core.model.tables import table
from stator_core.model.tables.table import Table
from stator_core.raft.messages import Configuration

MERGING: Final = frozenset(
    (EntryKind.FREEZE, EntryKind.MERGE, EntryKind.THAW, EntryKind.REFUSE_MERGE)
)
# A frozen partition still applies these, so that its merge and its feed consumers can finish.
WHILE_FROZEN: Final = MERGING | {EntryKind.FOLLOW, EntryKind.TRIM}
# The kinds that `apply_change` handles.
KINDS: Final = WHILE_FROZEN.union(
    (EntryKind.SPLIT, EntryKind.DESCRIBE, EntryKind.ROLL, EntryKind.CONFIGURE)
)
# A write that was evaluated before one of these was applied must not follow it in the log: its key
# may belong to another partition by then.
WRITE_BARRIERS: Final = frozenset((EntryKind.SPLIT, EntryKind.FREEZE))


def split_body(at_hash: int, child_id: int, at_rest: bytes = b"") -> bytes:
    """Return the body of a SPLIT entry."""
    member = "at_key" if at_rest else "at_hash"
    return orjson.dumps({member: bound_text((at_hash, at_rest)), "child_id": child_id})


def cut_of(members: dict[str, Any]) -> Bound:
    """Return where a SPLIT cuts. Raises KeyError, TypeError or ValueError."""
    if "at_key" in members:
        return bound_from_text(members["at_key"])
    return int(members["at_hash"], 16), b""


def describe_body(description: Table, epoch: int) -> bytes:
    """Return the body of a DESCRIBE entry, which gives the partition a new table description.

    `epoch` is that of the description to replace. If another entry has replaced it meanwhile, this
    one may be the older of the two, and is ignored.
    """
    return orjson.dumps({"epoch": epoch, "table": table.to_json(description)})


def learner_body(node_id: str) -> bytes:
    """Return the body of a CONFIGURE entry, which adds a replica on a node to the descriptor.

    Raft does not know the replica yet. The leader proposes that change once this entry is applied.
    """
    return orjson.dumps({"learner_on": node_id})


def trim_body(until: int) -> bytes:
    """Return the body of a TRIM entry, which deletes the feed's records with lower timestamps."""
    return orjson.dumps({"until": until})


def follow_body(cursor: FeedCursor) -> bytes:
    """Return the body of a FOLLOW entry, which stores a feed consumer's cursor."""
    return orjson.dumps(asdict(cursor))


@dataclass(frozen=True, slots=True)
class Changed:
    """The state after an entry.

    `child` is the partition that a split made, `absorbed` the one that a merge has ended.
    """

    state: PartitionState
    child: PartitionState | None = None
    absorbed: PartitionState | None = None


def apply_change(state: PartitionState, kind: EntryKind, stamp: int, body: bytes) -> Changed:
    """Return the state after an entry that is not WRITES. One that does not fit changes nothing.

    `stamp` is the entry's, and above those of all earlier changes in the log. An entry that this
    version cannot read raises EntryRefused. It must not be skipped, since newer replicas may apply
    it.
    """
    try:
        members = orjson.loads(body)
        if state.frozen_for is not None and kind not in WHILE_FROZEN:
            return Changed(state)
        match kind:
            case EntryKind.SPLIT:
                return _split(state, cut_of(members), int(members["child_id"]), stamp)
            case EntryKind.DESCRIBE:
                description = table_of(members["table"])
                if int(members["epoch"]) != state.description_epoch:
                    return Changed(state)
                return Changed(_described(state, description, stamp))
            case EntryKind.TRIM:
                return Changed(_trimmed(state, int(members["until"])))
            case EntryKind.ROLL if members == {}:
                shards = stream_shards.rolled(state.shards, state.descriptor.partition_id, stamp)
                return Changed(replace(state, shards=shards))
            case EntryKind.FOLLOW:
                return Changed(_followed(state, cursor_of(members)))
            case EntryKind.CONFIGURE:
                node_id = str(members["learner_on"])
                descriptor = partition_descriptor.with_learner(state.descriptor, node_id)
                return Changed(replace(state, descriptor=descriptor))
            case EntryKind.FREEZE:
                left, range_epoch = generation_of(members["left"]), int(members["range_epoch"])
                return Changed(partition_merge.frozen(state, left, range_epoch))
            case EntryKind.MERGE:
                right = partition_state.from_json(members["right"].encode())
                return Changed(partition_merge.merged(state, right, stamp), absorbed=right)
            case EntryKind.THAW:
                return Changed(partition_merge.thawed(state, generation_of(members["left"])))
            case EntryKind.REFUSE_MERGE:
                return Changed(partition_merge.refused(state, int(members["range_epoch"])))
    except ChangeRefused:
        return Changed(state)
    except (KeyError, TypeError, ValueError) as error:
        raise EntryRefused(f"no {kind.name} of a partition: {error!r}") from None
    raise EntryRefused(f"an entry of kind {kind.name} is no change of a partition")


def _split(state: PartitionState, cut: Bound, child_id: int, stamp: int) -> Changed:
    """Return the parent, which keeps the keys below `cut`, and the child with the rest."""
    at_hash, at_rest = cut
    if at_rest and not state.is_of_index:
        raise ChangeRefused("streams, locks and the archive need a table's collections whole")
    left, right = partition_descriptor.split(state.descriptor, at_hash, child_id, at_rest)
    own_id = state.descriptor.partition_id
    left_shards, right_shards = stream_shards.split(state.shards, own_id, child_id, stamp)
    cursors = [_split_cursor(state, each, at_hash, stamp) for each in state.cursors]
    return Changed(
        replace(
            state,
            descriptor=left,
            shards=left_shards,
            cursors=tuple(of_left for of_left, _ in cursors),
            spans=archive_spans.split(state.owed_spans, at_hash, stamp),
        ),
        PartitionState(
            right,
            state.table,
            right_shards,
            tuple(of_right for _, of_right in cursors),
            stamp,
            state.description_epoch,
            absorbed=state.absorbed,
        ),
    )


def _split_cursor(
    state: PartitionState, cursor: FeedCursor, at_hash: int, stamp: int
) -> tuple[FeedCursor, FeedCursor]:
    """Return a consumer's cursors at the parent, which keeps the older feed, and at the child."""
    middle = place_key(state.descriptor.table_identifier, at_hash).hex()
    right = FeedCursor(cursor.name, stamp, middle)
    if cursor.name == EXPIRIES:
        return cursor, right  # The index is kept by partition, so the right half fills its own.
    if cursor.filled is None:
        return cursor, replace(right, filled=None)
    if cursor.filled < middle:
        return cursor, right
    return replace(cursor, filled=None), replace(right, filled=cursor.filled)


def _trimmed(state: PartitionState, until: int) -> PartitionState:
    if until <= state.trimmed:
        return state
    return replace(state, trimmed=until, shards=stream_shards.trimmed(state.shards, until))


def _followed(state: PartitionState, cursor: FeedCursor) -> PartitionState:
    """Move a consumer's cursor, but never backwards. A consumer that is gone is not added again."""
    known = state.cursor(cursor.name)
    if known is None or known.delivered > cursor.delivered:
        return state
    if known.filled is None or (cursor.filled is not None and cursor.filled < known.filled):
        cursor = replace(cursor, filled=known.filled)
    state = replace(
        state,
        cursors=tuple(cursor if each.name == cursor.name else each for each in state.cursors),
    )
    return replace(state, spans=archive_spans.remaining(state.spans, state.archived or 0))


def _described(state: PartitionState, description: Table, stamp: int) -> PartitionState:
    """Adopt a table description, unless it is of another table with the same name."""
    if description.identifier != state.table.identifier:
        return state
    state = replace(state, description_epoch=state.description_epoch + 1)
    if description.undeletion is not None:  # It may have another name now.
        name = description.name + state.descriptor.table_name.removeprefix(state.table.name)
        state = replace(state, descriptor=replace(state.descriptor, table_name=name))
    if state.is_of_index:
        return replace(state, table=description)
    # The description may enable or disable the stream.
    own_id = state.descriptor.partition_id
    shards = stream_shards.described(state.shards, own_id, description, stamp)
    return replace(
        state,
        table=description,
        shards=shards,
        cursors=_cursors_of(state, description, stamp),
        spans=state.spans if description.archive_timeline == state.table.archive_timeline else (),
    )


def begun(state: PartitionState, stamp: int) -> PartitionState:
    """Return a new partition's first state. Without items, no consumer needs a backfill."""
    if state.is_of_index:
        return state
    described = _described(replace(state, shards=()), state.table, stamp)
    return replace(
        described,
        cursors=tuple(replace(each, filled=None) for each in described.cursors),
    )


def _cursors_of(state: PartitionState, description: Table, stamp: int) -> tuple[FeedCursor, ...]:
    """Return the cursors of a description's feed consumers. Known consumers keep theirs."""
    start = place_key(description.identifier, state.descriptor.range.start).hex()
    names = [
        index_consumer(index.identifier)
        for index in description.global_indexes
        if index.status != "DELETING" and not description.defers_indexes
    ]
    kept = {each.name: each for each in state.cursors}
    if description.deletion is not None and description.deletion.is_unfinished:
        # Deferred indexes take no room or time before an undeletion.
        names = [name for name in names if name in kept]
    if _fills_local_indexes(state, description):
        names.append(LOCAL_INDEXES)
    if description.expires_by is not None:
        names.append(EXPIRIES)
    if description.expires_by != state.table.expires_by:
        kept.pop(EXPIRIES, None)
    if description.fill is not None and description.replication is not None:
        names = []  # A copy writes no change records, so these begin with its items, after it.
    if description.archive_timeline is not None:  # Earlier items are archived by a base.
        names.append(archive_consumer(description.archive_timeline))
        kept.setdefault(names[-1], FeedCursor(names[-1], stamp))
    cursors = tuple(kept.get(name) or FeedCursor(name, stamp, start) for name in names)
    known = description, state.cursors, stamp, start
    return cursors + region_cursors(*known) + trigger_cursors(*known)


def _fills_local_indexes(state: PartitionState, description: Table) -> bool:
    """Return whether the local indexes must be filled.

    They are once a job has deferred them, and when an unfinished table is undeleted.
    """
    if not description.local_indexes or description.fill is None or description.defers_indexes:
        return False
    is_due = state.table.defers_indexes or state.cursor(LOCAL_INDEXES) is not None
    if description.undeletions:
        return is_due or description.undeletions > state.table.undeletions
    return is_due and description.is_being_filled


def empties_expiries(before: PartitionState, after: PartitionState) -> bool:
    """Return whether the index by expiry must be emptied, because its attribute has changed.

    Otherwise it would keep entries for the former attribute, or of writes that were evaluated
    before the change.
    """
    changed = before.table.expires_by != after.table.expires_by
    return changed and not before.is_of_index


def configured(
    state: PartitionState, before: Configuration, after: Configuration
) -> PartitionState:
    """Return the state after a Raft membership change, with roles as in the new configuration.

    A replica that only the descriptor has so far (`learner_body`) is in neither configuration, and
    stays.
    """
    descriptor = state.descriptor
    gone = before.members - after.members
    replicas = tuple(
        replace(member, role=Role.VOTER if after.votes(member.replica_id) else Role.LEARNER)
        for member in descriptor.replicas
        if member.replica_id not in gone
    )
    joint = Joint(after.voters, after.voters_outgoing) if after.joint else None
    if replicas == descriptor.replicas and joint == descriptor.joint:
        return state
    epoch = descriptor.members_epoch + 1
    descriptor = replace(descriptor, replicas=replicas, joint=joint, members_epoch=epoch)
    return replace(state, descriptor=descriptor)


def first_configuration(descriptor: PartitionDescriptor) -> Configuration:
    """Return the Raft configuration with which a new partition, or a split's child, starts."""
    return Configuration(
        voters=frozenset(member.replica_id for member in descriptor.voters),
        learners=frozenset(member.replica_id for member in descriptor.learners),
    )
