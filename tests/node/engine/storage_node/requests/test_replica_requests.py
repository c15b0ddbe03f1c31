"""A replica is destroyed only for its own table, and that is answered once it is durable."""

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import TABLE, on_lone_pod, settled, status


@on_lone_pod
async def test_a_replica_of_another_table_is_not_destroyed(pod):
    answer = pod.ask(OperationCode.DESTROY_REPLICA, {"replica_id": 1, "identifier": 99})

    assert status(answer) is Status.UNAVAILABLE and 1 in pod.partitions


@on_lone_pod
async def test_a_destruction_is_answered_only_when_its_tombstone_is_durable(pod):
    pod.hold_syncs()
    answer = pod.ask(
        OperationCode.DESTROY_REPLICA, {"replica_id": 1, "identifier": TABLE.identifier}
    )
    await settled()
    assert status(answer) is None

    await pod.release_syncs()

    assert status(answer) is Status.RESULT


@on_lone_pod
async def test_a_replica_that_was_taken_for_empty_keeps_its_items(pod):
    answer = pod.ask(OperationCode.DESTROY_REPLICA, {"replica_id": 1, "only_if_empty": True})

    assert status(answer) is Status.UNAVAILABLE and 1 in pod.partitions
