"""What counts as evidence for deleting a volume, and what does not."""

from dataclasses import replace

import pytest

from samples.sample_pool import a_pool, observed, with_claim, with_node, with_pod
from stator_core.problems import Cause, PartProblem
from stator_operator.pools import evidence
from stator_operator.pools.observation import ObservedNode

POD, OTHER = "default-zone-1-0", "default-zone-2-0"
DOWN = with_node(observed(a_pool(), leaderless=0), POD, is_heard=False)
REBUILT = with_node(DOWN, POD, replicas=0)
DAMAGE = PartProblem("storage", OTHER, "zone-2", f"node-{OTHER}", Cause.FILE_DAMAGED.value, "")
UNMET = ObservedNode("unmet", "", "", is_heard=False, replicas=1)


@pytest.mark.parametrize(
    "world",
    [
        DOWN,
        with_node(DOWN, POD, is_given_up=True),
        with_node(REBUILT, POD, needed=1),
        with_node(REBUILT, POD, is_heard=True),
        replace(REBUILT, nodes=None),
        replace(REBUILT, nodes=()),
        replace(REBUILT, nodes=(*REBUILT.nodes, UNMET)),
        replace(REBUILT, lacking=None),
        replace(REBUILT, lacking=1),
        replace(REBUILT, unseen_kept=("Music",)),
        replace(REBUILT, problems=(DAMAGE,)),
    ],
)
def test_three_copies_elsewhere_must_be_known_and_whole(world):
    assert evidence.copies_elsewhere(world.claims[0], REBUILT).uid == f"claim-{POD}"
    assert evidence.copies_elsewhere(world.claims[0], world) is None


def unusable(world):
    return evidence.unusable(world.claims[0], world.pods[0], world)


@pytest.mark.parametrize(
    "world, reason",
    [
        (with_pod(DOWN, 0, is_to_be_replaced=True), "a person asked"),
        (with_claim(DOWN, POD, is_ending=True), "a person asked"),
        (with_pod(DOWN, 0, refusal="FileDamaged: 7.sst"), "damaged file: 7.sst"),
        (with_claim(DOWN, POD, deleted_machine="m-1"), "Node m-1"),
    ],
)
def test_an_unusable_volume_goes_while_every_partition_keeps_a_majority(world, reason):
    assert reason in unusable(replace(world, lacking=4)).reason
    assert unusable(replace(with_node(world, POD, needed=1), leaderless=1)) is None
    assert unusable(replace(world, nodes=None, leaderless=None)) is None


def test_neither_a_timeout_nor_the_deleted_machine_of_a_node_that_answers_is_evidence():
    assert unusable(with_pod(DOWN, 0, lost_seconds=1e9, blocked_seconds=1e9)) is None
    assert unusable(with_claim(observed(a_pool()), POD, deleted_machine="m-1")) is None


def test_a_pool_is_empty_only_by_the_word_of_a_supervisor_that_hears_its_nodes():
    assert len(evidence.pool_emptied("Music", [], DOWN)) == 3
    assert evidence.pool_emptied("Music", ["Music"], DOWN) is None
    assert evidence.pool_emptied("Music", [], replace(DOWN, nodes=())) is None
