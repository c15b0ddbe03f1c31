"""The policies and the time to live of a table in a restored pool."""

import json

import pytest

from stator_core.clock import stamp_at
from stator_core.features.backups.archive import restored_settings
from stator_core.features.backups.archive.pool_plan import TablePlan
from stator_core.features.backups.archive.restored_settings import Descriptions
from stator_core.model.policies.documents import CLOSED, DENY_EVERYBODY
from stator_core.model.policies.resource_tags import ANY_TAG
from stator_core.model.tables.table import (
    KeyAttribute,
    KeySchema,
    ResourcePolicy,
    Table,
    TimeToLive,
)
from support.access.access_policies import allow, deny, document

KEY = (KeyAttribute("pk", "S"),)
PLAIN = Table("a", 1, "id", "arn", KeySchema(KEY), KEY, 1.0, "ACTIVE", latest_stream_label="s")
OPEN = document(allow(Principal="*"))


def test_a_table_is_last_as_the_newest_record_or_a_later_revision_has_it():
    second, third, other = (PLAIN.changed(revision=each, created=each) for each in (2, 3, 4))
    others = [third, second, other.changed(table_id="namesake")]

    assert restored_settings.last_of(PLAIN, [second], others) == [second, third]
    assert restored_settings.last_of(PLAIN, [third], others) == [third]


def test_a_deleted_policy_grants_nothing_but_a_stream_owes_nothing_to_older_items():
    policies = ResourcePolicy(OPEN, "1", "s"), ResourcePolicy(OPEN, "1")
    table = PLAIN.changed(policies=policies)

    def restored(of_items, later):
        return restored_settings.with_revocations(table, Descriptions(of_items, [later]))

    assert restored(table, table) == table
    assert restored(None, PLAIN).policies == ()
    assert restored(PLAIN, table).policies == policies[:1]


def test_the_stream_of_a_recovered_table_stands_for_that_of_its_source():
    def with_stream(table, label, *more):
        arn = f"arn:aws:dynamodb:eu:1:table/a/stream/{label}"
        text = document(*(each("dynamodb:*", arn, Principal="*") for each in (allow, *more)))
        policies = (ResourcePolicy(text, "1", label),)
        return table.changed(latest_stream_label=label, policies=policies)

    def restored(*more):
        copy = with_stream(PLAIN.changed(table_id="new", inherited_lineage_id="id"), "T2", *more)
        known = Descriptions(None, restored_settings.last_of(source, [copy], []))
        return json.loads(restored_settings.with_revocations(source, known).policy_text("T1"))

    source = with_stream(PLAIN, "T1")

    assert restored() == json.loads(source.policy_text("T1"))
    assert restored(deny) == json.loads(with_stream(PLAIN, "T1", deny).policy_text("T1"))


@pytest.mark.parametrize("tags, label", [("tags", None), ("stream_tags", "s")])
def test_other_tags_close_a_table_or_stream_to_all_whom_they_may_concern(tags, label):
    def added(table, *tags_read):
        known = Descriptions(None, [table.changed(**{tags: (("open", "no"),)})])
        closed = restored_settings.closed_if_retagged(table, known, set(tags_read))
        if closed == table:
            return None
        (policy,) = closed.policies
        assert policy.stream_label == label
        return json.loads(policy.document)["Statement"][-1]

    def guarded(effect, condition):
        text = document(effect(Principal="*", Condition=condition))
        return PLAIN.changed(policies=(ResourcePolicy(text, "1", label),))

    by_tag = {"Null": {"aws:ResourceTag/open": "false"}}
    by_variable = {"StringEquals": {"aws:username": "${aws:ResourceTag/Open}"}}
    by_other = guarded(deny, {"Null": {"aws:ResourceTag/team": "false"}})

    assert added(PLAIN) is added(PLAIN, "team") is added(by_other) is None
    assert added(PLAIN, "open") == added(PLAIN, ANY_TAG) == added(by_other, "open") == CLOSED
    assert added(guarded(allow, by_tag)) == added(guarded(allow, by_variable)) == CLOSED
    assert added(guarded(deny, by_tag)) == DENY_EVERYBODY


@pytest.mark.parametrize("seconds, is_foreign", [(9, True), (10, False)])
def test_without_a_record_of_the_items_the_time_to_live_is_judged_by_its_date(seconds, is_foreign):
    table = PLAIN.changed(time_to_live=TimeToLive("until", "ENABLED", 10.0004))
    plan, known = TablePlan("a", "line", stamp_at(seconds * 1000)), Descriptions(None, [])

    assert restored_settings.has_foreign_expiry(table, plan, known) is is_foreign
    assert not restored_settings.has_foreign_expiry(table, TablePlan("a"), known)
