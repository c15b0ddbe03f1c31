"""Dead letters are guarded by every table that may have filled them."""

import pytest

from stator_core.features.access.authorization.copies import on_sources
from stator_core.features.access.authorization.evaluator import Evaluator
from stator_core.features.access.authorization.required import (
    ARCHIVED_TABLE,
    KEPT_TABLE,
    Permission,
)
from stator_core.features.backups.requests.restore_all import guarded_as
from stator_core.features.triggers import dead_letters
from stator_core.model.policies.context import EPOCH_TIME
from stator_core.model.policies.principal import administrator
from stator_core.model.tables.deletion import Deletion, FormerTable, Undeletion
from stator_core.model.tables.description import stream_label
from stator_core.model.tables.table import ResourcePolicy
from support.access.access_policies import allow, deny, document, user
from support.access.readers import READERS
from support.access.required import lookup_of
from support.table_bodies import ACCOUNT, active, create_body

ANN, DAY = user(ACCOUNT, allow()), 86_400
DENYING = (ResourcePolicy(document(deny(Principal={"AWS": ANN.arn})), "1"),)


def table(name="Pay", identifier=1, created=0, **members):
    made = active(create_body(TableName=name))
    table_id = f"{identifier:08x}-id"
    return made.changed(identifier=identifier, table_id=table_id, created=created, **members)


def letters_of(name, source=None, **members):
    made = active(dead_letters.definition(name) | members)
    return made.changed(identifier=9, created=10, letters_of=(source or table()).lineage_id)


LETTERS = letters_of("Pay")


def refusal(who, *tables, deleted=(), now=100, operation="Scan", **members):
    lookup = lookup_of(*tables, deleted=lambda: deleted, **members)
    needs = READERS[operation]({"TableName": tables[0].name}, lookup)
    found = (
        Evaluator(9).refusal(who, need, {EPOCH_TIME: str(now)})
        for need in needs + on_sources(needs, lookup)
    )
    return next((each.message for each in found if each), None)


def test_the_refusal_says_what_is_needed_and_a_description_needs_nothing():
    assert refusal(ANN, LETTERS, table()) is None
    assert "needs dynamodb:Scan on it" in refusal(ANN, LETTERS, table(policies=DENYING))
    assert refusal(ANN, LETTERS, table(policies=DENYING), operation="DescribeTable") is None


def test_a_deleted_table_guards_them_and_a_forgotten_one_leaves_them_to_administrators():
    assert refusal(ANN, LETTERS, deleted=[table()]) is None
    assert refusal(ANN, LETTERS, deleted=[table(policies=DENYING)])
    assert "Ask an administrator" in refusal(ANN, LETTERS)
    assert refusal(administrator(ACCOUNT), LETTERS) is None


@pytest.mark.parametrize("created", [5, 50])
def test_another_table_of_the_name_never_opens_them(created):
    other = table(identifier=2, created=created)

    assert "Ask an administrator" in refusal(ANN, LETTERS, other, now=17 * DAY)
    assert refusal(ANN, LETTERS, other, deleted=[table(policies=DENYING)])
    assert refusal(ANN, LETTERS, other.changed(policies=DENYING), deleted=[table()]) is None


@pytest.mark.parametrize("mark", [None, dead_letters.SHARED])
def test_letters_without_a_source_are_for_administrators(mark):
    assert "Ask an administrator" in refusal(ANN, LETTERS.changed(letters_of=mark), table())


@pytest.mark.parametrize("name, identifier", [("Pay", 1), ("Pay", 2), ("Other", 1)])
def test_an_undeleted_table_opens_only_its_own_letters_of_its_present_name(name, identifier):
    first = table(identifier=identifier).table_id
    undeletion = Undeletion(1, first, (FormerTable("Pay", first, "", 50),))
    back = table(name, identifier, 50, undeletion=undeletion).changed(table_id="new")

    assert (refusal(ANN, LETTERS, back) is None) == ((name, identifier) == ("Pay", 1))


def test_a_restored_pool_keeps_the_source_of_its_letters():
    source = guarded_as(table(identifier=12), table())
    letters = guarded_as(LETTERS.changed(letters_of=None), LETTERS)

    assert refusal(ANN, letters, guarded_as(table(identifier=13), source)) is None


def test_of_long_names_that_are_cut_to_the_same_only_the_source_counts():
    one, other = "x" * 250 + "a", "x" * 250 + "b"

    assert refusal(ANN, letters_of(one), table(one), table(other, 2, policies=DENYING)) is None
    assert refusal(ANN, letters_of(one), table(one, policies=DENYING), table(other, 2))
    assert refusal(ANN, letters_of(one), table(other, 2))
    assert refusal(ANN, letters_of(one), is_remote=True, has_regions=True)


