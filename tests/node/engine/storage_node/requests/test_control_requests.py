"""A supervisor's request that was planned for another state of the partition changes nothing."""

from dataclasses import astuple

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import HALF, on_lone_pod, settled, status

SPLIT = {"at_hash": f"{HALF:017x}", "child_id": 2}


@on_lone_pod
async def test_a_request_for_other_epochs_or_another_term_is_refused(pod):
    (of_range, of_members), term = astuple(pod.hosted.state.descriptor.epochs), pod.hosted.raft.term
    outdated = {"epochs": [of_range + 1, of_members]}, {"epochs": [of_range, of_members + 1]}

    for planned in (*outdated, {"term": term - 1}):
        assert status(pod.ask(OperationCode.SPLIT, SPLIT | planned)) is Status.UNAVAILABLE

    planned = {"epochs": [of_range, of_members], "term": term}
    assert status(pod.ask(OperationCode.SPLIT, SPLIT | planned)) is Status.RESULT


@on_lone_pod
async def test_a_partition_that_is_splitting_takes_no_other_change(pod):
    pod.ask(OperationCode.SPLIT, SPLIT)
    last = pod.hosted.raft.last_index

    assert status(pod.ask(OperationCode.SPLIT, SPLIT | {"child_id": 3})) is Status.UNAVAILABLE
    assert status(pod.ask(OperationCode.ADD_LEARNER, {"node_id": "n4"})) is Status.UNAVAILABLE
    assert pod.hosted.raft.last_index == last


@on_lone_pod
async def test_nor_does_one_that_is_frozen(pod):
    await pod.split()
    pod.ask(OperationCode.FREEZE, {"left": [1, pod.hosted.state.descriptor.range_epoch]}, 2)
    await settled()

    assert status(pod.ask(OperationCode.ADD_LEARNER, {"node_id": "n4"}, 2)) is Status.UNAVAILABLE
