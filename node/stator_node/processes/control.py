"""Makes the control role of a process, with all features: over local items, or over a cluster."""

from __future__ import annotations

from collections import ChainMap
from dataclasses import dataclass
from random import Random

from stator_core.placement.types import Configuration
from stator_core.strict.rules import EASY, STRICT
from stator_node.clock import SystemClock
from stator_node.cluster.errand import Errands
from stator_node.cluster.operation_codes import OperationCode
from stator_node.cluster.view import ClusterView
from stator_node.commands.settings import LocalSettings, SupervisorSettings
from stator_node.commands.tracing import follow_errands
from stator_node.doors import Clock, ItemStore
from stator_node.processes.features import Features
from stator_node.roles.control import ClusterData, ControlRole, LocalData
from stator_node.supervisor.requests import SupervisorRequests
from stator_node.supervisor.supervisor import Supervisor
from stator_node.supervisor.table_work import ClusterTableWork
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife, TableWork
from stator_node.transport.server import FrameServer
from stator_node.transport.tls_files import for_listening
from stator_node.transport.tls_renewal import Renewal


@dataclass(frozen=True, slots=True)
class ClusterControl:
    """`server` answers gateways and `stator cluster`. The caller starts it; the role stops it."""

    role: ControlRole
    data: ClusterData
    server: FrameServer


def control_role(
    settings: LocalSettings | SupervisorSettings,
    features: Features,
    store: ItemStore,
    catalog: Catalog,
    work: TableWork,
    data: LocalData | ClusterData,
    clock: Clock,
) -> ControlRole:
    """Raises CannotStart, and what reading the store raises."""
    rules = STRICT if isinstance(settings, LocalSettings) and settings.strict else EASY
    delay = settings.table_delay_seconds
    life = TableLife(
        catalog, work, clock, delay_seconds=delay, account=settings.account, rules=rules
    )
    role = ControlRole(settings, store, catalog, life, data, clock)
    for feature in features.all:
        feature.control(role)
    return role


def cluster_control(
    settings: LocalSettings | SupervisorSettings,
    features: Features,
    store: ItemStore,
    view: ClusterView,
    configuration: Configuration,
    clock: Clock,
) -> ClusterControl:
    """`clock` is that of tables, which tests may move. Raises as `control_role`, and TlsRefused."""
    catalog, hello, is_pod = (
        Catalog(store),
        view.links.hello,
        isinstance(settings, SupervisorSettings),
    )
    supervisor = Supervisor(store, catalog, view, SystemClock(), configuration)
    errands = Errands(view, SystemClock(), Random().random)
    if not is_pod:
        follow_errands(settings.telemetry, errands)  # Its gateway uses them too.
    data = ClusterData(view, errands, supervisor, lambda: server.senders())
    work = ClusterTableWork(catalog, view, supervisor, other_gateways=is_pod)
    role = control_role(settings, features, store, catalog, work, data, clock)
    # Only gateways of other processes are told the account, with its secrets.
    operations = ChainMap(role.operations, role.internal) if is_pod else role.operations
    account = role.requests.get(OperationCode.ACCOUNT) if is_pod else None
    requests = SupervisorRequests(hello.cluster_id, view, supervisor, clock, operations, account)
    server: FrameServer = FrameServer(hello, requests, tls=for_listening(settings.tls))
    role.run(supervisor.run)
    role.at_stop(supervisor.stop)
    role.at_stop(server.stop)
    if settings.tls is not None:
        role.run(Renewal(settings.tls, view.links, server).run)
    return ClusterControl(role, data, server)
