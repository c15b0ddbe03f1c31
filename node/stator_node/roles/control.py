"""The control role: the catalog, and all that is kept beside it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Protocol

from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.capacity.strict.rules import EASY, STRICT
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.local.expiries import LocalExpiries
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.storage.volume import Volume
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.tables.work import TableWork
from stator_node.engine.usage.deltas import Sinks, Sources
from stator_node.engine.usage.meters import Meters
from stator_node.interfaces import ApiOperation, AskRegion, Caller, Clock, ItemStore, RegionListener
from stator_node.pending import Pending
from stator_node.problems import Problems
from stator_node.roles.archived_records import ArchivedRecords
from stator_node.roles.deferred import DeferredParts
from stator_node.roles.role import Role, Work, cannot_start
from stator_node.roles.settings import LocalSettings, SupervisorSettings

if TYPE_CHECKING:
    from stator_core.engine.partitions.descriptor import PartitionDescriptor
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.engine.cluster_client.reported_replica import ReportedReplica
    from stator_node.engine.cluster_client.reports import NodeView
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.engine.supervisor.supervisor import Supervisor

Finder = Callable[[str], Iterable[Resource] | Awaitable[Iterable[Resource]]]


@dataclass(frozen=True, slots=True)
class LocalData:
    """The items are in this process."""

    commit: GroupCommit
    executor: ItemExecutor
    streams: LocalStreams
    expiries: LocalExpiries
    meters: Meters
    folder: Path
    volume: Volume
    walker: Walker | None = None


@dataclass(frozen=True, slots=True)
class ClusterData:
    """The items are on storage nodes. `connected` gives the processes that have a link to us."""

    view: ClusterView
    partition_calls: PartitionCalls
    supervisor: Supervisor
    connected: Callable[[], set[str]]
    probes_store: bool = False  # whether to test the object store even while nothing uses it
    has_small_volume: bool = False  # whether the process's directory lacks room for scratch files

    @property
    def cluster_id(self) -> str:
        return self.view.links.hello.cluster_id


class StorageNodes(Protocol):
    """What the storage nodes have reported. `ClusterView` implements and explains it."""

    @property
    def nodes(self) -> Mapping[str, NodeView]: ...
    def fresh(self) -> list[NodeView]: ...
    def partitions_of(self, identifier: int, start: int, end: int) -> list[PartitionDescriptor]: ...
    def replicas_of(self, identifier: int) -> list[ReportedReplica]: ...
    def leaders_of(self, identifier: int) -> list[ReportedReplica]: ...


class NoStorageNodes:
    """The `StorageNodes` of one process, which has none."""

    nodes: Mapping[str, NodeView] = MappingProxyType({})

    def fresh(self) -> list[NodeView]:
        return []

    def partitions_of(self, identifier: int, start: int, end: int) -> list[PartitionDescriptor]:
        return []

    def replicas_of(self, identifier: int) -> list[ReportedReplica]:
        return []

    leaders_of = replicas_of


class FormatLevel(Protocol):
    """The level that holds (`stator_core.format_level`): a `StoredLevel` or a `ClusterLevel`."""

    @property
    def number(self) -> int: ...
    async def obstacles(self, wanted: int) -> list[str]: ...
    async def raise_to(self, level: int) -> None: ...


class ControlRole(Role):
    """The control role of a process. `store` holds the catalog and the features' records.

    Before anything goes to another system, await `leadership.confirm`. Answers and requests to
    nodes wait by themselves.
    """

    def __init__(
        self,
        settings: LocalSettings | SupervisorSettings,
        store: ItemStore,
        catalog: Catalog,
        life: TableLifecycle,
        clock: Clock,
        view: StorageNodes,
        leadership: Leadership,
        problems: Problems | None = None,
        level: FormatLevel | None = None,
    ) -> None:
        super().__init__(problems)
        self.settings = settings
        self.store = store
        self.catalog = catalog
        self.life = life
        self.leadership = leadership
        self.format_level = level or StoredLevel()
        self.view = view
        self.clock = clock
        with cannot_start(PoolKeyRefused):
            self.pool_key = PoolKey(settings.pool_key)
        self.caller = Caller(settings.caller_name, settings.account, settings.region)
        # Those that clients get. A feature may replace one with its own.
        self.operations: dict[str, ApiOperation] = {**life.operations()}
        self.deferred = DeferredParts(self, self.operations)
        # Raises DynamoDBError for one of `operations` that the pool does not take now.
        self.check_operation: Callable[[str], None] = lambda _: None
        self.internal: dict[str, ApiOperation] = {}  # that only gateways ask
        self.requests: dict[int, Callable[[dict[str, Any]], bytes]] = {}  # by OperationCode
        # By kind: the resources of a name, as policies see them.
        self.finders: dict[str, Finder] = {}
        self.sources, self.sinks = Sources(), Sinks()  # what this process counts; who keeps counts
        self.archived: dict[str, ArchivedRecords] = {}  # by kind
        # Each takes from a predecessor's control store what `archived` leaves out. Safe to repeat.
        self.inherits: list[Callable[[ItemStore], None]] = []
        # In a cluster: makes a role that never starts over another pool's control store, whose
        # `catalog` and `archived` then have that pool's records. Raises what reading them raises.
        self.over_records: Callable[[ItemStore], ControlRole] | None = None
        self.status: dict[str, Callable[[], object]] = {}  # further members of a cluster's status
        self.ask_region: AskRegion | None = None  # where there are Regions
        self.listeners: dict[str, RegionListener] = {}  # by the member of a Region's message
        # Each gets a kept table and the table that it is to become. It raises DynamoDBError to
        # refuse that, and otherwise returns sentences for the answer's Notes.
        self.before_undeletion: list[Callable[[Table, Table], Iterable[str]]] = []
        # Each gets a table that could not be collected yet. It raises DynamoDBError to refuse a
        # person's purge, while that would give up what can still end.
        self.before_purge: list[Callable[[Table], Awaitable[None]]] = []
        # Gives an unsaved table a new timeline, and recovery for so many days. None: no archive.
        self.with_recovery: Callable[[Table, int], Table] | None = None
        # Returns when a table's last complete check ended, and its result.
        self.last_check: Callable[[Table], tuple[float, str] | None] = lambda _: None

    def check_operations(self) -> None:
        """Put `check_operation` before each operation. Call it once all features have theirs."""
        for name, operation in self.operations.items():
            self.operations[name] = partial(self._checked, name, operation)

    def _checked(
        self, name: str, operation: ApiOperation, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        self.check_operation(name)
        return operation(body, caller)

    def run_with_minutes(self, work: Work) -> None:
        """Like `run`, but wait until CloudWatch's minutes are loaded, or they would seem lost."""

        async def later() -> None:
            await self.leadership.minutes_loaded()
            await work()

        self.run(later)

    async def start(self) -> None:
        self.at_stop(self.life.stop)
        await super().start()
        self.life.resume()


def table_lifecycle(
    settings: LocalSettings | SupervisorSettings, catalog: Catalog, work: TableWork, clock: Clock
) -> TableLifecycle:
    rules, delay = STRICT if settings.strict else EASY, settings.table_delay_seconds
    return TableLifecycle(
        catalog, work, clock, delay_seconds=delay, account=settings.account, rules=rules
    )
