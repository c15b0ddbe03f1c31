"""Actions become requests: each goes to the one node that can take it, with its preconditions."""

from __future__ import annotations

from typing import Any

import pytest

from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import Epochs
from stator_core.engine.placement.types import (
    AddLearner,
    CreatePartition,
    DeletePartition,
    DeleteStray,
    PromoteLearner,
    RemoveReplica,
    SplitPartition,
    TransferLeader,
)
from stator_core.model.evidence.replicas import DeletionRecorded, ReplicaEmpty
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.actions import ACTION_SECONDS_MAX, ClusterActions
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Address, Answer
from stator_node.memory import ManualClock
from support.engine.scripted_links import (
    NODES,
    OK,
    ScriptedLinks,
    music,
    partition,
    redirect,
    replica,
    reports,
)
from support.virtual_time import run

TABLE = music()
EPOCHS = Epochs(3, 4)
UNAVAILABLE = Answer(Status.UNAVAILABLE, b"")


class Steered:
    """Actions for a cluster whose partition 7 is led by n2."""

    def __init__(self) -> None:
        self.links = ScriptedLinks()
        self.view = ClusterView(self.links, ManualClock(), "z1")  # type: ignore[arg-type]
        self.view.learn(redirect(partition(TABLE, 7), "n2", term=5).body)
        self.actions = ClusterActions(self.view)


@pytest.fixture
def steered() -> Steered:
    return Steered()


FOR_THE_LEADER = [
    (
        AddLearner(7, 1, EPOCHS, "n4"),
        OperationCode.ADD_LEARNER,
        {"node_id": "n4", "epochs": [3, 4]},
    ),
    (
        PromoteLearner(7, 1, EPOCHS, 4, 1),
        OperationCode.CHANGE_MEMBERS,
        {"promote": 4, "remove": 1, "epochs": [3, 4]},
    ),
    (
        RemoveReplica(7, 1, EPOCHS, 2),
        OperationCode.CHANGE_MEMBERS,
        {"remove": 2, "epochs": [3, 4]},
    ),
    (
        SplitPartition(7, 1, EPOCHS, 1 << 63, 9),
        OperationCode.SPLIT,
        {"at_hash": f"{1 << 63:017x}", "child_id": 9, "epochs": [3, 4]},
    ),
    (
        TransferLeader(7, 1, 5, "n2", "n3"),
        OperationCode.TRANSFER_LEADER,
        {"node_id": "n3", "term": 5},
    ),
]


@pytest.mark.parametrize("action,code,members", FOR_THE_LEADER)
def test_the_leader_is_asked_with_what_the_decision_was_made_by(
    steered: Steered, action: Any, code: OperationCode, members: dict[str, Any]
) -> None:
    assert run(steered.actions.execute(action))

    (asked,) = steered.links.asked
    assert (asked.node_id, asked.partition_id, asked.operation) == ("n2", 7, code)
    assert asked.members == members
    assert asked.timeout_seconds == ACTION_SECONDS_MAX


@pytest.mark.parametrize("action", [action for action, _, _ in FOR_THE_LEADER])
def test_without_a_leader_nobody_is_asked(steered: Steered, action: Any) -> None:
    steered.view.hints.forget(7, "n2")

    assert not run(steered.actions.execute(action))
    assert steered.links.asked == []


@pytest.mark.parametrize("epoch, sent", [(1, [TABLE] * 3), (2, [])])
def test_a_repeated_creation_never_gives_a_replica_another_first_state(steered, epoch, sent):
    descriptor = partition(TABLE, 8)
    steered.view.join("n1", "z1", Address("127.0.0.1", 1))
    reported = replica(TABLE, descriptor) | {"description_epoch": epoch}
    steered.links.answer = reports({"n1": [reported]})
    run(steered.view.poll())
    steered.links.asked.clear()
    steered.links.answer = lambda _: OK

    newer = TABLE.changed(tags=(("added", "since"),))
    assert run(steered.actions.create(CreatePartition(descriptor), newer))

    assert [partition_state.from_json(each.body).table for each in steered.links.asked] == sent


def test_every_node_of_a_new_partition_is_asked_and_all_must_take_it(steered: Steered) -> None:
    descriptor = partition(TABLE, 8)
    steered.links.answer = lambda asked: UNAVAILABLE if asked.node_id == "n1" else OK

    assert not run(steered.actions.create(CreatePartition(descriptor), TABLE))

    assert {asked.node_id for asked in steered.links.asked} == set(NODES)
    for asked in steered.links.asked:
        assert asked.operation == OperationCode.CREATE_PARTITION
        state = partition_state.from_json(asked.body)
        assert (state.descriptor, state.table) == (descriptor, TABLE)
    steered.links.answer = lambda _: OK
    assert run(steered.actions.create(CreatePartition(descriptor), TABLE))


def test_a_deleted_partition_goes_from_every_node_whatever_replica_it_has(
    steered: Steered,
) -> None:
    assert run(steered.actions.delete(DeletePartition(7, 1, NODES), DeletionRecorded(1)))

    assert [asked.node_id for asked in steered.links.asked] == list(NODES)
    for asked in steered.links.asked:
        assert asked.operation == OperationCode.DESTROY_REPLICA
        assert asked.members["replica_id"] > 1_000_000
        assert asked.members["identifier"] == 1


def test_of_a_stray_only_that_replica_goes(steered: Steered) -> None:
    run(steered.actions.execute(DeleteStray(7, 1, "n3", 3)))

    (asked,) = steered.links.asked
    assert (asked.node_id, asked.members) == ("n3", {"replica_id": 3})


def test_a_description_goes_to_the_leader(steered: Steered) -> None:
    assert run(steered.actions.describe(partition(TABLE, 7), TABLE))
    assert not run(steered.actions.describe(partition(TABLE, 99), TABLE))

    (asked,) = steered.links.asked
    assert (asked.node_id, asked.operation) == ("n2", OperationCode.DESCRIBE)
    assert asked.members["table"]["table_id"] == TABLE.table_id


@pytest.mark.parametrize(
    "answer,taken",
    [
        (OK, True),
        (UNAVAILABLE, False),
        (Answer(Status.UNKNOWN, b""), False),
        (Answer(Status.REFUSED, b"{}"), False),
    ],
)
def test_only_a_result_means_that_it_was_done(
    steered: Steered, answer: Answer, taken: bool
) -> None:
    steered.links.answer = lambda _: answer

    assert run(steered.actions.ask("n1", 7, OperationCode.DESCRIBE, b"{}")) is taken


def test_a_redirect_is_not_done_but_teaches_who_leads(steered: Steered) -> None:
    steered.links.answer = lambda _: redirect(partition(TABLE, 7), "n3", term=6)

    assert not run(steered.actions.execute(RemoveReplica(7, 1, EPOCHS, 2)))
    assert steered.view.leader(partition(TABLE, 7)) == "n3"


def test_an_empty_replica_goes_only_if_its_node_finds_it_so(steered: Steered) -> None:
    run(steered.actions.destroy("n3", ReplicaEmpty(7, 3)))

    assert steered.links.asked[0].members == {"replica_id": 3, "only_if_empty": True}
