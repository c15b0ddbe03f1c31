"""What a leader lets into its log, and in which order."""

import pytest

from stator_core.engine.partitions.changes import describe_body, split_body
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.refusals import NotLeader
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from support.lone_pod import HALF, HIGH, TABLE, on_lone_pod, settled, status, stored_key


@on_lone_pod
async def test_a_write_that_was_checked_before_a_split_applied_is_sent_back(pod):
    pod.is_answering = False
    index = pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
    write = pod.put(HIGH)
    await settled()
    assert pod.hosted.raft.last_index == index

    await pod.answer_again()

    assert status(write) is Status.REDIRECT and pod.store.get(stored_key(HIGH)) is None


@on_lone_pod
async def test_so_is_one_that_was_checked_before_a_freeze_applied(pod):
    await pod.split()
    pod.ask(OperationCode.FREEZE, {"left": [1, pod.hosted.state.descriptor.range_epoch]}, 2)

    write = pod.put(HIGH, 2)
    await settled()

    assert status(write) is Status.REDIRECT and pod.store.get(stored_key(HIGH)) is None


@on_lone_pod
async def test_writes_that_were_evaluated_under_a_description_precede_the_next_one(pod):
    last, state = pod.hosted.raft.last_index, pod.hosted.state
    pod.put()

    body = describe_body(TABLE.changed(status="DELETING"), state.description_epoch)

    assert pod.hosted.propose_change(EntryKind.DESCRIBE, body) == last + 2


@on_lone_pod
async def test_a_leader_that_does_not_know_the_time_proposes_no_change(pod):
    pod.host.knows_time = False

    with pytest.raises(NotLeader):
        pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
