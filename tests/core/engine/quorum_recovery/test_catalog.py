"""What a catalog that has gone back in time adopts from the partitions."""

import pytest

from stator_core.engine.quorum_recovery.catalog import Corrections, Description, corrections
from stator_core.model.replicas.agreement import State
from stator_core.model.tables.deleted import table_deleted, table_purged
from stator_core.model.tables.replication import Replication
from stator_core.model.tables.revisions import in_force
from stator_core.model.tables.status import table_active
from stator_core.model.tables.table import Fill, ResourcePolicy, TimeToLive
from support.deleted_tables.kept_tables import deleting, kept, undeleted
from support.engine.partition_states import INDEXED, MUSIC, streaming, table_of
from support.global_tables.agreements import agreement_at, replica

OLD = MUSIC.table.changed(status="ACTIVE")
NAME, WITH_INDEX = OLD.name, table_active(INDEXED)
STREAMING = streaming("2030").changed(status="ACTIVE")
EXPIRING = OLD.changed(time_to_live=TimeToLive("t", "ENABLED", 4.0))
DENYING = OLD.changed(policies=(ResourcePolicy("a Deny", "1"),), revision=1)


def later(table, revision=1):
    return table.changed(revision=revision)


def corrected(recorded, *recovered, intact=None, next_identifier=4, copied=()):
    described = [*map(Description, recovered), *([Description(intact, True)] if intact else [])]
    tables = [recorded] if recorded else []
    return corrections(tables, next_identifier, described, copied, kept_from=2_000.0)


@pytest.mark.parametrize(
    "older, newer",
    [
        (OLD, DENYING),
        (EXPIRING, OLD.changed(time_to_live=TimeToLive("t", "DISABLED", 5.0))),
        (OLD, OLD.changed(status="DELETING")),
        (OLD, OLD.changed(deletion_protection=True)),
        (OLD.changed(deletion_protection=True), OLD),
        (OLD, WITH_INDEX),
        (WITH_INDEX, OLD),
        (OLD, STREAMING),
        (STREAMING, replica(agreement_at("west", STREAMING, east=State.ACTIVE), STREAMING)),
        (STREAMING, STREAMING.changed(stream=None)),
        (OLD.changed(status="CREATING", fill=Fill()), OLD),
    ],
)
def test_a_newer_change_is_adopted_and_never_an_older_one(older, newer):
    newer = later(newer)

    assert corrected(older, older, newer, older).tables == {NAME: newer}
    assert corrected(newer, older).tables == corrected(newer, intact=older).tables == {NAME: newer}


def test_a_partition_that_kept_its_majority_confirms_its_table():
    newer = EXPIRING.changed(key_name="new", archive_timeline="t", recovery_days=7, revision=1)

    found = corrected(OLD, OLD, intact=newer)

    assert (found.tables, found.unconfirmed) == ({NAME: newer}, set())
    assert found.notes[NAME].endswith("time to live, point-in-time recovery, encryption key")
    assert corrected(newer, intact=OLD).tables[NAME].recovery_days == 7
    assert corrected(newer, OLD, intact=newer) == Corrections({NAME: newer})


def test_only_an_intact_partition_proves_that_point_in_time_recovery_was_switched_off():
    archived = OLD.changed(archive_timeline="t", recovery_days=7)

    assert corrected(archived, later(OLD)).tables == {NAME: archived}
    assert corrected(archived, later(OLD), intact=later(OLD)).tables == {NAME: OLD}


def test_a_table_that_nothing_confirms_is_named_and_expires_nothing():
    found = corrected(EXPIRING, EXPIRING)

    assert (found.tables[NAME].expires_by, found.unconfirmed) == (None, {NAME})
    assert "resource policies" in found.notes[NAME] and "by t is switched off" in found.notes[NAME]


