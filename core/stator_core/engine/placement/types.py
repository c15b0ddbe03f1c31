"""The planner's types: specification, observation and actions.

The *shell*, here the supervisor, fills in a specification and an observation, calls `planner.py`,
and carries out the actions.

What the shell owes each action:
- It starts an action once and lists it in `Observation.in_flight` until it is done or has failed.
- A partition's leader refuses an action whose `epochs` (for TransferLeader: `term`) are no longer
  its own. So an action that was planned on outdated reports, or comes late, does nothing.
- `next_partition_id` is on record before a new id is used, and an action with a new id below the
  one on record is dropped. A CreatePartition is on record, as the only one for its range, before
  any node hears of it, and is then listed in `recorded`; it is dropped, not recorded, unless most
  of its nodes answer at that moment. One whose descriptor is on record, to the letter, is a
  repetition and goes to its nodes again.
- For a DeleteStray a node throws away only hashes that no other replica of its own holds, and
  nothing if it no longer holds that replica id. The shell drops a RemoveNode for a node that was
  asked to stay after all or that holds something.
- AddLearner is done as soon as the learner is a member; that it catches up is seen in reports.
- PromoteLearner is one joint change: the learner gets its vote, the voter it replaces leaves. The
  leader refuses it, and a RemoveReplica, unless a majority of the voters that it leads to answers
  and has caught up at that moment.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Final, Literal

from stator_core.engine.partitions.descriptor import Epochs, PartitionDescriptor
from stator_core.evidence import Evidence
from stator_core.limits import PARTITION_READ_UNITS_PER_SECOND, PARTITION_WRITE_UNITS_PER_SECOND
from stator_core.model.keys.bounds import Bound

COPIES: Final = 3  # DynamoDB's: one in each of three zones
GIBIBYTE: Final = 1_073_741_824
WATCHED_SPLIT_REST_SECONDS: Final = 20.0  # two windows of traffic


class NodeState(Enum):
    """A node's state, as the observer judges it. A silent node is SUSPECT before it is DEAD."""

    ALIVE = "ALIVE"
    SUSPECT = "SUSPECT"  # not heard for a moment: nothing is planned with it or against it
    DEAD = "DEAD"
    DRAINING = "DRAINING"  # alive, and asked to give up all its replicas
    REMOVED = "REMOVED"  # never comes back under this id


@dataclass(frozen=True, slots=True)
class Node:
    """A storage node. `since` is the time (seconds) at which it got into its state."""

    node_id: str
    zone: str
    state: NodeState
    since: float
    capacity_bytes: int
    free_bytes: int
    # A person asked to replace a DEAD node at once, and to forget it afterwards.
    replace_now: bool = False
    # It answers, but its disk hangs, is full or has damage, or its clock is wrong. It gets no
    # leads, and no replica that another node can take.
    is_unfit: bool = False
    # Its disk hangs or is full, so a repair does not copy to it even if no other node is left.
    has_unfit_disk: bool = False
    has_hanging_disk: bool = False  # Unlike a full disk, it cannot send a replica either.
    lacks_store: bool = False  # It reports that its requests to the object store fail.
    # The nodes that have reached the object store while this one has tried in vain.
    peers_with_store: frozenset[str] = frozenset()
    is_leaving: bool = (
        False  # It was asked to drain. Unlike DRAINING, this lasts while it is silent.
    )


@dataclass(frozen=True, slots=True)
class Receiving:
    """The snapshot that a replica is getting. `expected_bytes` is an estimate, at least `bytes`.

    `sender` is a node's id, or empty until one is chosen.
    """

    bytes: int
    expected_bytes: int
    bytes_per_second: int
    sender: str


@dataclass(frozen=True, slots=True)
class ReplicaReport:
    """What a node reports of one of its replicas. See also `PartitionReport`.

    Read units count where they were read, write units at the leader; both per second over a recent
    window. `hot_key_share`: the part (0 to 1) of that traffic which one key takes. The medians are
    hashes that cut the partition's bytes or traffic in halves; None where nothing does.
    A global index that no hash halves well also reports cuts at keys (`keys/key_cuts.py`).
    `hot_hash` is the hash that takes most of the traffic, if one does. `has_one_hash`: a count has
    found that all its items have the same.
    `range_since`: when (seconds) the range last changed; 0 if that was before `started_at`, which
    is when the node's process started.
    `is_rebuilding`: it waits for a snapshot or receives one, so it is no copy whatever its indexes.
    """

    node_id: str
    replica_id: int
    descriptor: PartitionDescriptor
    is_leader: bool
    term: int
    applied_index: int
    last_index: int
    size_bytes: int = 0
    read_units_per_second: float = 0.0
    write_units_per_second: float = 0.0
    hot_key_share: float = 0.0
    byte_median: int | None = None
    traffic_median: int | None = None
    range_since: float = 0.0
    receiving: Receiving | None = None
    is_rebuilding: bool = False
    started_at: float = 0.0
    byte_cut: Bound | None = field(default=None, repr=False)
    traffic_cut: Bound | None = field(default=None, repr=False)
    hot_hash: int | None = None
    has_one_hash: bool = False
    owes_items: bool = False  # to a trigger whose stream has ended


