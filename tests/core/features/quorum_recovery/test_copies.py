"""Which description of a table counts, and what its copy and it become."""

import json

from core.features.quorum_recovery.surveys import MUSIC
from stator_core.features.quorum_recovery import copies
from stator_core.model.evidence.purges import period_over
from stator_core.model.policies.documents import CLOSED
from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.replication import Replication
from stator_core.model.tables.table import Fill, ResourcePolicy, TableTrigger, TimeToLive

DENY = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:*", "Resource": MUSIC.arn}
SOURCE = MUSIC.changed(
    policies=(ResourcePolicy(json.dumps({"Version": "2012-10-17", "Statement": [DENY]}), "1"),),
    time_to_live=TimeToLive("until", "ENABLED", 0),
    triggers=(TableTrigger("uuid", None, 0),),
    deletion_protection=True,
    owner="team",
)
FILLED = MUSIC.changed(
    name=copies.unfinished_name("plan", MUSIC),
    identifier=70,
    table_id="filled",
    status="CREATING",
    fill=Fill(),
)


def copy_of(source):
    return copies.serving_copy(FILLED, source, copies.name_of_copy(source, "plan"), "new", 9.0)


def test_the_greatest_revision_counts_wherever_it_survives():
    later, missed = SOURCE.changed(revision=4), MUSIC.changed(identifier=100)
    gone = MUSIC.changed(identifier=99)

    assert copies.latest_tables([MUSIC], 100, [later, gone, missed]) == [later, missed]
    assert copies.latest_tables([later], 100, [MUSIC]) == [later]


def test_a_purge_that_any_survivor_knows_stands_and_unfinished_copies_are_no_sources():
    purged = table_purged(copies.kept_copy(MUSIC, MUSIC, 0)).changed(revision=4)

    assert copies.latest_tables([MUSIC, FILLED], 100, [purged]) == []


def test_of_two_namesakes_the_later_serves():
    later = MUSIC.changed(identifier=9, revision=8)

    assert copies.serving_identifiers([later, MUSIC, FILLED]) == {9}


def test_a_copy_has_its_sources_guards_but_nothing_that_deletes_or_sends():
    copy = copy_of(SOURCE)

    assert (copy.name, copy.arn, copy.table_id, copy.is_served) == ("Music", MUSIC.arn, "new", True)
    assert (copy.policies, copy.owner, copy.deletion_protection) == (SOURCE.policies, "team", True)
    assert (copy.expires_by, copy.triggers, copy.replaces) == (None, (), SOURCE.table_id)
    assert copy.first_table_id == "filled"
    assert copy_of(copy).lineage_id == copy.lineage_id == SOURCE.table_id


def test_the_copy_of_a_global_table_has_another_name_and_is_closed():
    copy = copy_of(SOURCE.changed(replication=Replication("eu-west-1", "group")))

    assert (copy.name, copy.replication, copy.replaces) == ("Music-recovered-plan", None, None)
    assert json.loads(copy.policy_text(None))["Statement"] == [CLOSED, DENY]


def test_any_policy_can_be_closed():
    varying = DENY | {"Resource": MUSIC.arn.replace("Music", "${aws:username}*")}
    source = MUSIC.changed(policies=(ResourcePolicy(json.dumps({"Statement": varying}), "7"),))

    for guarded, kept in (source, [varying]), (MUSIC, []):
        document = json.loads(copies.closed(FILLED, guarded).policy_text(None))
        assert document["Statement"] == [CLOSED, *kept]


def test_a_source_is_kept_without_an_end_and_a_deleted_tables_copy_for_a_day_at_least():
    assert copies.replaced(SOURCE, 5.0).deletion.is_endless
    kept = copies.kept_copy(copy_of(SOURCE), SOURCE, 5.0)
    assert period_over(kept, 86_404) is None and period_over(kept, 86_405)
