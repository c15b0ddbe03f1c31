"""A wish means only the member whose TableId it names, and that only once."""

import pytest

from stator_core.features.global_tables.membership import membership, removal
from stator_core.model.replicas.agreement import Member, State
from support.global_tables.agreements import MUSIC, agreement_at
from support.table_bodies import NOW


@pytest.mark.parametrize(
    "table_ids, keys",
    [
        ({"east": "east", "north": "north"}, ["east", "north"]),
        ({"north": None}, []),
        ({"north": "an earlier table"}, []),
        ({"west": "north"}, []),
    ],
)
def test_region_and_table_id_must_both_match(table_ids, keys):
    agreement = agreement_at("east", east=State.ACTIVE, north=State.ACTIVE)

    assert [member.key for member in removal.named(agreement, table_ids)] == keys


def test_a_table_that_was_merged_after_its_return_is_not_named_again():
    agreement = agreement_at("west", north=State.ACTIVE)

    membership.note_return(agreement, agreement.member("north"), NOW)

    assert removal.named(agreement, {"north": "north"}) == []
    assert removal.in_region(agreement, "north") == [agreement.member("north")]


def test_of_two_members_in_one_region_only_the_named_one_goes():
    agreement = agreement_at("west", north=State.ACTIVE)
    agreement.add(Member("new", "north", "north:1", "new", "west", True, int(NOW * 1000) + 1))

    lost = removal.named(agreement, {"north": "north"})
    removal.give_up(MUSIC, agreement, lost, NOW)

    assert [member.key for member in agreement.others()] == ["new"]


def test_the_loss_of_the_last_full_replica_must_be_accepted_for_that_one():
    agreement = agreement_at("east", east=State.FILLING, north=State.FILLING)
    west, north = [agreement.member("west")], [agreement.member("north")]

    assert removal.needs_acceptance(agreement, west + north, north)
    assert not removal.needs_acceptance(agreement, west + north, west)
    assert not removal.needs_acceptance(agreement, north, [])
