"""Makes a cluster's control role, with all features. `local.py` makes that of one process."""

from __future__ import annotations

import logging
from dataclasses import dataclass, replace
from functools import partial

from stator_core.engine.placement.types import Configuration
from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.deleted_tables import awaits_partitions
from stator_node.engine.supervisor.pool_problems import of_ended_nodes
from stator_node.engine.supervisor.requests import AWAIT_QUESTION, SupervisorRequests
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.server import FrameServer
from stator_node.engine.transport.tls_files import for_listening
from stator_node.engine.transport.tls_renewal import Renewal
from stator_node.engine.usage.delivery import PUSH_DELTAS
from stator_node.features.operator_api.flags import OperatorSettings
from stator_node.interfaces import ApiOperation, Clock, ItemStore
from stator_node.migrations import control_records
from stator_node.migrations.archived_kinds import EARLIER_KINDS
from stator_node.processes.features import Features
from stator_node.processes.tracing import trace_partition_calls
from stator_node.roles.control import ClusterData, ControlRole, table_lifecycle
from stator_node.roles.settings import LocalSettings, SupervisorSettings

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class ClusterControl:
    """A cluster's control role with its server, which answers gateways and `stator cluster`.

    The caller starts `server`, and the role stops it.

    `operations` and `internal` are the role's for gateways. They raise StoreAway too.
    """

    role: ControlRole
    data: ClusterData
    server: FrameServer
    operations: dict[str, ApiOperation]
    internal: dict[str, ApiOperation]


def cluster_control(
    settings: LocalSettings | SupervisorSettings,
    features: Features,
    leadership: Leadership,
    view: ClusterView,
    configuration: Configuration,
    clock: Clock,
) -> ClusterControl:
    """Make a cluster's control role. `clock` is that of tables, which tests may move.

    Raises CannotStart, TlsRefused, and what reading the store raises.
    """

    store, is_pod = leadership.store, isinstance(settings, SupervisorSettings)
    control_records.migrate(store)
    catalog, hello = Catalog(store), replace(view.links.hello, epoch=leadership.epoch)
    supervisor = Supervisor(leadership, catalog, view, view.links.clock, configuration)
    partition_calls = PartitionCalls(view, view.links.clock, machine.chance().random)
    if not is_pod:
        trace_partition_calls(settings.telemetry, partition_calls)  # Its gateway uses them too.
    operator = settings.of(OperatorSettings)
    data = ClusterData(
        view,
        partition_calls,
        supervisor,
        lambda: server.senders(),
        probes_store=is_pod,
        has_small_volume=operator is not None and operator.defines_tables,
    )
    work = ClusterTableWork(catalog, view, supervisor, other_gateways=is_pod)
    life = table_lifecycle(settings, catalog, work, clock)
    life.awaits_partitions = partial(awaits_partitions, catalog, view)
    supervisor.delayed = life.delayed
    role = ControlRole(
        settings, store, catalog, life, clock, view, leadership, view.problems, supervisor.level
    )
    role.archived |= EARLIER_KINDS
    role.over_records = partial(_unstarted_role, settings, view, clock)
    role.before_undeletion.append(work.check_undeletion)
    role.before_purge.append(supervisor.deleted_tables.words.check_purge)
    for feature in features.all:
        feature.cluster_control(role, data)
    role.check_operations()
    of_clients, internal = (
        {name: leadership.confirmed(each) for name, each in operations.items()}
        for operations in (role.operations, role.internal)
    )
    of_clients |= life.answered_when_done(of_clients)
    # These skip the confirmation. Counts are no record, and must not be sent twice.
    internal[PUSH_DELTAS] = role.internal[PUSH_DELTAS]
    internal[AWAIT_QUESTION] = role.internal[AWAIT_QUESTION]
    of_clients["StatorListCallers"] = role.operations["StatorListCallers"]
    # The pool's state is no record either, and is wanted most while the control store is away.
    of_clients["StatorDescribePool"] = role.operations["StatorDescribePool"]
    # The status has the checks, which must be able to say that they wait for the control store.
    of_clients["StatorDescribeChecks"] = role.operations["StatorDescribeChecks"]
    # Only gateways of other processes are told the account, with its secrets.
    operations = of_clients | internal if is_pod else of_clients
    account = role.requests.get(OperationCode.ACCOUNT) if is_pod else None
    for_gateways = operations, account, SystemClient(partition_calls)
    requests = SupervisorRequests(hello.cluster_id, view, supervisor, clock, *for_gateways)
    requests.further_status = role.status
    server: FrameServer = FrameServer(hello, requests, tls=for_listening(settings.tls))
    role.add_metrics(lambda: of_ended_nodes(view, supervisor.membership.replaced))
    role.add_metrics(supervisor.lacking_copies.families)
    role.run(supervisor.run)
    role.at_stop(supervisor.stop)
    role.at_stop(server.stop)
    if settings.tls is not None:
        role.run(Renewal(settings.tls, view.links, server).run)
    return ClusterControl(role, data, server, of_clients, internal)


def _unstarted_role(
    settings: LocalSettings | SupervisorSettings, view: ClusterView, clock: Clock, store: ItemStore
) -> ControlRole:
    """Its view is empty and has links of its own, so that nothing of it reaches the pool."""
    hello = Hello(view.links.hello.cluster_id, view.links.hello.sender_id, "gateway", "")
    links = Links(hello, view.links.clock, view.links.chance)
    links.close()
    parts = Features(settings), Leadership(store), ClusterView(links, links.clock, "")
    return cluster_control(settings, *parts, Configuration(), clock).role
