"""A gateway of a pool fetches the account from its supervisor, or from the storage nodes."""

from __future__ import annotations

from functools import partial

from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.routing.leaderless_tables import learn_stored_access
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
    learn = partial(learn_stored_access, client)
    fetching = AccountSync(directory, remote.ask, role.clock, settings.account, replicas, learn)
    role.operations = fetching.following(role.operations)
    if role.control.seeks_supervisor:
        role.run(fetching.run)
        role.ready.append(fetching.first)
    else:
        fetching.do_without()
    role.add_metrics(directory.families)
    return directory
