"""A gateway of a pool fetches the account from its supervisor, or from the storage nodes."""

from __future__ import annotations

from contextlib import suppress
from functools import partial

from stator_core.errors import ServiceUnavailable
from stator_node.engine.cluster_client.catalog_copy import NO_CATALOG
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.system_partition.client import SystemClient
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.account_sync import AccountSync
from stator_node.features.access.accounts.replica_account import ReplicaAccount
from stator_node.features.access.flags import access_of
from stator_node.roles.gateway import GatewayRole
from stator_node.roles.role import CannotStart


def fetched_account(role: GatewayRole, calls: PartitionCalls) -> AccountCache:
    """Return the account cache of a gateway whose control role is another process."""

    settings, remote = role.settings, role.control.remote
    assert remote is not None
    directory = AccountCache(role.clock, access_of(settings).patience_seconds)
    try:
        pool_key = PoolKey(settings.pool_key)
    except PoolKeyRefused as error:
        raise CannotStart(str(error)) from None
    client = SystemClient(calls)
    replicas = ReplicaAccount(client, pool_key, settings.account)
    learn = partial(_learn_policies, role, calls.view)
    fetching = AccountSync(directory, remote.ask, role.clock, settings.account, replicas, learn)
    role.operations = fetching.following(role.operations)
    if role.control.seeks_supervisor:
        role.run(fetching.run)
        role.ready.append(fetching.first)
    else:
        fetching.do_without()
    role.add_metrics(directory.families)
    return directory


async def _learn_policies(role: GatewayRole, view: ClusterView) -> None:
    """Try to read the catalog: a partition that has just got a leader may lack a policy.

    Raises ServiceUnavailable until the first reports show where the catalog is.
    """
    if view.catalog is None and role.read_catalog is not None:
        if not view.has_first_reports():
            raise ServiceUnavailable(NO_CATALOG)
        with suppress(ServiceUnavailable):
            await role.read_catalog()
