"""The partition descriptor: its range of hashes, its members, and how both change.

Every change is an entry of the partition's own Raft log, which `changes.py` applies. Nothing else
decides a range or a membership. `map.py` combines descriptors into the map that routers use.

Invariant: for one hash, `range_epoch` only ever grows. A split gives both halves an epoch above the
parent's, a merge one above both. So of two descriptors that hold the same hash the one with the
greater epoch is the newer, whatever their partitions are called.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any, Final

from stator_core.model.keys.bounds import (
    FIRST_BOUND,
    LAST_BOUND,
    Bound,
    bound_from_text,
    bound_text,
)
from stator_core.model.keys.key_format import HASH_SPACE

DESCRIPTOR_VERSION: Final = 2
# Version 2 is written only for a range that is cut at a key.
PLAIN_VERSION: Final = 1


class ChangeRefused(ValueError):
    """The change does not fit the partition's current state, which stays as it was."""


class DescriptorRefused(ValueError):
    """Stored or received bytes are not a valid partition descriptor."""


class Role(Enum):
    VOTER = "VOTER"
    LEARNER = "LEARNER"  # gets the log, has no vote


@dataclass(frozen=True, slots=True, order=True)
class HashRange:
    """The hashes from `start` up to, not including, `end`. The whole space ends at 2**64.

    A global index's range may also begin or end among the keys of one hash. `start_rest` and
    `end_rest` are then the bytes that follow the hash in that stored key. They hold users' data, so
    they are never shown. Code that may meet such a range must compare `low` and `high`.
    """

    start: int
    start_rest: bytes = field(default=b"", kw_only=True, repr=False)
    end: int
    end_rest: bytes = field(default=b"", kw_only=True, repr=False)

    def __post_init__(self) -> None:
        if not FIRST_BOUND <= self.low < self.high <= LAST_BOUND:
            raise DescriptorRefused(f"no range of hashes: [{self.start}, {self.end})")

    @property
    def low(self) -> Bound:
        return self.start, self.start_rest

    @property
    def high(self) -> Bound:
        return self.end, self.end_rest

    @property
    def is_cut_at_keys(self) -> bool:
        return bool(self.start_rest or self.end_rest)

    @property
    def last_hash(self) -> int:
        """The highest hash of which it has any key."""
        return self.end if self.end_rest else self.end - 1

    def __contains__(self, place: int) -> bool:
        """Return whether it has all keys of this hash."""
        return self.start < place < self.end or (
            self.start == place and place < self.end and not self.start_rest
        )

    def overlaps(self, other: HashRange) -> bool:
        return self.low < other.high and other.low < self.high

    def is_cut_by(self, bound: Bound) -> bool:
        return self.low < bound < self.high


WHOLE_SPACE: Final = HashRange(0, HASH_SPACE)


def range_between(low: Bound, high: Bound) -> HashRange:
    return HashRange(low[0], high[0], start_rest=low[1], end_rest=high[1])


def gaps_between(ranges: Iterable[HashRange]) -> Iterator[HashRange]:
    """Yield the keys that none of these ranges has. They must be sorted by their starts."""
    reached = FIRST_BOUND
    for each in ranges:
        if reached < each.low:
            yield range_between(reached, each.low)
        reached = max(reached, each.high)
    if reached < LAST_BOUND:
        yield range_between(reached, LAST_BOUND)


@dataclass(frozen=True, slots=True)
class Replica:
    """One member. `replica_id` is unique in the partition and never used again."""

    replica_id: int
    node_id: str
    role: Role = Role.VOTER


@dataclass(frozen=True, slots=True)
class Joint:
    """A membership change under way: every decision needs a majority of both sets of voters.

    Raft's joint consensus (Raft thesis, section 4.3). The sets hold replica ids. The leader leaves
    the joint configuration by itself as soon as it is committed.
    """

    incoming: frozenset[int]
    outgoing: frozenset[int]


@dataclass(frozen=True, slots=True, order=True)
class Epochs:
    """How often a partition's range and its members have changed: the version of a descriptor."""

    range_epoch: int
    members_epoch: int


@dataclass(frozen=True, slots=True, order=True)
class Generation:
    """A partition during one epoch of its range."""

    partition_id: int
    range_epoch: int


