"""Whether a pool is whole: what is away, behind or unknown counts as lacking."""

from __future__ import annotations

from typing import Any

import pytest

from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.problems import PartProblem
from stator_node.features.operator_api.pool_facts import LAG_ENTRIES_MAX, is_lacking, pool_facts

STATES = {"n1": "ALIVE", "n2": "ALIVE", "n3": "DRAINING", "n4": "SUSPECT"}


def replica(node_id: str, lag: int | None = 0, role: str = "VOTER") -> dict[str, Any]:
    return {"node_id": node_id, "role": role, "lag": lag}


def partition(*replicas: dict[str, Any], start: int = 0, end: int = HASH_SPACE) -> dict[str, Any]:
    return {
        "partition_id": start + 1,
        "table": "Music",
        "range": [f"{start:017x}", f"{end:017x}"],
        "range_epoch": 1,
        "size_bytes": end - start,
        "leader": "n1",
        "replicas": list(replicas or (replica("n1"), replica("n2"), replica("n3"))),
    }


def counts(*partitions: dict[str, Any], tables: tuple[str, ...] = ("Music",)) -> dict[str, int]:
    nodes = [{"node_id": node_id, "state": state} for node_id, state in STATES.items()]
    found: dict[str, int] = pool_facts("c", nodes, list(partitions), tables, [])["partitions"]
    return found


def test_three_voters_that_serve_and_keep_up_are_whole() -> None:
    assert not is_lacking(partition(), STATES)
    assert not is_lacking(
        partition(replica("n1"), replica("n2", LAG_ENTRIES_MAX), replica("n3")), STATES
    )
    more = (replica("n1"), replica("n2"), replica("n3"), replica("n4", None, "LEARNER"))
    assert not is_lacking(partition(*more), STATES)


@pytest.mark.parametrize(
    "third",
    [
        replica("n4"),
        replica("gone"),
        replica("n3", None),
        replica("n3", LAG_ENTRIES_MAX + 1),
        replica("n3", 0, "LEARNER"),
    ],
    ids=["silent", "unknown", "unheard", "behind", "learner"],
)
def test_a_voter_that_is_away_or_behind_is_lacking(third: dict[str, Any]) -> None:
    assert is_lacking(partition(replica("n1"), replica("n2"), third), STATES)


def test_the_system_partition_must_be_whole_too_but_is_not_in_the_total() -> None:
    short = partition(replica("n1"), replica("n2"), replica("n4"))
    system = short | {"table": "stator:system"}
    assert counts(partition(), system) == {"total": 1, "leaderless": 0, "lacking": 1}
    assert counts(short, system) == {"total": 1, "leaderless": 0, "lacking": 1}


@pytest.mark.parametrize(
    "led, lacking",
    [
        (partition() | {"range_epoch": 2}, 0),
        (partition() | {"range_epoch": 0}, 1),
        (partition(end=8) | {"range_epoch": 2}, 1),
        (partition() | {"range_epoch": 2, "table": "Films"}, 1),
    ],
    ids=["merged", "just split", "a neighbour", "another table"],
)
def test_a_partition_that_was_merged_after_its_node_was_lost_lacks_nothing(led, lacking):
    assert counts(led, partition(start=8) | {"leader": None}, tables=())["lacking"] == lacking


def test_the_largest_partition_is_reported():
    lines = [partition(end=3), partition(start=3, end=8)]
    assert pool_facts("c", [], lines, (), [])["largest_partition_bytes"] == 5


def test_a_partition_without_a_leader_is_lacking() -> None:
    assert is_lacking(partition() | {"leader": None}, STATES)
    assert counts(partition() | {"leader": None}) == {"total": 1, "leaderless": 1, "lacking": 1}


def test_hashes_that_nobody_is_seen_to_hold_are_lacking() -> None:
    half = HASH_SPACE // 2

    assert counts() == {"total": 1, "leaderless": 1, "lacking": 1}
    assert counts(partition() | {"table": "Music (deleted)"}, tables=())["total"] == 0
    assert counts(tables=()) == {"total": 0, "leaderless": 0, "lacking": 0}
    assert counts(partition()) == {"total": 1, "leaderless": 0, "lacking": 0}
    assert counts(partition(end=half))["lacking"] == 1
    assert counts(partition(start=half))["lacking"] == 1
    assert counts(partition(start=half), partition(end=half))["lacking"] == 0
    assert counts(partition(), tables=("Music", "Music/ByYear"))["leaderless"] == 1


def nodes(*partitions: dict[str, Any]) -> dict[str, dict[str, Any]]:
    lines = [{"node_id": node_id, "state": state} for node_id, state in STATES.items()]
    found = pool_facts("c", lines, list(partitions), (), [])["nodes"]
    return {each["node_id"]: each for each in found}


def test_a_node_is_needed_where_the_others_are_no_majority() -> None:
    whole = nodes(partition())
    assert {key: each["needed"] for key, each in whole.items()} == dict.fromkeys(STATES, 0)
    assert {key: each["named"] for key, each in whole.items()} == {"n1": 1, "n2": 1, "n3": 1} | {
        "n4": 0
    }

    one_away = nodes(partition(replica("n1"), replica("n2"), replica("n4", None)))
    assert (one_away["n1"]["needed"], one_away["n2"]["needed"]) == (1, 1)
    assert one_away["n4"]["needed"] == 0

    one_behind = nodes(partition(replica("n1"), replica("n2"), replica("n3", LAG_ENTRIES_MAX + 1)))
    assert (one_behind["n1"]["needed"], one_behind["n3"]["needed"]) == (1, 0)


def test_a_learner_is_no_good_copy() -> None:
    lines = (replica("n1"), replica("n2"), replica("n4", None), replica("n3", 0, "LEARNER"))

    assert nodes(partition(*lines))["n1"]["needed"] == 1


def test_without_a_leader_every_copy_is_needed() -> None:
    """What nobody leads, nobody knows to be whole: its replicas have no lag."""
    lines = [replica(each, None) for each in ("n1", "n2", "n3")]
    found = nodes(partition(*lines) | {"leader": None})

    assert [found[each]["needed"] for each in ("n1", "n2", "n3")] == [1, 1, 1]


def test_a_member_that_nobody_has_met_is_a_node_too() -> None:
    found = nodes(partition(replica("n1"), replica("gone", None), replica("n4", None)))["gone"]

    assert (found["state"], found["named"], found["needed"]) == ("REMOVED", 1, 1)


@pytest.mark.parametrize(
    "cause, needed, lacking", [("DiskHanging", 1, 1), ("FileDamaged", 1, 0), ("LinkCut", 0, 0)]
)
def test_no_volume_goes_in_reliance_on_a_hanging_or_damaged_one(cause, needed, lacking) -> None:
    nodes = [{"node_id": each, "state": "ALIVE"} for each in ("n1", "n2", "n3")]
    problem = PartProblem("storage", "pod", "z2", "n2", cause, "")

    facts = pool_facts("c", nodes, [partition()], ["Music"], [], [problem])

    assert [each["needed"] for each in facts["nodes"]] == [needed, 0, needed]
    assert facts["partitions"]["lacking"] == lacking


def test_a_kept_partition_without_a_leader_holds_up_no_restart_but_its_nodes_are_needed() -> None:
    kept = partition(replica("n1", None), replica("n4", None)) | {"table": "Music (deleted)"}
    facts = pool_facts("c", [], [kept | {"leader": None}], (), [])

    assert facts["partitions"]["lacking"] == 0 and all(each["needed"] for each in facts["nodes"])
    assert counts(kept, tables=())["lacking"] == 1
