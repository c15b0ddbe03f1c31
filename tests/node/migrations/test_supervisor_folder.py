"""The control store of 0.1 moves into the system partition whole, or nobody leads."""

import asyncio
import random

import pytest

from simulation.workloads import HASH, RANGE, make_table
from stator_core.engine.partitions.changes import first_configuration
from stator_core.engine.partitions.descriptor import WHOLE_SPACE, new_partition
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.birth import Birth, incarnation_of_migrated
from stator_core.engine.system_partition.head import HEAD_KEY
from stator_core.model.formats import log_format
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.storage.folder import FolderRefused
from stator_node.engine.storage.log_store import ReplicaRecord, first_records
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.system_partition import giving_birth
from stator_node.engine.system_partition.replicated_store import stored_write
from stator_node.engine.tables.catalog import Catalog
from stator_node.memory import MemoryItemStore
from stator_node.migrations import incarnations, supervisor_folder
from stator_node.migrations.supervisor_folder import Move, has_control_store
from support.birth.unborn_pods import unborn_pods
from support.small_cluster import CLUSTER, give_birth
from support.storage.catalogs import catalog_of
from support.virtual_hosts import in_virtual_time

NODES = "n0", "n1", "n2"
TABLE = make_table("Music", 1, attribute_definitions=(HASH, RANGE))
# As 0.1.1 wrote it, and the head as 0.2.0 to 0.5.0 wrote it amid their move.
RECORD = b'{"next_partition_id":2,"recorded":[],"draining":[],"replaced":[],"members":{}}'
HALF_HEAD = (
    b'{"version":1,"epoch":1,"supervisor":"s","revision":1,"account_revision":0,"is_whole":false}'
)
OTHERS = {b"account/user": b"secret", **{b"job/%d" % number: bytes(40) for number in range(3)}}


def sealed(name, content):
    return "meta", name, log_format.with_checksum(name, content)


def old_folder(tables=(TABLE,), mark=None):
    operations = [*catalog_of(tables, (), len(tables) + 1), sealed(b"supervisor", RECORD)]
    operations += [("meta", *record) for record in OTHERS.items()]
    if mark:
        operations.append(sealed(b"copy", b'{"version":1,"state":"%s"}' % mark))
    (folder := MemoryItemStore()).write(operations, sync=True)
    return folder


async def hold_table(made):
    """Make them nodes of 0.1 that have started today's release."""
    state = PartitionState(new_partition(5, "Music", 1, WHOLE_SPACE, NODES), TABLE)
    for pod, member in zip(made.pods, state.descriptor.replicas, strict=True):
        await pod.kill()
        record = ReplicaRecord(member.replica_id, state, first_configuration(state.descriptor))
        pod.store.write(first_records(5, record), sync=True)
        incarnations.migrate(pod.store, CLUSTER)
        await pod.start()


async def start(made, folder):
    """Return a supervisor's task, which ends with its leadership, and its links."""
    view = await made.look()
    calls = PartitionCalls(view, made.clock, random.Random(1).random)
    around = Surroundings(is_alone=True, prepare=Move(folder, calls, PoolKey(), lambda: 0).finish)
    return asyncio.create_task(Election(folder, calls, PoolKey(), around).lead()), view.links


async def lead(made, folder, seconds=20):
    leadership = await asyncio.wait_for((await start(made, folder))[0], seconds)
    await leadership.stop()
    return leadership.store


def assert_whole(store):
    assert Catalog(store).tables == {"Music": TABLE}
    assert {name: store.get_from("meta", name) for name in OTHERS} == OTHERS
    assert store.get_from("meta", b"job/left") is None


