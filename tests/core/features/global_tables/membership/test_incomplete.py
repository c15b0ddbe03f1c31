"""Which Regions can be given up without losing items, and where a loss is remembered."""

import pytest

from stator_core.features.global_tables.membership import incomplete
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.marks import INCOMPLETE
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import from_json, to_json
from support.global_tables.agreements import agreement_at, replica
from support.table_bodies import NOW


@pytest.mark.parametrize(
    "east, north, given_up, is_loss",
    [
        (State.FILLING, State.FILLING, ["west"], True),
        (State.FILLING, State.FILLING, ["north"], False),
        (State.FILLING, State.FILLED, ["west"], False),
        (State.FILLING, State.LEAVING, ["west"], False),
        (State.FILLING, State.ACTIVE, ["west", "north"], True),
        (State.FILLED, State.FILLING, ["west"], False),
    ],
)
def test_items_are_lost_with_the_last_replica_that_was_filled(east, north, given_up, is_loss):
    assert incomplete.loses_items(agreement_at("east", east=east, north=north), given_up) == is_loss


def test_a_replica_that_leaves_before_it_is_filled_is_marked_and_fills_no_other():
    agreement = agreement_at("east", east=State.FILLING, north=State.FILLING)
    before = replica(agreement)

    agreement.move("east", State.LEAVING)
    after = from_json(to_json(replica(agreement, before)))

    assert (before.marks.get(INCOMPLETE), after.marks.get(INCOMPLETE)) == (None, Mark("west", NOW))
    assert incomplete.loses_items(Agreement("north", Agreement.of(after).facts), ["west"])


def test_a_replica_that_loses_its_source_is_active_only_when_gateways_serve_it():
    agreement = agreement_at("east", east=State.FILLING)
    before = replica(agreement).changed(status="ACTIVE", change_under_way=None)

    agreement.move("west", State.GONE)
    after = replica(agreement, before)

    assert (before.is_served, after.is_served, after.shown_status) == (False, True, "UPDATING")
