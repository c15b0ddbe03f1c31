"""Whether a table fits into its team's quota."""

import pytest

from shared_pool import SHARED, capped, set_teams, with_two_teams
from shared_pool import team as entry
from stator_core.features.operator_api.specs.reserved_units import reserved_units
from stator_operator.teams.quota import check_quota
from stator_operator.teams.shares import NotAllowed, Team
from table_stories import annotate_as_told


def table(name, units=None, index=None):
    def capped(most):
        return {"OnDemandThroughput": {"MaxReadRequestUnits": most}} if most else {}

    indexes = [{"IndexName": "one"} | capped(index)] if index else []
    return {"TableName": name, "GlobalSecondaryIndexes": indexes} | capped(units)


def check(asked, wanted, present=None, **quota):
    usage = {
        spec["TableName"]: {"wanted": reserved_units(spec), "present": reserved_units(there)}
        for spec, there in zip(wanted, present or wanted, strict=True)
    }
    check_quota(Team(("home", "default"), {"namespace": "red", "quota": quota}), asked, usage)


def test_units_fit_up_to_the_limit():
    check(table("b", 3, 3), [table("a", 4)], readUnits=10)
    with pytest.raises(NotAllowed, match=r"needs 7 read units, .* have 4 of its 10: lower"):
        check(table("b", 3, 4), [table("a", 4)], readUnits=10)
    with pytest.raises(NotAllowed, match=r"set onDemandThroughput\.maxWriteRequestUnits"):
        check(table("b", 3), [], writeUnits=10)


def test_above_a_lowered_quota_only_increases_are_refused():
    check(table("a", 9), [table("a", 9)], readUnits=1, tables=0)
    with pytest.raises(NotAllowed):
        check(table("a", 10), [table("a", 9)], readUnits=1)


def test_units_count_until_they_are_really_given_up():
    with pytest.raises(NotAllowed):
        check(table("b", 9), [table("a", 1)], [table("a", 10)], readUnits=10)
    with pytest.raises(NotAllowed, match="decreases first"):
        check(table("a", 1, 9), [table("a", 10)], readUnits=10)
    check(table("a", 10), [table("a", 1, 9)], readUnits=10)


def test_a_moment_without_caps_in_a_change_of_billing_grants_nothing():
    with pytest.raises(NotAllowed):
        check(table("a"), [table("a", 10)], [table("a")], readUnits=10)


def test_only_the_dead_letters_of_a_table_are_free():
    letters = table("a.dead-letters")
    check(letters, [table("a", 1)], tables=1, readUnits=1)
    check(table("b", 1), [table("a", 1), letters], tables=2, readUnits=2)
    for name in ("b.dead-letters", "a.dead-letters.dead-letters"):
        with pytest.raises(NotAllowed, match="has 1 of its 1 tables"):
            check(table(name), [table("a", 1), letters], tables=1)


@with_two_teams
async def test_a_table_with_most_of_the_units_is_restored_beside_itself_but_once(kept, red, blue):
    set_teams(kept, entry("red", quota={"writeUnits": 12, "storage": "1Gi"}))
    await red.table("red.a", **capped(10))
    await red.backup("red.a")
    source = {"pool": SHARED, "source": {"backup": "red.a"}}

    await red.apply("Restore", "red.small", **source, overrides=capped(2))
    await red.look("Restore", "red.small")
    assert await red.apply("Restore", "red.b", "Feasible", **source) == "Postponed"
    done = await red.until("Restore", "red.b", "Succeeded", "Completed")

    await red.until("Table", done["status"]["table"], "Accepted", "Accepted")
    assert await red.apply("Restore", "red.c", "Feasible", **source) == "QuotaExceeded"


@with_two_teams
async def test_a_teams_table_says_that_its_storage_quota_is_used_up(kept, red, blue):
    await red.table("red.a")
    table = kept.cluster.catalog.tables["red.a"]
    kept.cluster.tables.save(table.changed(has_quota_mark=True))

    assert await red.look("Table", "red.a", "WithinStorageQuota") == "StorageQuotaExceeded"
    assert "quota.storage" in red.event("StorageQuotaExceeded")


@with_two_teams
async def test_an_index_that_the_pool_withholds_from_deletion_still_counts(kept, red, blue):
    set_teams(kept, entry("red", quota={"readUnits": 10}))
    key, everything = [{"attributeName": "Artist", "keyType": "HASH"}], {"projectionType": "ALL"}
    index = {"indexName": "one", "keySchema": key, "projection": everything} | capped(9)
    await red.table("red.a", **capped(1), globalSecondaryIndexes=[index])
    await red.delete("Table", "red.a")

    assert await red.apply("Table", "red.a", **capped(10)) == "QuotaExceeded"
    assert await red.apply("Table", "red.a", **capped(1)) == "ChangesWithheld"
    assert await red.apply("Table", "red.a", **capped(10)) == "QuotaExceeded"

    annotate_as_told(red.get("Table", "red.a"), red.event("ChangesWithheld"))
    await red.until("Table", "red.a", "Progressing", "AsWanted")