def test_the_supervisors_copy_gives_a_deny_back_but_not_to_a_namesake():
    assert corrected(OLD, OLD, copied=[DENYING]).tables == {NAME: DENYING}
    assert corrected(OLD, OLD, copied=[DENYING.changed(table_id="other")]).tables == {NAME: OLD}
    assert corrected(later(OLD, 2), OLD, copied=[DENYING]).tables == {NAME: OLD}
    assert corrected(OLD, OLD, copied=[deleting(OLD)]).tables == {NAME: OLD}


def test_the_supervisors_copy_ends_no_fill_whose_items_the_survivors_may_lack():
    filling = OLD.changed(status="CREATING", fill=Fill())

    found = corrected(filling, filling, copied=[DENYING])

    assert found.tables == {NAME: filling.changed(policies=DENYING.policies)}


def test_a_new_table_stays_creating_until_all_its_partitions_exist():
    creating = OLD.changed(status="CREATING")

    assert corrected(creating, intact=in_force(creating)).tables == {NAME: creating}


def test_a_provisional_copy_does_not_make_a_provisional_record():
    copy = in_force(OLD.changed(status="CREATING"))

    assert corrected(None, intact=copy, next_identifier=3).tables == {NAME: OLD}


def test_a_table_that_was_made_again_replaces_its_namesake_whose_stream_stays():
    deleted = later(table_deleted(STREAMING.changed(status="DELETING")))

    found = corrected(STREAMING, STREAMING, deleted, later(table_of(9), 2))

    assert (found.tables[NAME].identifier, found.deleted) == (9, {3: deleted})
    assert corrected(None, OLD) == Corrections({})


KEPT, BACK = kept(WITH_INDEX), undeleted(WITH_INDEX)


def with_kept(recorded, *recovered, intact=None):
    """The recovery is at 2,000 s, long after the period of `KEPT` has ended."""
    described = [*map(Description, recovered), *([Description(intact, True)] if intact else [])]
    named, deleted = ([], [recorded]) if recorded.status == "DELETED" else ([recorded], [])
    return corrections(named, 5, described, deleted=deleted, kept_from=2_000.0)


@pytest.mark.parametrize("stale", [WITH_INDEX, deleting(WITH_INDEX), KEPT])
def test_an_undeletion_holds_whoever_has_missed_it(stale):
    for found in (with_kept(stale, stale, BACK), with_kept(BACK, stale)):
        assert (found.tables, found.deleted) == ({"Back": BACK}, {})


def test_a_deletion_that_the_catalog_has_missed_keeps_the_items():
    assert with_kept(WITH_INDEX, intact=KEPT).deleted == {3: KEPT}
    assert with_kept(WITH_INDEX, deleting(WITH_INDEX)).tables[NAME].is_kept


def test_a_purge_holds_whoever_has_missed_it():
    purged = later(table_purged(KEPT), 3)

    assert with_kept(KEPT, purged, intact=KEPT).deleted == {3: purged}
    assert with_kept(purged, intact=KEPT).deleted == {3: purged}


def test_only_a_kept_table_that_nothing_confirms_gets_its_period_again():
    found = with_kept(KEPT, KEPT)

    assert found.deleted[3].deletion.kept_until == 2_060.0
    assert "period begins again" in found.notes[f"{NAME} (deleted)"]
    assert with_kept(KEPT, intact=KEPT) == Corrections({}, {3: KEPT})


def test_the_table_that_took_a_name_last_has_it_and_the_other_is_kept():
    found = with_kept(KEPT, table_of(9).changed(status="ACTIVE"), undeleted(WITH_INDEX, NAME))

    assert found.tables[NAME].identifier == 3 and found.deleted[9].is_kept


def test_a_table_that_has_lost_its_name_remembers_its_recovery_and_its_replicas():
    lost = OLD.changed(recovery_days=7, replication=Replication("eu-west-2"))

    deletion = with_kept(lost, lost, table_of(9)).deleted[3].deletion

    assert (deletion.recovery_days, deletion.was_replica) == (7, True)
