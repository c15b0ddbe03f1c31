"""Puts the operator's API together from the features that custom resources have a say in."""

from __future__ import annotations

from functools import partial

from stator_node import machine
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.supervisor.requests import WITH_AUDIT
from stator_node.engine.transport.tls_files import for_listening
from stator_node.engine.transport.tls_renewal import Renewal
from stator_node.features.access.feature import Access
from stator_node.features.backups.feature import Backups
from stator_node.features.capacity.feature import Capacity
from stator_node.features.capacity.scaling.objects import ObjectScaling
from stator_node.features.deleted_tables.feature import DeletedTables
from stator_node.features.encryption.feature import EncryptionAtRest
from stator_node.features.global_tables.feature import GlobalTables
from stator_node.features.operator_api.access import get_access
from stator_node.features.operator_api.audit import OperatorAudit
from stator_node.features.operator_api.backups import OperatorBackups
from stator_node.features.operator_api.change_requests import ChangeRequests
from stator_node.features.operator_api.deleted_tables import OperatorDeletedTables
from stator_node.features.operator_api.deletions import note_volume
from stator_node.features.operator_api.exports import OperatorExports
from stator_node.features.operator_api.flags import OperatorSettings
from stator_node.features.operator_api.object_records import OperatorObjects
from stator_node.features.operator_api.owners import Owners
from stator_node.features.operator_api.requests import Handlers, OperatorRequests, retract_replicas
from stator_node.features.operator_api.server import OperatorServer
from stator_node.features.operator_api.storage_quotas import StorageQuotas
from stator_node.features.operator_api.table_specs import TableSpecs
from stator_node.features.operator_api.tables import OperatorTables
from stator_node.features.operator_api.teams import Teams
from stator_node.features.operator_api.triggers import OperatorTriggers
from stator_node.features.triggers.feature import Triggers
from stator_node.printing import host_and_port
from stator_node.roles.control import ClusterData, ControlRole
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart


def serve(
    feature: Feature,
    role: ControlRole,
    data: ClusterData,
    own: OperatorSettings,
    owners: Owners,
    handlers: Handlers,
) -> None:
    settings = role.settings
    address, regions = (settings.host, own.port), feature.find(GlobalTables).service
    operations = feature.find(Backups).service.operations()
    backups = OperatorBackups(operations, feature.find(Backups).archive, role.caller)
    teams = Teams(role.store, role.catalog, role.life)
    handlers["PUT", "teams", 1] = teams.put
    role.before_undeletion.append(teams.before_undeletion)
    tables = _tables(feature, role, data, backups, owners, teams) if own.defines_tables else None
    if regions is not None:
        owners.has_global_table = regions.has_object
        handlers["DELETE", "replicas", 2] = partial(retract_replicas, regions.retract)
    router = partial(ClusterRouter, data.view, data.partition_calls, role.operations)
    jobs = feature.find(Backups).service.jobs
    audit = OperatorAudit(router, role.catalog, role.caller, role.clock)
    role.at_stop(audit.stop)
    role.internal[WITH_AUDIT] = partial(audit.run_command, role.operations)
    deleted = OperatorDeletedTables(role, feature.find(DeletedTables).keeping)
    handlers["PUT", "deleted-tables", 1] = deleted.put
    objects = OperatorObjects(role.store, role.life, role.clock)
    handlers |= objects.handlers()
    role.archived["objects"] = objects.archived()
    quotas = StorageQuotas(role.store, role.catalog, role.life, data.view, role.clock)
    role.inherits += teams.inherit, quotas.inherit, deleted.inherit
    role.add_metrics(quotas.families)
    role.run(quotas.run)
    handlers["PUT", "quotas", 1] = quotas.put
    account, has_tls = feature.find(Access).account, settings.tls is not None
    handlers["GET", "access", 1] = partial(machine.part(get_access), account, has_tls=has_tls)
    requests = OperatorRequests(
        *(data.cluster_id, data.view, data.supervisor, role.clock, tables, data.connected),
        *(backups, regions.want if regions else None, account),
        OperatorTriggers(feature.find(Triggers).kept, role.catalog, role.clock),
        OperatorExports(backups, jobs, role.catalog, audit, role.clock),
        {**handlers, ("POST", "deletions", 1): partial(note_volume, role.life.deletions)},
        audit,
    )
    requests.more_facts = lambda: (
        feature.find(EncryptionAtRest).pool_facts()
        | deleted.facts()
        | quotas.facts()
        | {"teams": teams.namespaces}
        | {name: told() for name, told in role.status.items()}
    )
    server = OperatorServer(requests.answer, tls=for_listening(settings.tls))

    async def listen() -> None:
        try:
            await server.start(*address)
        except OSError as error:
            raise CannotStart(f"cannot listen on {host_and_port(*address)}: {error}") from error

    role.at_start(listen)
    role.at_stop(server.stop)
    if settings.tls is not None:
        role.run(Renewal(settings.tls, None, server).run)


def _tables(
    feature: Feature,
    role: ControlRole,
    data: ClusterData,
    backups: OperatorBackups,
    owners: Owners,
    teams: Teams,
) -> OperatorTables:
    """Make `Table` objects the truth, so that clients' changes of tables go through them."""

    changes = ChangeRequests(role.life)
    parts = role.store, role.catalog, role.life, role.clock, role.caller
    specs = TableSpecs(*parts, changes, backups.operations)
    specs.scale_by(ObjectScaling(feature.find(Capacity).targets))
    owners.desired = specs.desired
    role.before_undeletion.append(specs.before_undeletion)
    role.archived["holders"] = specs.holders.archived()
    teams.waiting_for = specs.holders.waiting_for
    if backups.archive_manager is not None:
        specs.on_new_owner = backups.archive_manager.follow_owner
    role.run(specs.run)
    role.operations |= changes.operations()
    role.operations["UpdateContinuousBackups"] = specs.update_continuous_backups
    if (regions := feature.find(GlobalTables).service) is not None:
        specs.regions = regions
        regions.change_by(changes.operations())
        role.operations |= regions.operations()
    cluster = role.catalog, data.view, data.supervisor
    return OperatorTables(
        *cluster, role.life.shown, specs, changes, role.clock, role.last_check, teams.owner
    )
