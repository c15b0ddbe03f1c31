"""A learner gets a vote only when it has caught up."""

import asyncio
from dataclasses import astuple

from stator_core.raft.messages import AppendEntriesResponse
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.requests import member_requests
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import on_lone_pod, status


@on_lone_pod
async def test_a_learner_is_promoted_only_once_it_has_the_log(pod, monkeypatch):
    monkeypatch.setattr(member_requests, "CAUGHT_UP_ENTRIES", 1)
    pod.ask(OperationCode.ADD_LEARNER, {"node_id": "n4"})
    await asyncio.sleep(0.05)
    raft, epochs = pod.hosted.raft, astuple(pod.hosted.state.descriptor.epochs)
    promotion = {"promote": 4, "remove": 3, "epochs": epochs}
    assert raft.configuration.learners == {4}

    assert status(pod.ask(OperationCode.CHANGE_MEMBERS, promotion)) is Status.UNAVAILABLE
    pod.receive(AppendEntriesResponse(4, 1, raft.term, True, raft.last_index, pod.host.now()))
    assert status(pod.ask(OperationCode.CHANGE_MEMBERS, promotion)) is Status.RESULT
