"""A partition serves only its own table, and only its leader takes any kind of write."""

from dataclasses import replace

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds.feed_reading import read_changes_body
from stator_node.engine.transport.frame_format import EVENTUAL, Status
from support.engine.lone_pod import LOW, STATE, TABLE, on_lone_pod, status, stored_key


@on_lone_pod
async def test_a_put_must_name_the_partitions_table(pod):
    assert b"ResourceNotFoundException" in (await pod.put(TableName="Films")).body
    assert pod.store.get(stored_key(LOW)) is None

    assert (await pod.put(TableName=TABLE.arn)).status is Status.RESULT


@on_lone_pod
async def test_a_table_that_is_being_deleted_still_serves_its_feed_but_no_item(pod):
    pod.hosted.state = replace(STATE, table=replace(TABLE, status="DELETING"))

    for asked in (pod.put(), pod.get()):
        assert b"ResourceNotFoundException" in (await asked).body
    changes = await pod.ask(OperationCode.READ_CHANGES, read_changes_body("shard", 0, 1))
    assert changes.status is Status.RESULT


@on_lone_pod
async def test_a_follower_takes_no_write_for_an_eventual_read(pod):
    pod.depose()

    for name in (
        "PUT_ITEM",
        "UPDATE_ITEM",
        "DELETE_ITEM",
        "BATCH_WRITE_ITEM",
        "PLAIN_PUT",
        "INDEX_WRITE",
    ):
        assert status(pod.ask(OperationCode[name], {}, flags=EVENTUAL)) is Status.REDIRECT, name