def test_an_undeletion_or_a_restore_is_not_judged_by_the_present_table_of_the_name():
    deletion = Deletion(20, "REQUESTED", "DeleteTable", kept_until=DAY)
    forgotten = letters_of("Pay", table(identifier=2))

    def is_refused(kind, *kept):
        deleted = [each.changed(identifier=5, deletion=deletion) for each in kept]
        lookup = lookup_of(LETTERS, table(), deleted=lambda: deleted)
        need = lookup.looked_up(Permission("dynamodb:Scan", LETTERS.arn), kind, LETTERS.name)
        return any(Evaluator(9).refusal(ANN, each, {}) for each in on_sources([need], lookup))

    assert not is_refused(KEPT_TABLE, LETTERS)
    assert is_refused(KEPT_TABLE, forgotten) and is_refused(KEPT_TABLE)
    assert is_refused(ARCHIVED_TABLE)


def test_the_letters_of_letters_are_guarded_by_the_first_table():
    second = letters_of(LETTERS.name, LETTERS).changed(identifier=10)

    assert refusal(ANN, second, LETTERS, table()) is None
    assert refusal(ANN, second, LETTERS, table(policies=DENYING))


def test_somebodys_own_table_of_such_a_name_is_like_any_other():
    assert refusal(ANN, table("jobs.dead-letters")) is None


@pytest.mark.parametrize(
    "action, part",
    [
        ("GetRecords", lambda moment: f"stream/{stream_label(moment)}"),
        ("RestoreTableFromBackup", lambda moment: f"backup/{moment * 1000:014d}-5c1d90ae"),
    ],
)
def test_such_a_table_opens_its_own_streams_and_backups_but_no_earlier_ones(action, part):
    own = table(LETTERS.name, identifier=12, created=50)

    def is_refused(moment):
        need = Permission(f"dynamodb:{action}", f"{own.arn}/{part(moment)}")
        besides = on_sources([need], lookup_of(own, table(policies=DENYING)))
        return any(Evaluator(9).refusal(ANN, each, {}) for each in besides)

    assert (is_refused(49), is_refused(50)) == (True, False)


@pytest.mark.parametrize("name", dead_letters.Source.of(table()).table_names)
def test_the_callers_own_policies_guard_those_of_another_region(name):
    letters = letters_of("Pay", TableName=name)
    denied = user(ACCOUNT, allow(), deny(resource="arn:aws:dynamodb:*:*:table/Pay"))

    assert refusal(ANN, letters, is_remote=True, has_regions=True) is None
    assert refusal(denied, letters, is_remote=True, has_regions=True)


def test_a_backup_stays_guarded_when_the_table_of_letters_is_gone():
    need = Permission("dynamodb:RestoreTableFromBackup", f"{LETTERS.arn}/backup/1")

    for tables in ([], [table(policies=DENYING)], [table(identifier=2)]):
        besides = on_sources([need], lookup_of(*tables))
        assert any(Evaluator(9).refusal(ANN, each, {}) for each in besides)


@pytest.mark.parametrize("operation", ["StatorListHotKeys", "StatorListConflicts"])
@pytest.mark.parametrize(
    "statements",
    [
        [allow(), deny("dynamodb:GetItem")],
        [allow(Condition={"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "ann"}})],
    ],
)
def test_what_shows_keys_is_refused_to_whoever_is_kept_from_some(operation, statements):
    assert refusal(ANN, table(), operation=operation) is None
    assert refusal(user(ACCOUNT, *statements), table(), operation=operation)


CHANGES = "DeleteTable", "UpdateTable", "UpdateTimeToLive", "DeleteItem", "PutResourcePolicy"


@pytest.mark.parametrize("action", CHANGES)
def test_whoever_may_not_change_the_table_may_not_change_its_dead_letters(action):
    def is_refused(who, *sources, **members):
        lookup = lookup_of(LETTERS, *sources, **members)
        besides = on_sources([lookup.on_table(action, LETTERS.name)], lookup)
        return any(Evaluator(9).refusal(who, each, {}) for each in besides)

    denied = user(ACCOUNT, allow(), deny(f"dynamodb:{action}", "arn:aws:dynamodb:*:*:table/Pay"))
    for where in ({}, {"is_remote": True, "has_regions": True}):
        assert not is_refused(ANN, table(), **where)
        assert is_refused(denied, table(), **where)
    assert is_refused(ANN, table(policies=DENYING))
    assert is_refused(ANN)
    assert not is_refused(administrator(ACCOUNT))


def test_their_backups_are_deleted_only_by_whoever_may_delete_the_tables():
    need = Permission("dynamodb:DeleteBackup", f"{LETTERS.arn}/backup/1")
    (besides,) = on_sources([need], lookup_of(LETTERS, table()))

    assert (besides.action, besides.resource) == (need.action, f"{table().arn}/backup/1")


def test_links_never_compress_them():
    assert (LETTERS.is_guarded, table().is_guarded) == (True, False)