@dataclass(frozen=True, slots=True)
class PartitionDescriptor:
    """One partition at one moment of its log.

    `replicas` lists every member in order of replica id; in a joint configuration those of role
    VOTER are the members of either set. `parent_id` is the partition that this one was split from.
    `parents` are the generations whose hashes this generation took over: none for a partition made
    with its table, one after a split, two after a merge.
    """

    partition_id: int
    table_name: str
    table_identifier: int
    range: HashRange
    replicas: tuple[Replica, ...]
    next_replica_id: int
    range_epoch: int = 1
    members_epoch: int = 1
    joint: Joint | None = None
    parent_id: int | None = None
    parents: tuple[Generation, ...] = ()

    def __post_init__(self) -> None:
        ids = [replica.replica_id for replica in self.replicas]
        if ids != sorted(set(ids)) or (ids and ids[-1] >= self.next_replica_id):
            raise DescriptorRefused(f"replica ids out of order: {ids}, next {self.next_replica_id}")
        if len({replica.node_id for replica in self.replicas}) != len(ids):
            raise DescriptorRefused(f"partition {self.partition_id} has two replicas on one node")
        voters = {r.replica_id for r in self.replicas if r.role is Role.VOTER}
        if not voters:
            raise DescriptorRefused(f"partition {self.partition_id} has no voter")
        if self.joint is not None and self.joint.incoming | self.joint.outgoing != voters:
            raise DescriptorRefused(f"partition {self.partition_id}: joint voters are not its own")
        if min(self.range_epoch, self.members_epoch) < 1:
            raise DescriptorRefused("epochs begin at 1")

    @property
    def epochs(self) -> Epochs:
        return Epochs(self.range_epoch, self.members_epoch)

    @property
    def generation(self) -> Generation:
        return Generation(self.partition_id, self.range_epoch)

    @property
    def voters(self) -> tuple[Replica, ...]:
        return tuple(replica for replica in self.replicas if replica.role is Role.VOTER)

    @property
    def learners(self) -> tuple[Replica, ...]:
        return tuple(replica for replica in self.replicas if replica.role is Role.LEARNER)

    @property
    def node_ids(self) -> frozenset[str]:
        return frozenset(replica.node_id for replica in self.replicas)

    def replica(self, replica_id: int) -> Replica | None:
        for replica in self.replicas:
            if replica.replica_id == replica_id:
                return replica
        return None

    def replica_on(self, node_id: str) -> Replica | None:
        return next((r for r in self.replicas if r.node_id == node_id), None)

    def is_newer_than(self, other: PartitionDescriptor) -> bool:
        """Return whether this descriptor is later than `other`, with which it must share a hash.

        Equal epochs for one hash come from one log. The partition id only breaks ties, so that all
        processes would agree even if a bug violated that.
        """
        return self.seniority > other.seniority

    @property
    def seniority(self) -> tuple[int, int, int]:
        return (self.range_epoch, self.members_epoch, self.partition_id)


def new_partition(
    partition_id: int,
    table_name: str,
    table_identifier: int,
    range_: HashRange,
    node_ids: tuple[str, ...],
) -> PartitionDescriptor:
    """Return a partition's first descriptor, with a voter on each of these nodes."""
    replicas = tuple(Replica(number, node_id) for number, node_id in enumerate(node_ids, 1))
    return PartitionDescriptor(
        partition_id, table_name, table_identifier, range_, replicas, len(replicas) + 1
    )


# ---------------------------------------------------------------------------------------- the range


def split(
    parent: PartitionDescriptor, at_hash: int, child_id: int, at_rest: bytes = b""
) -> tuple[PartitionDescriptor, PartitionDescriptor]:
    """Return the parent with the left half, and a child for [at_hash, end) with the same members.

    With `at_rest` the cut lies among the keys of that hash. Raises ChangeRefused if a half would be
    empty, or during a joint configuration.
    """
    if not parent.range.is_cut_by(cut := (at_hash, at_rest)):
        raise ChangeRefused(f"{at_hash} does not cut {parent.range}")
    if child_id == parent.partition_id:
        raise ChangeRefused("a child needs an id of its own")
    if parent.joint is not None:
        raise ChangeRefused(f"partition {parent.partition_id} is changing its members")
    left = replace(
        parent,
        range=range_between(parent.range.low, cut),
        range_epoch=parent.range_epoch + 1,
        parents=(parent.generation,),
    )
    right = replace(
        left,
        partition_id=child_id,
        range=range_between(cut, parent.range.high),
        parent_id=parent.partition_id,
    )
    return left, right


