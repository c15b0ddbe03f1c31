"""The control role: the catalog, and all that is kept beside it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from stator_core.features.access.authorization.lookups import Resource
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.operations.streams import StreamOperation
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.storage.volume import Volume
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.usage.deltas import Sinks, Sources
from stator_node.engine.usage.meters import Meters
from stator_node.interfaces import AskRegion, Caller, Clock, ItemStore, RegionListener
from stator_node.roles.archived_records import ArchivedRecords
from stator_node.roles.deferred import DeferredParts
from stator_node.roles.role import CannotStart, Role, Work
from stator_node.roles.settings import LocalSettings, SupervisorSettings

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.engine.supervisor.supervisor import Supervisor


@dataclass(frozen=True, slots=True)
class LocalData:
    """The items are in this process."""

    commit: GroupCommit
    executor: ItemExecutor
    streams: LocalStreams
    meters: Meters
    folder: Path
    volume: Volume
    walker: Walker | None = None

    def free_bytes(self) -> int:
        return self.volume.free_bytes()

    def room_bytes(self) -> int:
        return self.volume.room_bytes()


@dataclass(frozen=True, slots=True)
class ClusterData:
    """The items are on storage nodes. `connected` gives the processes that have a link to us."""

    view: ClusterView
    partition_calls: PartitionCalls
    supervisor: Supervisor
    connected: Callable[[], set[str]]


class ControlRole(Role):
    """`store` holds the catalog and the features' records.

    Before anything goes to another system, await `leadership.confirm`. Answers and requests to
    nodes wait by themselves.
    """

    def __init__(
        self,
        settings: LocalSettings | SupervisorSettings,
        store: ItemStore,
        catalog: Catalog,
        life: TableLifecycle,
        data: LocalData | ClusterData,
        clock: Clock,
    ) -> None:
        super().__init__(data.view.problems if isinstance(data, ClusterData) else None)
        self.settings = settings
        self.store = store
        self.catalog = catalog
        self.life = life
        self.data = data
        self.leadership = (
            data.supervisor.leadership if isinstance(data, ClusterData) else Leadership(store)
        )
        self.view = data.view if isinstance(data, ClusterData) else None
        self.clock = clock
        try:
            self.pool_key = PoolKey(settings.pool_key)
        except PoolKeyRefused as error:
            raise CannotStart(str(error)) from None
        name = "stator" if isinstance(settings, LocalSettings) else "operator"
        self.caller = Caller(name, settings.account, settings.region)  # who it acts as by itself
        # Those that clients get. A feature may replace one with its own.
        self.operations: dict[str, StreamOperation] = {**life.operations()}
        self.deferred = DeferredParts(self, self.operations)
        self.internal: dict[str, StreamOperation] = {}  # that only gateways ask
        self.requests: dict[int, Callable[[dict[str, Any]], bytes]] = {}  # by OperationCode
        # By kind: the resources of a name, as policies see them.
        self.finders: dict[str, Callable[[str], Iterable[Resource]]] = {}
        self.sources, self.sinks = Sources(), Sinks()  # what this process counts; who keeps counts
        self.archived: dict[str, ArchivedRecords] = {}  # by kind
        self.ask_region: AskRegion | None = None  # where there are Regions
        self.listeners: dict[
            str, RegionListener
        ] = {}  # of other Regions' messages, by their member

    def run_with_minutes(self, work: Work) -> None:
        """`run`, for what would take CloudWatch's minutes for missing while they are loaded."""

        async def later() -> None:
            await self.leadership.minutes_loaded()
            await work()

        self.run(later)

    async def start(self) -> None:
        self.at_stop(self.life.stop)
        await super().start()
        self.life.resume()
