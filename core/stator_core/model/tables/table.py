"""The table descriptor: what CreateTable made and everything that follows from it.

Made by `requests/tables/create_table.py`, changed by `requests/tables/update_table.py`, stored by
the catalog as JSON (`to_json`, `from_json`; version 2), read by every item request. Descriptors are
immutable: a change makes a new one. Invariant: an index that the descriptor names has an identifier
that no other table or index ever had, so a key on disk says which definition wrote it.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal

from stator_core import records
from stator_core.converters import converted
from stator_core.json_types import Json
from stator_core.model.tables.deletion import Deletion, Undeletion
from stator_core.model.tables.guard import DEAD_LETTERS_SUFFIX
from stator_core.model.tables.history import InsightUpdate, LimitedChange, PolicyDeletion
from stator_core.model.tables.replication import Lack, Mark, MarkKind, Replication, Strong
from stator_core.records import Record

KeyType = Literal["S", "N", "B"]
DistanceFunction = Literal["COSINE", "DOT_PRODUCT", "EUCLIDEAN"]
# What is changing in a table, apart from its indexes: `status.py` refuses changes by it.
ChangeUnderWay = Literal["THROUGHPUT", "BILLING_MODE", "STREAM", "TABLE_CLASS", "ENCRYPTION"]
DESCRIPTOR_VERSION: Final = 2
ALL_KEYS, THROTTLED_KEYS = "ACCESSED_AND_THROTTLED_KEYS", "THROTTLED_KEYS"  # modes of insights
GAP: Final = "+"  # follows a stream's label in the shards between it and the next stream
AFTER_ALL_LABELS: Final = "~"


@dataclass(frozen=True, slots=True)
class KeyAttribute(Record):
    """One attribute of a key, with the type that AttributeDefinitions give it."""

    name: str
    type: KeyType


@dataclass(frozen=True, slots=True)
class KeySchema(Record):
    """The HASH attributes and the RANGE attributes of a table or an index, in order.

    A table or a local index has one HASH and at most one RANGE attribute; a global index has up to
    four of each.
    """

    hash: tuple[KeyAttribute, ...]
    range: tuple[KeyAttribute, ...] = ()

    @property
    def attributes(self) -> tuple[KeyAttribute, ...]:
        return self.hash + self.range

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(attribute.name for attribute in self.hash + self.range)


@dataclass(frozen=True, slots=True)
class IndexProjection(Record):
    """What of an item an index entry holds, besides the keys of index and table."""

    type: Literal["ALL", "KEYS_ONLY", "INCLUDE"]
    non_key_attributes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Throughput(Record):
    """Provisioned units per second, and the times of their last changes (epoch seconds)."""

    read_capacity_units: int = 0
    write_capacity_units: int = 0
    last_increase: float | None = None
    last_decrease: float | None = None
    decreases_today: int = 0


@dataclass(frozen=True, slots=True)
class OnDemandThroughput(Record):
    """Caps of an on-demand table or index; None where the caller set none."""

    max_read_request_units: int | None = None
    max_write_request_units: int | None = None


@dataclass(frozen=True, slots=True)
class VectorDefinition(Record):
    """What makes an index a vector index.

    `schema` is its SearchSchema in the given order. `hash_name` names the HASH element of that.
    """

    attribute: str
    dimensions: int
    distance: DistanceFunction
    schema: tuple[KeyAttribute, ...] = ()
    hash_name: str | None = None

    @property
    def filters(self) -> tuple[KeyAttribute, ...]:
        return tuple(each for each in self.schema if each.name != self.hash_name)


@dataclass(frozen=True, slots=True)
class Index(Record):
    """A secondary index or a vector index. `identifier` stands in the keys of its entries.

    A vector index is GLOBAL: it has partitions of its own. Its key is its HASH element, or else
    the table's partition key.
    """

    name: str
    kind: Literal["LOCAL", "GLOBAL"]
    identifier: int
    key_schema: KeySchema
    projection: IndexProjection
    status: str = "ACTIVE"
    backfilling: bool | None = None
    throughput: Throughput = Throughput()
    on_demand_throughput: OnDemandThroughput | None = None
    warm_throughput: tuple[int, int] | None = None  # (read units, write units) per second
    vector: VectorDefinition | None = None
    is_filled: bool = False  # Its backfill is complete, and it is about to be ACTIVE.

    @property
    def defined_attributes(self) -> tuple[KeyAttribute, ...]:
        """The attributes that it needs in AttributeDefinitions."""
        return self.key_schema.attributes if self.vector is None else self.vector.schema

    @property
    def is_global(self) -> bool:
        return self.kind == "GLOBAL"


@dataclass(frozen=True, slots=True)
class StreamSpecification(Record):
    enabled: bool
    view_type: str | None = None
    has_dated_shard_ids: bool = False  # `feeds/stream_shards.py` decides it, once for each stream


@dataclass(frozen=True, slots=True)
class TimeToLive(Record):
    """The TTL setting. `status` is DynamoDB's; `modified` is the time of the last change."""

    attribute_name: str
    status: Literal["ENABLING", "ENABLED", "DISABLING", "DISABLED"]
    modified: float