def merge(left: PartitionDescriptor, right: PartitionDescriptor) -> PartitionDescriptor:
    """Return the left partition with the hashes of both.

    No data moves, so both must have only voters, on the same nodes. Raises ChangeRefused otherwise,
    or if the ranges are not neighbours.
    """
    if left.table_identifier != right.table_identifier:
        raise ChangeRefused("two tables do not merge")
    if left.range.high != right.range.low:
        raise ChangeRefused(f"{left.range} and {right.range} are no neighbours in this order")
    if any(side.joint is not None or side.learners for side in (left, right)):
        raise ChangeRefused("a partition that is changing its members does not merge")
    if left.node_ids != right.node_ids:
        raise ChangeRefused(
            f"partition {right.partition_id} lies on other nodes than its neighbour"
        )
    return replace(
        left,
        range=range_between(left.range.low, right.range.high),
        range_epoch=max(left.range_epoch, right.range_epoch) + 1,
        parents=(left.generation, right.generation),
    )


# -------------------------------------------------------------------------------------- the members


def with_learner(partition: PartitionDescriptor, node_id: str) -> PartitionDescriptor:
    """Add a learner on a node that has no replica of this partition yet."""
    if partition.joint is not None:
        raise ChangeRefused(f"partition {partition.partition_id} is changing its members")
    if partition.replica_on(node_id) is not None:
        raise ChangeRefused(f"{node_id} holds a replica of partition {partition.partition_id}")
    learner = Replica(partition.next_replica_id, node_id, Role.LEARNER)
    return replace(
        partition,
        replicas=(*partition.replicas, learner),
        next_replica_id=partition.next_replica_id + 1,
        members_epoch=partition.members_epoch + 1,
    )


# ------------------------------------------------------------------------------------ the wire form


def to_json(partition: PartitionDescriptor) -> dict[str, Any]:
    joint = partition.joint
    return {
        "version": DESCRIPTOR_VERSION if partition.range.is_cut_at_keys else PLAIN_VERSION,
        "partition_id": partition.partition_id,
        "table_name": partition.table_name,
        "table_identifier": partition.table_identifier,
        "range": [bound_text(partition.range.low), bound_text(partition.range.high)],
        "range_epoch": partition.range_epoch,
        "members_epoch": partition.members_epoch,
        "replicas": [[r.replica_id, r.node_id, r.role.value] for r in partition.replicas],
        "next_replica_id": partition.next_replica_id,
        "joint": None if joint is None else [sorted(joint.incoming), sorted(joint.outgoing)],
        "parent_id": partition.parent_id,
        "parents": [[parent.partition_id, parent.range_epoch] for parent in partition.parents],
    }


def from_json(stored: Any) -> PartitionDescriptor:
    """Read what `to_json` wrote. Raises DescriptorRefused."""
    if not isinstance(stored, dict):
        raise DescriptorRefused("a partition descriptor is a JSON object")
    version = stored.get("version")
    if type(version) is not int or version < 1:
        raise DescriptorRefused(f"a partition descriptor without a version: {version!r}")
    if version > DESCRIPTOR_VERSION:
        raise DescriptorRefused(
            f"a partition descriptor of version {version}, "
            f"this code reads up to {DESCRIPTOR_VERSION}"
        )
    try:
        start, end = stored["range"]
        joint = stored["joint"]
        return PartitionDescriptor(
            partition_id=_integer(stored["partition_id"]),
            table_name=_text(stored["table_name"]),
            table_identifier=_integer(stored["table_identifier"]),
            range=range_between(bound_from_text(_text(start)), bound_from_text(_text(end))),
            replicas=tuple(
                Replica(_integer(replica_id), _text(node_id), Role(role))
                for replica_id, node_id, role in stored["replicas"]
            ),
            next_replica_id=_integer(stored["next_replica_id"]),
            range_epoch=_integer(stored["range_epoch"]),
            members_epoch=_integer(stored["members_epoch"]),
            joint=None if joint is None else Joint(_integers(joint[0]), _integers(joint[1])),
            parent_id=None if stored["parent_id"] is None else _integer(stored["parent_id"]),
            parents=tuple(
                Generation(_integer(p), _integer(epoch)) for p, epoch in stored["parents"]
            ),
        )
    except DescriptorRefused:
        raise
    except (KeyError, TypeError, ValueError, IndexError) as error:
        raise DescriptorRefused(f"no partition descriptor: {error!r}") from error


def _integer(value: Any) -> int:
    if type(value) is not int or value < 0:
        raise DescriptorRefused(f"expected a whole number, got {value!r}")
    return value


def _integers(values: Any) -> frozenset[int]:
    return frozenset(_integer(value) for value in values)


def _text(value: Any) -> str:
    if not isinstance(value, str):
        raise DescriptorRefused(f"expected a string, got {value!r}")
    return value
