"""Who sends what while a new replica is filled by table files, and when that ends."""

import pytest

from stator_core.features.global_tables.membership import copying
from stator_core.features.global_tables.membership.copying import Duty
from stator_core.model.replicas.agreement import Agreement, State
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.table_bodies import NOW


@pytest.fixture
def agreement():
    made = agreement_at("east", east=State.FILLING, north=State.ACTIVE)
    copying.propose(made, made.me, 10**6, 10**9, NOW)
    copying.begun(MUSIC, made, 3, NOW)
    return made


def duty_of(own, agreement, region="east"):
    return copying.duty(replica(Agreement(own, agreement.facts)), region)


def test_only_the_source_sends_to_the_new_replica(agreement):
    assert (duty_of("west", agreement), duty_of("north", agreement)) == (Duty.COPIES, Duty.WAITS)
    assert duty_of("west", agreement, "north") is Duty.SENDS


def test_nobody_waits_for_a_source_that_is_gone(agreement):
    agreement.move("west", State.GONE)

    assert duty_of("north", agreement) is Duty.SENDS


@pytest.mark.parametrize("lag, is_behind", [(11, True), (9, False), (0, False)])
def test_the_replica_is_behind_while_it_lacks_a_change_from_before_the_end(
    agreement, lag, is_behind
):
    assert copying.is_behind(agreement, agreement.me, lag, NOW + 50)

    copying.end(agreement, agreement.me, NOW + 60)

    assert copying.is_behind(agreement, agreement.me, lag, NOW + 70) == is_behind