@dataclass(frozen=True, slots=True)
class Fill(Record):
    """A restore, import or copy gives a new table its items. It stays CREATING until `is_done`."""

    restore_summary: dict[str, Any] | None = None
    is_done: bool = False
    partitions: int = 1  # that it and each global index begin with; 0: its size is not known yet
    # Its items are stored without index entries, as in a table without indexes, and so by table
    # files. When this ends, each partition fills the indexes from its items.
    defers_indexes: bool = False


@dataclass(frozen=True, slots=True)
class Insight(Record):
    """The contributor insights that are on for the table or global index of this identifier."""

    identifier: int
    mode: str
    since: int  # milliseconds since 1970


@dataclass(frozen=True, slots=True)
class ResourcePolicy(Record):
    """A checked policy: of the table and its indexes, or of the stream of this label."""

    document: str
    revision: str
    stream_label: str | None = None


@dataclass(frozen=True, slots=True)
class TableTrigger(Record):
    """What partitions know of a trigger. Without a `stream_label` it gets all changes, for Kinesis.

    Any other gets the shards of `stream_label`, and with a `last_label` all shards between the two.
    It begins after the timestamp `start`, or where a partition hears of it if that is earlier. With
    `has_items` it gets the items that exist too. Each of its `groups` has a cursor.
    """

    uuid: str
    stream_label: str | None
    start: int
    groups: int = 1
    has_items: bool = False
    last_label: str | None = None

    @property
    def follows_feed(self) -> bool:
        """Whether it goes on until its table is deleted, whatever becomes of the streams."""
        return self.last_label == AFTER_ALL_LABELS

    def takes(self, label: str) -> bool:
        """Return whether it gets the shards of this label."""
        first = self.stream_label
        return first is not None and first <= label <= (self.last_label or first)

    def ended_with(self, label: str) -> TableTrigger:
        """Return a copy that gets nothing of the streams after this one."""
        return replace(self, last_label=label + GAP) if self.follows_feed else self

    @property
    def consumer_prefix(self) -> str:
        return f"trigger {self.uuid} "

    def consumer_name(self, group: int) -> str:
        return f"{self.consumer_prefix}{group}/{self.groups}"