@dataclass(frozen=True, slots=True)
class TableSpecification:
    """A table as the planner needs it.

    `replication`: its number of voters, which `copies.py` adapts to the pool.
    `tokens_start` is set for the system table. Its first partition is split only there, when the
    client tokens above make it hot, and is never merged.
    `has_shards`: it has or recently had a stream, or has a trigger. Then no partitions merge, since
    a shard has one parent. `is_in_memory`: it is a vector index, whose replicas hold their vectors
    in memory. `partitions_for_units`: how many partitions it gets and keeps, spread over the nodes
    (`readiness.py`). `may_cut_at_keys`: it is a global index, which may split within one hash.
    """

    name: str
    identifier: int
    status: Literal["CREATING", "ACTIVE", "UPDATING", "DELETING"] = "ACTIVE"
    replication: int = COPIES
    tokens_start: int | None = None
    has_shards: bool = False
    partitions_on_creation: int = 1  # 0: none is made yet
    recorded: tuple[PartitionDescriptor, ...] = ()  # its CreatePartitions or renewals on record
    is_in_memory: bool = False
    partitions_for_units: int = 1
    may_cut_at_keys: bool = False
    is_deleted: bool = False  # It is kept, or has only its stream, and is repaired last.


@dataclass(frozen=True, slots=True)
class Configuration:
    """The planner's numbers. Times in seconds; fractions of a node's capacity in use."""

    dead_node_seconds: float = 600.0  # this long DEAD before its replicas are replaced
    settled_seconds: float = 30.0  # this long ALIVE before it gets leaders or moves of choice
    in_flight_seconds: float = 300.0  # then a lost action may be planned again; epochs guard it
    caught_up_entries: int = 1_000  # a replica this close behind the leader is a good copy
    moves_per_node_max: int = 4  # replicas that a node sends at a time; it receives as many
    leader_transfers_max: int = 8  # in the cluster, at one time
    creations_per_node_max: int = 16  # partitions under way, beyond which no new table is begun
    deletions_max: int = 100  # in one plan
    leader_imbalance_min: int = 2
    replica_imbalance_min: int = 2
    filled_fraction_max: float = 0.75  # up to here a move of choice may fill a node
    full_fraction: float = 0.85  # up to here a repair may; above, replicas move away
    stuffed_fraction: float = 0.95  # above, a learner that is still copying is given up
    # AWS: Service quotas: a partition serves 3,000 read and 1,000 write units per second. It also
    # holds 10 GB: AWS, "Partitions and data distribution".
    split_bytes: int = 10 * GIBIBYTE
    split_bytes_in_memory: int = GIBIBYTE // 2  # It bounds a graph, and the time to load one.
    split_read_units: float = float(PARTITION_READ_UNITS_PER_SECOND)
    split_write_units: float = float(PARTITION_WRITE_UNITS_PER_SECOND)
    hot_key_share_max: float = 0.5  # above, no cut halves the traffic
    split_rest_seconds: float = 60.0  # so that the window of traffic is the partition's own
    merges: bool = True  # whether small, cold neighbours are merged at all
    merge_fraction: float = 0.25  # both neighbours together, of the split's size and heat
    merge_rest_seconds: float = 3_600.0
    partitions_per_table_max: int = 1_024
    partitions_for_units_per_node_max: int = 32  # of all tables together, beyond their first

    def __post_init__(self) -> None:
        assert 0 < self.filled_fraction_max < self.full_fraction < self.stuffed_fraction < 1
        assert self.moves_per_node_max >= 1
        # A move between nodes closer than two would only swap which of them has more.
        assert self.leader_imbalance_min >= 2
        assert self.replica_imbalance_min >= 2
        # A merge must not make what a split would cut at once.
        assert 0 < self.merge_fraction <= 0.5
        assert self.merge_rest_seconds >= self.split_rest_seconds

    def splitting_at(self, reads: int | None) -> Configuration:
        """Return the numbers for `--split-operations`. Somebody watches, so splits rest briefly."""
        if reads is None:
            return self
        writes = reads * self.split_write_units / self.split_read_units
        return replace(
            self,
            split_read_units=reads,
            split_write_units=writes,
            split_rest_seconds=WATCHED_SPLIT_REST_SECONDS,
        )


@dataclass(frozen=True, slots=True)
class Specification:
    """The desired state. `deleted_tables` are the identifiers of tables that are gone for good."""

    tables: tuple[TableSpecification, ...]
    configuration: Configuration = field(default_factory=Configuration)
    deleted_tables: frozenset[int] = frozenset()
    keyless_tables: frozenset[int] = frozenset()  # deleted ones, which are left as they are


# ---------------------------------------------------------------------------------------- actions


