"""`stator verify` compares the replicas in several nodes' folders."""

import asyncio
import io

import pytest

from stator_core.model.formats import item_format
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.log_store import LogStore
from stator_node.interfaces import FAMILIES
from stator_node.memory import MemoryItemStore
from stator_node.processes.verify import run
from support import virtual_hosts
from support.one_node import item, key, table_body
from support.small_cluster import SmallCluster
from support.storage.stored_folders import entries, lay


def copy_of(store):
    copy = MemoryItemStore()
    copy.write([each for family in FAMILIES for each in entries(store, family)], sync=True)
    return copy


@pytest.fixture(scope="module")
def stores():
    """Of three nodes, at three moments."""

    async def story():
        found = {}

        async def keep(moment):
            await asyncio.sleep(1)
            found[moment] = [copy_of(pod.store) for pod in cluster.pods]

        async with SmallCluster() as cluster:
            await cluster.create_table(**table_body())
            for number in range(5):
                await cluster.execute("PutItem", TableName="Music", Item=item(f"{number}"))
            await keep("early")
            await cluster.execute("PutItem", TableName="Music", Item=item("0", a="other"))
            await cluster.execute("DeleteItem", TableName="Music", Key=key("1"))
            await keep("late")
            split = {"at_hash": f"{1 << 63:017x}", "child_id": 9}
            await cluster.ask(cluster.leader().node_id, 1, OperationCode.SPLIT, split)
            await cluster.until(lambda: cluster.has_leader(9))
            await keep("split")
        return found

    return virtual_hosts.run(story())


def said(folder, code):
    output = io.StringIO()
    assert run(folder / "a", output, others=[folder / "b"]) == code, output.getvalue()
    return output.getvalue().replace(f"{folder}/", "").splitlines()[2:]


def stored_item(store, name):
    return next(
        each for each in entries(store, "items") if f'"pk":{{"S":"{name}"'.encode() in each[2]
    )


def test_replicas_that_have_stopped_at_different_entries_are_equal(stores, tmp_path):
    lay(stores["early"][0], tmp_path / "a")
    lay(stores["late"][1], tmp_path / "b")

    assert said(tmp_path, 0) == ["2 of 2 pairs of replicas are compared; equal"]


def test_an_item_that_one_replica_lacks_is_named(stores, tmp_path):
    family, at, _ = stored_item(stores["early"][0], "3")
    lay(stores["early"][0], tmp_path / "a", (family, at, None))
    lay(stores["late"][1], tmp_path / "b")
    damage, verdict = said(tmp_path, 1)

    assert damage.startswith(
        'damaged: partition 1 of Music in a and b: a lacks the item {"pk":{"S":"3"}'
    )
    assert verdict.endswith("they differ")


def test_an_old_value_with_a_right_checksum_is_named(stores, tmp_path):
    old = stored_item(stores["early"][0], "0")
    assert item_format.payload_of(*old[1:])
    lay(stores["late"][0], tmp_path / "a", old)
    lay(stores["late"][1], tmp_path / "b")

    assert 'they differ in the item {"pk":{"S":"0"}' in said(tmp_path, 1)[0]


def test_replicas_on_both_sides_of_a_split_are_not_compared(stores, tmp_path):
    lay(stores["late"][0], tmp_path / "a")
    lay(stores["split"][1], tmp_path / "b")
    note, verdict = said(tmp_path, 0)

    assert note.startswith("note: partition 1 of Music in a and b is not compared")
    assert verdict == "1 of 2 pairs of replicas are compared; equal"


def test_replicas_are_not_compared_when_the_entries_between_them_are_gone(stores, tmp_path):
    log = LogStore(copy_of(stores["late"][1]), 1)
    lay(stores["early"][0], tmp_path / "a")
    lay(stores["late"][1], tmp_path / "b", *log.compact(log.applied))

    assert "is not compared" in said(tmp_path, 0)[0]