@dataclass(frozen=True)
class Table(Record):
    """Everything known of a table but its items. Times are epoch seconds with a fraction of ms."""

    name: str
    identifier: int
    table_id: str  # a UUID, as DescribeTable shows it
    arn: str
    key_schema: KeySchema
    attribute_definitions: tuple[KeyAttribute, ...]
    created: float
    status: str = "CREATING"
    local_indexes: tuple[Index, ...] = ()
    global_indexes: tuple[Index, ...] = ()  # global secondary indexes and vector indexes
    billing_mode: str = "PROVISIONED"
    # When the table last became PAY_PER_REQUEST; shown as BillingModeSummary. A table that was
    # always PROVISIONED has none (as DynamoDB answers, captured 2026-10).
    last_update_to_pay_per_request: float | None = None
    throughput: Throughput = Throughput()
    on_demand_throughput: OnDemandThroughput | None = None
    # (read, write) units per second, once anything raised them over what the billing mode implies.
    warm_throughput: tuple[int, int] | None = None
    stream: StreamSpecification | None = None  # None: no stream, or one that was disabled
    latest_stream_label: str | None = None  # outlives the stream, as DescribeTable shows it
    table_class: str | None = None  # None: never set, shown as nothing
    table_class_updated: float | None = None
    deletion_protection: bool = False
    sse: dict[str, Any] | None = None  # SSESpecification as given
    # The key that `sse` has selected at a key source. None: it was not looked up at any. With
    # None and "", the default key wraps its data keys.
    key_name: str | None = None
    time_to_live: TimeToLive | None = None
    tags: tuple[tuple[str, str], ...] = ()
    stream_tags: tuple[tuple[str, str], ...] = ()  # of the stream of `latest_stream_label`
    policies: tuple[ResourcePolicy, ...] = ()
    fill: Fill | None = None
    change_under_way: ChangeUnderWay | None = None
    archive_timeline: str | None = None  # where in the archive its changes go
    recovery_days: int = 0  # 0: no point-in-time recovery; a timeline then serves only a backup
    replication: Replication | None = None  # None: no global table. One has a stream.
    parted: str | None = None  # None: it never had another replica; else why it has none now
    marks: dict[MarkKind, Mark] = field(default_factory=dict, hash=False)  # `replicas/marks.py`
    ended_lacks: tuple[Lack, ...] = ()  # `replicas/lacking.py`
    owner: str | None = None  # `owner.py`
    has_guard: bool = False  # `guard.py`
    has_quota_mark: bool = False  # `storage_quota.py`
    limited_changes: tuple[LimitedChange, ...] = ()
    policy_deletions: tuple[PolicyDeletion, ...] = ()
    insight_updates: tuple[InsightUpdate, ...] = ()
    insights: tuple[Insight, ...] = ()  # may name an index that is gone
    triggers: tuple[TableTrigger, ...] = ()
    deletion: Deletion | None = None
    undeletion: Undeletion | None = None
    # The TableId of the table that it stands in for. That one may have had later items or settings,
    # so nothing that deleted or sent there goes on here unasked.
    replaces: str | None = None
    inherited_lineage_id: str | None = None  # only in a copy: see `lineage_id`
    # The name of the strong table whose outdated items it has. It must never pass for that table.
    barred_name: str | None = None
    # The `lineage_id` of the table whose dead letters it was made for: `triggers/dead_letters.py`.
    letters_of: str | None = None
    # Given by the catalog at each save, from the pool's one counter: see `revisions.py`.
    # Descriptions that say the same are equal, whatever their revisions.
    revision: int = field(default=0, compare=False)
    is_provisional: bool = False  # only in a copy: see `revisions.in_force`

    # Derived values, filled once: the hot path asks for them on every request.
    indexes: tuple[Index, ...] = field(init=False, compare=False, repr=False)
    # Those that a write must fit. A copy may have a DELETING one when clients see it no more.
    binding_indexes: tuple[Index, ...] = field(init=False, compare=False, repr=False)
    global_secondary_indexes: tuple[Index, ...] = field(init=False, compare=False, repr=False)
    vector_indexes: tuple[Index, ...] = field(init=False, compare=False, repr=False)
    index_key_names: tuple[str, ...] = field(init=False, compare=False, repr=False)
    indexed_names: tuple[str, ...] = field(init=False, compare=False, repr=False)  # with vectors
    # For each of `indexes`, the attributes that it is keyed by or names in its projection.
    names_by_index: tuple[frozenset[str], ...] = field(init=False, compare=False, repr=False)
    names_in_indexes: frozenset[str] = field(init=False, compare=False, repr=False)
    key_attributes: tuple[KeyAttribute, ...] = field(init=False, compare=False, repr=False)
    key_names: tuple[str, ...] = field(init=False, compare=False, repr=False)
    hash_key: KeyAttribute = field(init=False, compare=False, repr=False)
    stream_view: str | None = field(init=False, compare=False, repr=False)  # None: no stream
    # The attribute whose times the service deletes by; None: it deletes nothing.
    expires_by: str | None = field(init=False, compare=False, repr=False)
    # The feed has all changes with both images, whatever a stream shows.
    records_all: bool = field(init=False, compare=False, repr=False)
    is_plain: bool = field(init=False, compare=False, repr=False)  # nothing follows from a write
    # Only a record in its feed follows from a write, and that needs none of the item's attributes.
    has_only_feed: bool = field(init=False, compare=False, repr=False)
    is_served: bool = field(init=False, compare=False, repr=False)  # clients reach its items
    is_over_quota: bool = field(init=False, compare=False, repr=False)  # `storage_quota.py`
    is_guarded: bool = field(init=False, compare=False, repr=False)  # `guard.py`
    strong: Strong | None = field(init=False, compare=False, repr=False)
    # Empty until `keys/keys.py` first needs the layouts, and then those. Most copies never do.
    key_layouts: list[Any] = field(init=False, compare=False, repr=False, default_factory=list)

    def __post_init__(self) -> None:
        assert len(self.key_schema.hash) == 1
        assert len(self.key_schema.range) <= 1
        set_derived = object.__setattr__  # The class is frozen; these follow from the fields above.
        set_derived(self, "indexes", self.local_indexes + self.global_indexes)
        others = self.global_indexes
        set_derived(self, "global_secondary_indexes", tuple(it for it in others if not it.vector))
        set_derived(self, "vector_indexes", tuple(it for it in others if it.vector))
        binding = tuple(it for it in self.indexes if it.status != "DELETING")
        set_derived(self, "binding_indexes", binding)
        bound_names = [each.name for it in binding for each in it.defined_attributes]
        set_derived(self, "index_key_names", tuple(bound_names))
        key_names = [each.name for it in self.indexes for each in it.defined_attributes]
        vector_names = [it.vector.attribute for it in others if it.vector]
        set_derived(self, "indexed_names", (*key_names, *vector_names))
        set_derived(self, "names_by_index", tuple(map(_names_in, self.indexes)))
        set_derived(self, "names_in_indexes", frozenset().union(*self.names_by_index))
        set_derived(self, "key_attributes", self.key_schema.attributes)
        set_derived(self, "key_names", self.key_schema.names)
        set_derived(self, "hash_key", self.key_schema.hash[0])
        # A kept table remembers these settings, but they are not in force.
        stream, ttl = (None, None) if self.status == "DELETED" else (self.stream, self.time_to_live)
        set_derived(self, "stream_view", stream.view_type if stream and stream.enabled else None)
        in_force = ttl is not None and ttl.status in ("ENABLING", "ENABLED")
        set_derived(self, "expires_by", ttl.attribute_name if ttl and in_force else None)
        has_entries = self.indexes and not self.defers_indexes
        plain = not has_entries and self.stream_view is None and self.expires_by is None
        has_own = any(each.stream_label is None for each in self.triggers)
        is_archived = self.archive_timeline is not None
        set_derived(self, "records_all", has_own or is_archived or self.has_gap_shards)
        is_closed = self.replication is not None and self.replication.is_closed
        set_derived(self, "is_served", self.status in ("ACTIVE", "UPDATING") and not is_closed)
        is_over = self.is_served and self.has_quota_mark
        set_derived(self, "is_over_quota", is_over)
        set_derived(self, "is_guarded", self.has_guard or self.name.endswith(DEAD_LETTERS_SUFFIX))
        set_derived(
            self, "is_plain", plain and not (self.records_all or self.replication or is_over)
        )
        set_derived(self, "strong", self.replication.strong if self.replication else None)
        needs_more = self.indexes or self.expires_by is not None or self.strong is not None
        set_derived(self, "has_only_feed", not (self.is_plain or needs_more or is_over))

    @property
    def is_witness(self) -> bool:
        """Whether it holds only a strong table's log and name. To clients it does not exist."""
        own = self.replication
        return own is not None and own.strong is not None and own.strong.witness == own.region

    @property
    def shown_status(self) -> str:
        """The status that clients see."""
        if self.replication is None or self.status == "DELETING":
            return self.status
        return self.replication.status or self.status

    @property
    def is_kept(self) -> bool:
        """Whether it is deleted, or being deleted, and its items stay for an undeletion."""
        return self.deletion is not None and self.deletion.kept_until is not None

    @property
    def has_gap_shards(self) -> bool:
        """Whether its partitions keep a shard open for a trigger, although it has no stream."""
        is_followed = any(trigger.follows_feed for trigger in self.triggers)
        return is_followed and self.stream_view is None and self.status != "DELETED"

    @property
    def undeletions(self) -> int:
        return 0 if self.undeletion is None else self.undeletion.count

    @property
    def first_table_id(self) -> str:
        """The TableId with which its partitions were created."""
        return self.table_id if self.undeletion is None else self.undeletion.first_table_id

    @property
    def lineage_id(self) -> str:
        """Its very first TableId, which no undeletion, recovery or restore of its pool changes."""
        return self.inherited_lineage_id or self.first_table_id

    @property
    def is_being_filled(self) -> bool:
        return self.fill is not None and not self.fill.is_done

    @property
    def defers_indexes(self) -> bool:
        return self.fill is not None and self.fill.defers_indexes

    def is_filling(self, index: Index) -> bool:
        """Return whether a global index is being backfilled, so that no client reads it yet."""
        is_added = index.status == "CREATING" and index.backfilling is not None
        return is_added or self.is_being_filled

    @property
    def partitions_on_creation(self) -> int:
        return 1 if self.fill is None else self.fill.partitions

    def index(self, name: str) -> Index | None:
        """Return the index of that name, or None."""
        for index in self.indexes:
            if index.name == name:
                return index
        return None

    def insight(self, index: Index | None) -> Insight | None:
        """Return the setting of a global index, or of the table itself; None: off."""
        identifier = (index or self).identifier
        return next((each for each in self.insights if each.identifier == identifier), None)

    def policy_of(self, stream_label: str | None) -> ResourcePolicy | None:
        """Return the policy of a stream, or with None the table's own."""
        for each in self.policies:
            if each.stream_label == stream_label:
                return each
        return None

    def policy_text(self, stream_label: str | None) -> str | None:
        policy = self.policy_of(stream_label)
        return None if policy is None else policy.document

    def changed(self, **changes: Any) -> Table:
        """Return a copy with these fields changed."""
        return replace(self, **changes)

    def unarchived(self) -> Table:
        """Return a copy whose changes are not archived."""
        return replace(self, archive_timeline=None, recovery_days=0)


def _names_in(index: Index) -> frozenset[str]:
    names = [*index.key_schema.names, *index.projection.non_key_attributes]
    if index.vector is not None:
        names += [index.vector.attribute, *(each.name for each in index.vector.schema)]
    return frozenset(names)


def to_json(table: Table) -> Json:
    """Return the stored form: the fields by name, with the descriptor version."""
    stored = records.to_json(table)
    stored["descriptor_version"] = DESCRIPTOR_VERSION
    return stored


def from_json(stored: Json) -> Table:
    """Read what `to_json` wrote. Raises ValueError, also for a version that this code lacks."""
    version = stored.get("descriptor_version")
    members = dict(converted("table descriptor", stored, version, DESCRIPTOR_VERSION))
    del members["descriptor_version"]
    return records.from_json(Table, members)
