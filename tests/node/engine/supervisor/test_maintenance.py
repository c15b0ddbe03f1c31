"""A replica that differs is made good. Merges are in tests/node/engine/replicas/test_merges.py."""

from __future__ import annotations

from stator_node.engine.supervisor import maintenance
from support import virtual_hosts
from support.small_cluster import SmallCluster


def test_a_replica_with_other_bytes_is_rebuilt(monkeypatch) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(30):
                item = {"pk": {"S": f"key-{number}"}}
                await cluster.execute("PutItem", TableName="Music", Item=item)
            leader = cluster.leader()
            wrong = next(pod for pod in cluster.pods if pod is not leader)
            wanted = list(leader.store.cursor("items", b"", b"\xff"))
            await cluster.until(lambda: list(wrong.store.cursor("items", b"", b"\xff")) == wanted)
            wrong.store.write([("items", wanted[3][0], None)], sync=True)
            monkeypatch.setattr(maintenance, "SCRUB_SECONDS", 0.5)
            cluster.supervisor.scrubs._scrub_at.clear()
            await cluster.until(lambda: list(wrong.store.cursor("items", b"", b"\xff")) == wanted)
            await cluster.until(lambda: not wrong.partitions[1].rebuilding)

    virtual_hosts.run(run())
