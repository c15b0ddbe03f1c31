"""What a person is told of a replica that a plain copy has replaced."""

from stator_core.features.global_tables.membership import strong
from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.lost_replicas import after_replacement, barred_name
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.table_bodies import NOW


def strong_replica(own):
    agreement = agreement_at(own, east=State.ACTIVE, south=State.ACTIVE)
    strong.found(agreement, "south", NOW)
    return strong.described(MUSIC, agreement, {}, NOW, "")


def test_the_command_goes_to_a_region_with_a_full_replica_that_stays():
    table = replica(agreement_at("west", east=State.FILLING, south=State.ACTIVE))

    said = after_replacement(table, "Copy")

    assert "plain table Copy" in said
    assert "--table-name Music --replica-updates 'Create={RegionName=west}' --region south" in said


def test_without_such_a_region_the_copy_is_to_be_kept():
    table = replica(agreement_at("west", east=State.FILLING, south=State.DELETING))

    said = after_replacement(table, "Copy")

    assert "keep it" in said
    assert "update-table" not in said


def test_a_strong_table_gets_no_new_replica():
    said = after_replacement(strong_replica("east"), "Copy")

    assert "`stator regions give-up east --table Music`" in said
    assert "update-table" not in said
    assert "the witness" in after_replacement(strong_replica("south"), "Copy")


def test_only_a_strong_table_s_name_is_barred_also_for_copies_of_its_copy():
    assert barred_name(replica(agreement_at("west", east=State.ACTIVE))) is None
    assert barred_name(strong_replica("east")) == "Music"
    assert barred_name(MUSIC.changed(name="Copy", barred_name="Music")) == "Music"