@in_virtual_time
async def test_an_empty_supervisor_waits_until_the_one_with_the_directory_has_moved_it(caplog):
    async with unborn_pods() as made:
        await hold_table(made)
        with pytest.raises(TimeoutError):
            await lead(made, MemoryItemStore(), seconds=5)
        assert "start a supervisor with that directory" in caplog.text

        await lead(made, folder := old_folder())

        assert not has_control_store(folder)
        assert_whole(store := await lead(made, MemoryItemStore()))
        assert supervisor_record.read(store).next_partition_id == 6, "the nodes hold partition 5"


@pytest.mark.long
@pytest.mark.parametrize("fatal", range(1, 11))
@in_virtual_time
async def test_a_kill_after_any_request_of_the_move_loses_nothing(fatal, monkeypatch):
    monkeypatch.setattr(supervisor_folder, "BATCH_BYTES", 40)
    changes = OperationCode.BIRTH, OperationCode.SYSTEM_CLAIM, OperationCode.SYSTEM_WRITE
    async with unborn_pods() as made:
        await hold_table(made)
        leading, links = await start(made, folder := old_folder())
        ask, sent = links.ask, []

        def mortal(*asked):
            ask(*asked)
            if asked[2] in changes:
                sent.append(asked)
                if len(sent) == fatal:
                    leading.cancel()

        links.ask = mortal
        await asyncio.wait([leading], timeout=20)
        assert leading.cancelled()

        try:
            assert_whole(await lead(made, MemoryItemStore(), seconds=2))
        except TimeoutError:
            assert has_control_store(folder)
        assert_whole(await lead(made, folder))


@in_virtual_time
async def test_a_move_that_a_release_left_half_done_is_not_led_on_and_begins_again():
    async with unborn_pods() as made:
        await hold_table(made)
        await giving_birth.give(await made.look(), Birth(incarnation_of_migrated(CLUSTER), NODES))
        left = {b"job/left": b"old", b"supervisor": sealed(b"supervisor", RECORD)[2]}
        writes = [stored_write(*record, PoolKey()) for record in left.items()]
        writes.append(("items", HEAD_KEY, records.stored_value(HEAD_KEY, HALF_HEAD)))
        for pod in made.pods:
            pod.store.write(writes, sync=True)
        with pytest.raises(TimeoutError):
            await lead(made, MemoryItemStore(), seconds=3)

        assert_whole(await lead(made, old_folder(mark=b"moving")))


@in_virtual_time
async def test_a_first_start_that_a_release_left_half_done_goes_on():
    async with unborn_pods() as made:
        await giving_birth.give(await made.look(), Birth(incarnation_of_migrated(CLUSTER), NODES))
        assert not Catalog(await lead(made, MemoryItemStore())).tables


@in_virtual_time
async def test_nodes_that_hold_no_table_get_the_control_store_too():
    async with unborn_pods() as made:
        assert_whole(await lead(made, old_folder()))
        assert made.incarnations() == [incarnation_of_migrated(CLUSTER)] * 3


@in_virtual_time
async def test_a_directory_that_was_moved_before_does_not_replace_later_records():
    async with unborn_pods() as made:
        await hold_table(made)
        leadership = await (await start(made, old_folder()))[0]
        leadership.store.write([("meta", b"job/later", b"new")], sync=True)
        await leadership.stop()

        assert (await lead(made, old_folder())).get_from("meta", b"job/later") == b"new"


@in_virtual_time
async def test_an_old_copy_of_the_directory_is_refused_before_anything_changes():
    async with unborn_pods() as made:
        await hold_table(made)
        with pytest.raises(FolderRefused, match="never gave identifier 1"):
            await lead(made, old_folder(tables=()))
        assert made.with_system_partition() == []


@in_virtual_time
async def test_another_pool_does_not_overwrite_the_directory():
    async with unborn_pods() as made:
        await give_birth(await made.look(), made.pods)
        with pytest.raises(FolderRefused, match="control store of another pool"):
            await lead(made, folder := old_folder())
        assert_whole(folder)


def test_a_directory_that_a_release_has_marked_as_a_copy_has_no_control_store():
    assert not has_control_store(old_folder(mark=b"copy"))
