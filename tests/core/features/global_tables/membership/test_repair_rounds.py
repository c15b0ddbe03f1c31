"""A tombstone that is forgotten too early lets a deleted item come back."""

import pytest

from stator_core.clock import stamp_at
from stator_core.features.global_tables.membership import repair_rounds
from stator_core.model.replicas.agreement import State
from stator_core.model.tables.replication import Peer
from support.global_tables.agreements import agreement_at
from support.table_bodies import DAY, NOW


def day(number):
    return int((NOW + number * DAY) * 1000)


def compared(**days):
    agreement = agreement_at("west", east=State.ACTIVE)
    for key, number in days.items():
        agreement.put(f"compared:{key}", day(number), NOW)
    return agreement


@pytest.mark.parametrize(
    "days, slowest",
    [({"west": 50, "east": 40}, 40), ({"west": 40, "east": 900}, 40), ({"west": 50}, 0)],
)
def test_tombstones_stay_for_35_days_before_the_slowest_members_round(days, slowest):
    assert repair_rounds.forgets_before(compared(**days), NOW + 50 * DAY) == stamp_at(
        day(slowest - 35)
    )


def test_rounds_from_the_future_let_nothing_be_forgotten():
    assert repair_rounds.forgets_before(compared(west=900, east=900), NOW) == 0


def test_a_replica_that_is_put_back_beyond_the_tombstones_is_too_old():
    merged = compared(west=40, east=50)

    assert repair_rounds.is_too_old(compared(west=4), merged)
    assert not repair_rounds.is_too_old(compared(west=5), merged)


@pytest.mark.parametrize("days, is_old", [(-1, True), (0, False), (6.9, False), (7, True)])
def test_a_round_is_repeated_after_a_week_or_if_the_clock_was_ahead(days, is_old):
    assert repair_rounds.is_old(Peer("east", "", "", round=day(0)), NOW + days * DAY) == is_old


def test_a_backlog_is_dropped_only_with_a_new_round_even_in_the_same_millisecond():
    before = Peer("east", "", "", round=day(0))

    after = repair_rounds.without_backlog(before, NOW)

    assert after.since != before.since and after.round != before.round
