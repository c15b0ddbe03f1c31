"""The steps of a seal."""

from dataclasses import replace

import pytest

from core.features.quorum_recovery.surveys import MUSIC, POOL, replica
from stator_core import records
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.system_partition.birth import successor_of
from stator_core.features.quorum_recovery import recovery
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal

SEALED, FINAL, ACCEPTED, CANCELLED = Seal
WHOLE = Recovery("0123456789ab", Scope.POOL, POOL, source_nodes=("c",))


@pytest.mark.parametrize(
    "stored, told, asked, decided",
    [
        (SEALED, FINAL, FINAL, FINAL),
        (SEALED, CANCELLED, CANCELLED, CANCELLED),
        (FINAL, CANCELLED, FINAL, CANCELLED),
        (CANCELLED, FINAL, CANCELLED, FINAL),
        (CANCELLED, SEALED, CANCELLED, CANCELLED),
        (FINAL, SEALED, FINAL, FINAL),
        (FINAL, ACCEPTED, FINAL, ACCEPTED),
        (ACCEPTED, CANCELLED, ACCEPTED, ACCEPTED),
    ],
)
def test_only_the_job_changes_a_seal_a_second_time(stored, told, asked, decided):
    pair = replace(WHOLE, seal=stored), replace(WHOLE, seal=told)

    assert recovery.advanced(*pair, is_decided=False).seal is asked
    assert recovery.advanced(*pair, is_decided=True).seal is decided


def test_the_first_successor_stays_and_names_its_recovery():
    first, second = (successor_of(POOL, now, "f" * 8 + WHOLE.plan_id) for now in (1e9, 2e9))

    stored = recovery.advanced(WHOLE, replace(WHOLE, successor=first), is_decided=False)
    stored = recovery.advanced(stored, replace(WHOLE, successor=second), is_decided=False)

    assert stored.successor == first and recovery.plan_id_of(first) == WHOLE.plan_id


def test_an_accepted_pool_stays_sealed_and_an_accepted_table_does_not():
    state = PartitionState(replica("a").descriptor, MUSIC)
    of_table = replace(WHOLE, scope=Scope.TABLES, tables=(MUSIC.identifier,))

    assert [replace(WHOLE, seal=seal).holds(None) for seal in Seal] == [True, True, True, False]
    assert [seal for seal in Seal if replace(of_table, seal=seal).holds(state)] == [SEALED, FINAL]
    assert not of_table.holds(None) and not replace(of_table, tables=(99,)).holds(state)


def test_a_node_forgets_old_recoveries_but_none_that_holds_a_source():
    ended = [replace(WHOLE, plan_id=str(n), confirmed_at=n + 1, seal=CANCELLED) for n in range(20)]

    assert recovery.without_oldest([*ended, WHOLE]) == [WHOLE, *ended[-recovery.ENDED_KEPT :]]


def test_the_sources_are_asked_first():
    assert WHOLE.in_order("bca") == ["c", "a", "b"]


def test_the_stored_members_are_those_of_version_1():
    assert records.to_json(replace(WHOLE, incarnation="i")) == {
        "plan_id": "0123456789ab",
        "scope": "POOL",
        "incarnation": "i",
        "confirmed_at": 0.0,
        "confirmed_by": "",
        "is_audited": False,
        "accepts_empty": False,
        "tables": [],
        "indexes": [],
        "token_partitions": None,
        "source_nodes": ["c"],
        "nodes_needed": 0,
        "bytes_needed": 0,
        "seal": "SEALED",
        "successor": "",
        "first_nodes": [],
        "given_up": [],
    }


def test_a_cancellation_passes_only_from_or_to_a_source():
    assert [WHOLE.cancels_between(*pair) for pair in ("ac", "ca", "ab")] == [True, True, False]
