"""A node archives only the range that it was asked for, and remembers the archive's owner."""

import orjson

from stator_core.engine.partitions.state import place_key
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from stator_node.features.backups.archive.cluster import ARCHIVE
from support.backups.archived_table import ArchivedTable
from support.backups.memory_store import MemoryStore
from support.engine.lone_pod import HALF, on_lone_pod
from support.small_cluster import SmallCluster
from support.virtual_hosts import run


def test_after_a_split_the_half_that_has_gone_gets_no_checkpoint_and_no_slice():
    async def story():
        async with SmallCluster() as cluster:

            async def ask(code, *body):
                return await cluster.ask(cluster.leader().node_id, 1, code, body)

            def is_balanced():
                are_led = cluster.has_leader(1) and cluster.has_leader(2)
                return are_led and cluster.leader(1) is not cluster.leader(2)

            await cluster.create_table()
            it = ArchivedTable(cluster)
            await it.archive_manager.set_recovery(it.table, 1)
            await cluster.split_in_two()
            await cluster.until(is_balanced)
            timeline, first = it.table.archive_timeline, place_key(it.table.identifier, 0).hex()

            assert (
                await ask(OperationCode.ARCHIVE_CUT, timeline, HALF, 0)
            ).status is Status.REDIRECT
            cut = orjson.loads((await ask(OperationCode.ARCHIVE_CUT, timeline, 0, 0)).body)
            assert (cut["first"], cut["last"]) == (0, HALF - 1)
            assert (
                cut["nodes"][-1] == cluster.leader().node_id
            )  # Followers have more time to spare.
            for epoch, slices in ((cut["epoch"] - 1, 0), (cut["epoch"], 1)):
                await ask(OperationCode.ARCHIVE_SLICE, "asked/", first, cut["applied"], epoch)
                assert len(it.names("asked/")) == slices

    run(story())


@on_lone_pod
async def test_the_owner_outlives_a_restart_and_is_reported_only_with_an_archive(pod):
    answer = await pod.ask(OperationCode.ARCHIVE_PROGRESS, ["owner", {}, True, 2, 0])
    assert answer.body.startswith(b"[[],")
    assert ARCHIVE not in pod.node.requests.report()

    pod.store.sync()
    await pod.kill()
    pod.object_store = MemoryStore()
    await pod.start()
    assert pod.node.requests.report()[ARCHIVE] == "owner"
