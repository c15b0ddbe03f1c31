"""What a deleted table needs of its partitions, before it gives up its name and its items.

A replica applies only what is committed. So the report of any one, of any age, proves what its
partition has committed for the hashes that it had then. Silence proves nothing.

    it has DELETING, or is sealed on a majority    it takes no more writes
    it has the record's revision in DELETED        its *word*: no lock or decision is open

A leader takes the description in DELETED only when that word is true (`open_transactions.py`).

Asking the leaders would not do, because a new leader or a late request could make an answer untrue.
A table that has never served gives up its name without a wait.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Set
from typing import NamedTuple

from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor, gaps_between
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table


class Held(NamedTuple):
    """A replica of the table's own partitions: its node, its hashes and its description."""

    node_id: str
    range: HashRange
    table: Table


def writable_ranges(
    deleted: Table,
    held: Collection[Held],
    partitions: Iterable[PartitionDescriptor],
    sealed: Set[str],
) -> list[HashRange]:
    """Return the hashes that may still take a client's write. `sealed` are the ids of nodes."""
    if _has_never_served(deleted):
        return []
    closed = [each.range for each in held if knows_deletion(each.table, deleted)]
    shut = [each for each in held if each.node_id in sealed]
    closed += [each.range for each in partitions if _has_majority(each, shut)]
    return list(gaps_between(sorted(closed)))


def ranges_without_word(deleted: Table, held: Iterable[Held]) -> list[HashRange]:
    """Return the hashes that may still have a lock or a decision."""
    if _has_never_served(deleted):
        return []
    given = (each.range for each in held if _has_word(each.table, deleted))
    return list(gaps_between(sorted(given)))


def knows_deletion(description: Table, deleted: Table) -> bool:
    """Return whether a replica has this deletion, and not one from before an undeletion."""
    is_deleted = description.status in ("DELETING", DELETED)
    return is_deleted and description.undeletions == deleted.undeletions


def _has_word(description: Table, deleted: Table) -> bool:
    """A word counts for its own revision, so none outlasts an undeletion or a migration."""
    return description.status == DELETED and description.revision >= deleted.revision


def _has_majority(partition: PartitionDescriptor, held: Iterable[Held]) -> bool:
    """A voter without a replica does not count: the group may have gone on with other members."""
    voters = partition.voters
    node_ids = {each.node_id for each in held if each.range.overlaps(partition.range)}
    return 2 * sum(each.node_id in node_ids for each in voters) > len(voters)


def _has_never_served(deleted: Table) -> bool:
    return deleted.deletion is not None and deleted.deletion.is_unfinished
