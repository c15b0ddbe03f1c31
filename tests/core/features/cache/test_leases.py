"""When a lease runs, lapses, runs again and ends."""

import math

import pytest

from stator_core.features.cache.leases import (
    FORGET_SECONDS,
    LEASE_SECONDS,
    RENEW_SECONDS,
    USED_SECONDS,
    Grant,
    Leases,
)

LOW, HIGH = Grant(1, 10, 7, 0, 50), Grant(2, 11, 7, 50, 100)


@pytest.fixture
def leases():
    made = Leases()
    made.granted("one", LOW, 0.0)
    made.granted("two", HIGH, 0.0)
    return made


def test_a_lease_runs_from_when_it_was_asked_for(leases):
    assert leases.is_running(1, LEASE_SECONDS - 0.01)
    assert not leases.is_running(1, LEASE_SECONDS)
    assert leases.over([1], 0, 1, LEASE_SECONDS) is None


def test_leases_must_leave_no_gap(leases):
    assert [each.grant for each in leases.over([1, 2], 0, 100, 1.0)] == [LOW, HIGH]
    assert leases.over([1], 0, 100, 1.0) is None
    assert leases.over([2], 49, 50, 1.0) is None
    assert leases.over([1, 3], 0, 100, 1.0) is None


def test_a_lapsed_lease_runs_again_by_the_same_grant_and_a_late_answer_shortens_none(leases):
    (lease,) = leases.over([1], 0, 1, 1.0)

    leases.granted("one", LOW, 60.0)
    leases.granted("one", LOW, 30.0)

    assert lease.until == 60.0 + LEASE_SECONDS


@pytest.mark.parametrize(
    "end",
    [
        lambda it: it.granted("one", LOW._replace(number=12), 1.0),
        lambda it: it.granted("another", LOW, 1.0),
        lambda it: it.revoked("one", LOW),
        lambda it: it.end_session("one"),
    ],
)
def test_an_ended_lease_never_runs_again(leases, end):
    (lease,) = leases.over([1], 0, 1, 1.0)

    end(leases)
    leases.granted("one", LOW, 1.0)

    assert lease.until == -math.inf
    assert leases.is_running(2, 1.0)


def test_a_late_revocation_leaves_the_next_lease_alone(leases):
    leases.revoked("another", LOW)
    leases.revoked("one", LOW._replace(number=9))

    assert leases.is_running(1, 1.0)


def test_leases_are_renewed_while_they_are_used_and_forgotten_in_the_end(leases):
    assert leases.due(RENEW_SECONDS / 2) == []
    leases.over([2], 50, 51, 1.0)

    assert leases.due(1.0) == [LOW, HIGH]
    assert leases.due(USED_SECONDS + 0.5) == [HIGH]
    assert (leases.due(FORGET_SECONDS + 1), len(leases)) == ([], 0)


def test_a_revocation_of_a_lease_that_is_not_held_changes_nothing(leases):
    leases.revoked("one", LOW._replace(partition_id=3))

    assert len(leases) == 2


def test_a_lease_that_was_just_renewed_is_not_due(leases):
    leases.granted("one", LOW, 5.0)

    assert leases.due(5.0 + RENEW_SECONDS / 2) == [HIGH]


def test_an_unused_lease_is_not_renewed_and_is_kept_for_as_long_as_its_node_keeps_it():
    held = Leases()
    held.granted("one", LOW, 1_000.0)
    assert held.due(1_000 + USED_SECONDS) == held.due(1_000 + FORGET_SECONDS) == []
    assert len(held) == 1