@dataclass(frozen=True, slots=True)
class CreatePartition:
    """Make the first replicas of a partition. Harmless when repeated with one descriptor."""

    descriptor: PartitionDescriptor

    @property
    def partition_id(self) -> int:
        return self.descriptor.partition_id

    @property
    def table_identifier(self) -> int:
        return self.descriptor.table_identifier


@dataclass(frozen=True, slots=True)
class _Change:
    """A change of members or range. The leader refuses it unless it still has these `epochs`."""

    partition_id: int
    table_identifier: int
    epochs: Epochs


@dataclass(frozen=True, slots=True)
class AddLearner(_Change):
    node_id: str


@dataclass(frozen=True, slots=True)
class PromoteLearner(_Change):
    replica_id: int
    replaces: int | None  # the voter that leaves in the same joint change


@dataclass(frozen=True, slots=True)
class RemoveReplica(_Change):
    """Take a member out: a learner that is no longer wanted, or a voter beyond the number."""

    replica_id: int


@dataclass(frozen=True, slots=True)
class TransferLeader:
    partition_id: int
    table_identifier: int
    term: int
    from_node_id: str
    to_node_id: str


@dataclass(frozen=True, slots=True)
class SplitPartition(_Change):
    at_hash: int
    child_id: int
    at_rest: bytes = field(default=b"", repr=False)  # of a cut among the keys of that hash


@dataclass(frozen=True, slots=True)
class MergePartitions(_Change):
    """The left partition (`partition_id`) takes over the hashes of `right_id`."""

    right_id: int
    right_epochs: Epochs


@dataclass(frozen=True, slots=True)
class DeletePartition:
    """Throw away what these nodes hold of a partition of a deleted table."""

    partition_id: int
    table_identifier: int
    node_ids: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class DeleteStray(Evidence):
    """Throw away a replica that its group removed while the node was unavailable.

    `is_abandoned`: instead, it has client tokens whose range has begun anew (`renewals.py`).
    """

    partition_id: int
    table_identifier: int
    node_id: str
    replica_id: int
    is_abandoned: bool = field(default=False, repr=False)

    @property
    def reason(self) -> str:
        if self.is_abandoned:
            return "a person has given up its client tokens, and their new partition is on record"
        return "newer partitions hold all its keys, each with a leader and a sound majority"


@dataclass(frozen=True, slots=True)
class MarkTableActive:
    table_identifier: int


@dataclass(frozen=True, slots=True)
class MarkTableDeleted:
    """Nothing of a DELETING table is left on any node that can be reached."""

    table_identifier: int


@dataclass(frozen=True, slots=True)
class RemoveNode:
    """The node holds nothing any more and may go."""

    node_id: str


MembershipChange = AddLearner | PromoteLearner | RemoveReplica
# Actions that hold up a table's clients for a moment. A table has one at a time.
Disruptive = TransferLeader | SplitPartition | MergePartitions
TableAction = CreatePartition | DeletePartition | DeleteStray | MarkTableActive | MarkTableDeleted
Action = MembershipChange | Disruptive | TableAction | RemoveNode


def partitions_of(action: Action) -> tuple[int, ...]:
    """Return the ids of the partitions that an action touches."""
    match action:
        case MergePartitions():
            return (action.partition_id, action.right_id)
        case MarkTableActive() | MarkTableDeleted() | RemoveNode():
            return ()
        case _:
            return (action.partition_id,)


# ------------------------------------------------------------------------------------ observation


@dataclass(frozen=True, slots=True)
class InFlight:
    """An action that was started at this time (seconds) and is neither done nor failed."""

    action: Action
    started: float


@dataclass(frozen=True, slots=True)
class Observation:
    """The observed state. Reports of DEAD nodes are ignored."""

    nodes: tuple[Node, ...]
    replicas: tuple[ReplicaReport, ...]
    next_partition_id: int
    in_flight: tuple[InFlight, ...] = ()


@dataclass(frozen=True, slots=True, order=True)
class Reason:
    """Why an action that seems due is not started now, for status displays."""

    subject: str  # `partition 7 of Music`, `table Music`, `node n3`
    text: str


@dataclass(frozen=True, slots=True)
class Unsplittable:
    """A partition key that is too large or too hot for its partition, and that no split spreads.

    `hot_hash` is its hash if it is hot. Otherwise it is the partition's only key.
    """

    partition: PartitionDescriptor
    hot_hash: int | None
    size_bytes: int
    heat: float  # the key's traffic, as a fraction of the rate that splits a partition


@dataclass(frozen=True, slots=True, order=True)
class Unplaced:
    """A replica that waits only for room. Any of the nodes would take it with so much free."""

    table_identifier: int
    purpose: Literal["creation", "repair", "drain"]
    free_bytes_by_node: tuple[tuple[str, int], ...]


@dataclass(frozen=True, slots=True)
class Decision:
    """A plan. `lacks_copies`: some partition has too few good copies, or no leader."""

    actions: tuple[Action, ...]
    reasons: tuple[Reason, ...]
    lacks_copies: bool = False
    unsplittable: tuple[Unsplittable, ...] = ()
    unplaced: tuple[Unplaced, ...] = ()
