"""A small cluster whose table has a key of its own, which nodes can lose."""

import asyncio
import contextlib
from types import SimpleNamespace

from stator_node.features.encryption.table_keys import ReportedMissingKeys
from support.encryption.sealed_pods import SealedPods
from support.small_cluster import SmallCluster


@contextlib.asynccontextmanager
async def with_own_key(kind=SmallCluster):
    cluster = kind()
    sealed = SealedPods(cluster)
    async with cluster:
        of_supervisor = SimpleNamespace(keyless={}, locked=list)
        cluster.catalog.missing_keys = ReportedMissingKeys(of_supervisor, cluster.view)
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        await cluster.create_table(StreamSpecification=stream)
        cluster.catalog.save(cluster.catalog.tables["Music"].changed(key_name="own"))
        await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
        await asyncio.sleep(1)
        await sealed.move_key(*cluster.pods, is_away=False)
        yield cluster, sealed


async def lose_key(sealed, pods):
    await sealed.move_key(*pods, is_away=True)
    for pod in pods:
        pod.store.sync()
    await sealed.restart(*pods)
