"""What teams' objects can and cannot do with a shared pool, whose supervisor is real."""

import asyncio

import pytest

from model.objects import lose, restore
from real_supervisor import NAMESPACE, POOL
from samples.sample_regions import EU, REGION, global_table_spec, strong_spec
from shared_pool import (
    ITEM,
    SHARED,
    Namespace,
    capped,
    remove_role,
    set_teams,
    team,
    with_two_teams,
)
from stator_core.errors import TableNotFoundException, ValidationException
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.work_queue import Key
from stator_operator.tables.adoption import TableAdoption
from stator_operator.teams.shares import NotAllowed
from stator_operator.teams.sharing import Sharing
from support.table_bodies import create_body
from table_stories import annotate_as_told

pytestmark = pytest.mark.long

DELETE = {"deletionPolicy": "Delete"}


async def items(kept, name):
    return (await kept.cluster.execute("Scan", TableName=name, ConsistentRead=True))["Items"]


async def as_administrator(kept, operation, **body):
    answer = kept.client(operation, **body)
    await kept.listener.once(NAMESPACE, POOL)
    return await answer


def owners(kept):
    return {name: table.owner for name, table in kept.cluster.catalog.tables.items()}


def objects(kept):
    return sorted(
        (it["metadata"]["namespace"], it["spec"]["tableName"]) for it in kept.server.of("Table")
    )


@with_two_teams
async def test_a_table_needs_an_allowed_namespace_and_its_prefix(kept, red, blue):
    await red.table("red.a")
    table_id = red.get("Table", "red.a")["status"]["tableId"]

    for other, reason, words in (
        (Namespace(kept, "green"), "NamespaceNotAllowed", "added to the pool's spec.teams"),
        (blue, "PrefixMismatch", "does not begin with 'blue.'"),
        (Namespace(kept, NAMESPACE), "NameInUse", "belongs to namespace red"),
    ):
        assert await other.apply("Table", "red.a", **DELETE) == reason
        assert words in other.event(reason)
        body = other.get("Table", "red.a")
        assert "tableId" not in body["status"]
        body["metadata"]["finalizers"], body["status"]["tableId"] = ["stator.dev/table"], table_id
        await other.delete("Table", "red.a")

    assert await red.look("Table", "red.a", "Ready") == "Active"
    await red.table("red.a", **DELETE)
    await red.delete("Table", "red.a")
    assert not kept.cluster.catalog.tables


@with_two_teams
async def test_a_withdrawal_deletes_nothing_and_gives_nothing_away(kept, red, blue):
    await red.table("red.a", **DELETE, backupsDeletionPolicy="Delete")
    await kept.cluster.execute("PutItem", TableName="red.a", Item=ITEM)
    arn = await red.backup("red.a", **DELETE)

    assert kept.observer.of_pool(set_teams(kept)) == [Key("Table", "red", "red.a")]
    home = Namespace(kept, NAMESPACE)
    assert await home.apply("Table", "red.a") == "NameInUse"
    await home.delete("Table", "red.a")
    with pytest.raises(ValidationException, match="does not allow namespace red"):
        await as_administrator(kept, "DeleteTable", TableName="red.a")
    set_teams(kept, team("blue", tablePrefix="re"))
    assert await blue.apply("Table", "red.a") == "NameInUse"
    source = {"pool": SHARED, "source": {"backupArn": arn}}
    assert await blue.apply("Restore", "restored", "Feasible", **source) == "Refused"

    await red.delete("Backup", "red.a")
    await red.delete("Table", "red.a")
    set_teams(kept, team("red"))
    await red.table("red.a")
    assert await items(kept, "red.a") == [ITEM]
    await kept.client("DescribeBackup", BackupArn=arn)


@with_two_teams
async def test_an_older_table_with_the_prefix_is_handed_over_by_deleting_its_object(
    kept, red, blue
):
    set_teams(kept)
    home = Namespace(kept, NAMESPACE)
    await home.table("red.a")
    await kept.cluster.execute("PutItem", TableName="red.a", Item=ITEM)
    set_teams(kept, team("red", quota={"tables": 1}))

    assert await red.apply("Table", "red.a") == "NameInUse"
    assert await red.apply("Table", "red.b") == await home.look("Table", "red.a") == "Accepted"
    await home.delete("Table", "red.a")
    assert owners(kept)["red.a"] is None
    await red.table("red.a")
    assert (owners(kept)["red.a"], await items(kept, "red.a")) == ("red", [ITEM])


@with_two_teams
async def test_a_team_that_returns_gets_no_table_that_was_created_meanwhile(kept, red, blue):
    await kept.supervisor.ask(None, "PUT", "/v1/teams", {"red.": "red"})
    set_teams(kept)
    await Namespace(kept, NAMESPACE).table("red.a")

    set_teams(kept, team("red"))

    assert owners(kept) == {"red.a": ""}
    assert await red.apply("Table", "red.a") == "NameInUse"


@with_two_teams
async def test_a_holder_counts_as_soon_as_the_supervisor_has_it(kept, red, blue):
    pool, sharing = kept.server.of("StoragePool")[0], kept.observer.sharing
    await sharing.check(pool, "red", "red.a")

    restored = {"red.a": {"namespace": "blue", "name": "a", "table_id": "1"}}
    kept.supervisor.wanted.holders.archived().restore(restored)

    with pytest.raises(NotAllowed, match="belongs to namespace blue"):
        await sharing.check(pool, "red", "red.a")
    await kept.cluster.execute("CreateTable", **create_body(TableName="red.a"))
    assert owners(kept) == {"red.a": "blue"}


@with_two_teams
async def test_no_spec_and_no_status_reaches_another_teams_backups(kept, red, blue):
    await red.table("red.a")
    await blue.table("blue.a")
    arn, table_id = await red.backup("red.a"), kept.cluster.catalog.tables["red.a"].table_id
    true = {"status": "True", "reason": "Feasible", "message": "", "lastTransitionTime": ""}
    conditions = [true | {"type": each} for each in ("Feasible", "Succeeded")]
    status = {"pool": SHARED, "backupArn": arn, "sourceTableId": table_id}
    blue.put("Backup", "blue.a", status | {"conditions": conditions}, **DELETE)

    for source, reason in (
        ({"backupArn": arn}, "Refused"),
        ({"backup": "blue.a"}, "Refused"),
        ({"tableName": "red.a"}, "Refused"),
        ({"backupArn": "red.a"}, "Refused"),
        ({"backupArn": arn.replace("red.a", "blue.a")}, "Refused"),
        ({"tableName": "blue.a", "tableId": table_id}, "Refused"),
    ):
        assert (
            await blue.apply("Restore", "blue.b", "Feasible", pool=SHARED, source=source) == reason
        )
    blue.put("Restore", "blue.c", status | {"conditions": conditions[:1]}, pool=SHARED)
    assert await blue.look("Restore", "blue.c", "Feasible") == "Refused"
    assert await blue.apply("Restore", "blue.d", pool=SHARED, all=True) == "RestoreNotAllowed"
    source = {"pool": SHARED, "source": {"backupArn": arn}}
    assert await red.apply("Restore", "blue.e", "Feasible", **source) == "PrefixMismatch"
    assert await red.apply("Restore", "red.a.dead-letters", **source) == "RestoreNotAllowed"
    await blue.look("Backup", "blue.a")
    await blue.delete("Backup", "blue.a")

    blue.put("Table", "red.a", {"tableId": table_id})
    for kind in ("Backup", "ScheduledBackup", "ScheduledExport", "Rehearsal", "GlobalTable"):
        assert await blue.apply(kind, "red.a") == "PrefixMismatch"
    assert [it["BackupArn"] for it in (await kept.client("ListBackups"))["BackupSummaries"]] == [
        arn
    ]
    assert sorted(kept.cluster.catalog.tables) == ["blue.a", "red.a"]


@with_two_teams
async def test_restores_count_against_the_quota_and_end_in_the_teams_namespace(kept, red, blue):
    set_teams(kept, team("red", quota={"writeUnits": 25}))
    await red.table("red.a", **capped(10))
    await kept.cluster.execute("PutItem", TableName="red.a", Item=ITEM)
    await red.backup("red.a")
    await red.delete("Table", "red.a")  # It is retained, and still counts.
    names, source = ("red.b", "red.c"), {"pool": SHARED, "source": {"backup": "red.a"}}
    for name in names:
        assert await red.apply("Restore", name, "Feasible", **source) == "Feasible"

    reasons = await asyncio.gather(*(red.look("Restore", name) for name in names))

    assert reasons == ["Accepted", "QuotaExceeded"]
    done = await red.until("Restore", "red.b", "Succeeded", "Completed")
    await red.until("Table", done["status"]["table"], "Ready", "Active")
    assert (objects(kept), await items(kept, "red.b")) == ([("red", "red.b")], [ITEM])


@with_two_teams
async def test_tables_applied_together_do_not_pass_the_quota(kept, red, blue):
    set_teams(kept, team("red", quota={"tables": 2}), team("blue"))
    await blue.table("blue.a")

    reasons = await asyncio.gather(*(red.apply("Table", f"red.{n}") for n in range(4)))

    assert reasons == ["Accepted"] * 2 + ["QuotaExceeded"] * 2
    assert "quota.tables of red in spec.teams" in red.event("QuotaExceeded")


@with_two_teams
async def test_auto_scaling_counts_also_after_its_object_has_gone(kept, red, blue):
    set_teams(kept, team("red", quota={"readUnits": 100}))
    units = {"readCapacityUnits": 1, "writeCapacityUnits": 1}
    small = {"billingMode": "PROVISIONED", "provisionedThroughput": units}
    await red.table("red.a", **small, autoScaling={"read": {"minCapacity": 1, "maxCapacity": 100}})
    await red.delete("Table", "red.a")
    await red.table("red.a", **small)

    assert await red.apply("Table", "red.b", **small) == "QuotaExceeded"


@with_two_teams
async def test_a_clients_change_goes_into_the_teams_object_but_carries_no_refused_edit(
    kept, red, blue
):
    set_teams(kept, team("red", quota={"readUnits": 10}), team("blue"))
    await red.table("red.a", **capped(10))
    protect = {"TableName": "red.a", "DeletionProtectionEnabled": True}

    assert await red.apply("Table", "red.a", **capped(11)) == "QuotaExceeded"
    assert await red.look("Table", "red.a", "Ready") == "Active"
    await as_administrator(kept, "UpdateTable", **protect)
    assert red.get("Table", "red.a")["spec"]["deletionProtectionEnabled"]
    assert await red.look("Table", "red.a", "Accepted") == "QuotaExceeded"
    await asyncio.sleep(2)
    assert kept.cluster.catalog.tables["red.a"].on_demand_throughput.max_read_request_units == 10

    await red.table("red.a", **capped(10))
    more = {"OnDemandThroughput": {"MaxReadRequestUnits": 20}}
    await as_administrator(kept, "UpdateTable", TableName="red.a", **more)
    assert await red.look("Table", "red.a", "Accepted") == "Accepted"

    await as_administrator(kept, "CreateTable", **create_body(TableName="red.a.dead-letters"))
    with pytest.raises(ValidationException, match="apply a Table there first"):
        await as_administrator(kept, "CreateTable", **create_body(TableName="blue.a"))
    await kept.supervisor.ask(None, "PUT", "/v1/teams", {"red.": "red", "blue.": "blue"})
    for name in ("red.b", "blue.b", "plain"):
        await kept.cluster.execute("CreateTable", **create_body(TableName=name))
    await asyncio.sleep(2)
    await TableAdoption(kept.observer).once(NAMESPACE, POOL)
    own = [("red", f"red.{each}") for each in ("a", "a.dead-letters", "b")]
    assert objects(kept) == [*own, (NAMESPACE, "plain")]


@with_two_teams
async def test_buckets_and_keys_must_be_the_teams_own(kept, red, blue):
    own = team("red", allowedTargets=["s3://lake/red"], allowedKmsKeys=["alias/red"])
    set_teams(kept, own, allowedTargets=["s3://lake"])
    await red.table("red.a")

    for spec, reason in (
        ({"s3Prefix": "blue"}, "TargetNotAllowed"),
        ({"s3Prefix": "redder"}, "TargetNotAllowed"),
        ({"s3Prefix": "red/a", "s3SseKmsKeyId": "alias/blue"}, "KeyNotAllowed"),
        ({"s3Prefix": "red/a", "s3SseKmsKeyId": "alias/red"}, "RecoveryOff"),
    ):
        kept.now = kept.now.fromtimestamp(kept.cluster.clock.now(), kept.now.tzinfo)
        assert await red.apply("ScheduledExport", "red.a", **spec) == reason
    for key, reason in (("alias/blue", "KeyNotAllowed"), ("alias/red", "Accepted")):
        sse = {"enabled": True, "sseType": "KMS", "kmsMasterKeyId": key}
        assert await red.apply("Table", "red.b", sseSpecification=sse) == reason


@with_two_teams
async def test_a_global_table_cannot_redirect_a_region(kept, red, blue):
    spec, sent = global_table_spec(), []

    def want(request):
        sent.append([each["Endpoint"] for each in request["Regions"]])
        return {"State": "PLAIN", "Regions": []}

    kept.supervisor._requests._want_replicas = want
    set_teams(kept, team("red", allowedRegions=spec["regions"]), region=REGION)
    await red.table("red.a")
    assert await red.apply("GlobalTable", "red.a", **spec) == "Accepted"

    moved = [each | {"endpoint": "other.invalid:1"} for each in spec["regions"]]
    assert await red.apply("GlobalTable", "red.a", regions=moved) == "RegionNotAllowed"
    await red.delete("GlobalTable", "red.a")
    strong = strong_spec() | {"witness": {"region": EU, "pool": SHARED}}
    assert await red.apply("GlobalTable", "blue.a", **strong) == "PrefixMismatch"
    assert await red.apply("GlobalTable", "red.b", **strong) == "RegionNotAllowed"
    assert sent == [[each["endpoint"] for each in spec["regions"]], [""]]


@with_two_teams
async def test_a_table_stays_with_a_namespace_that_the_operator_cannot_read(kept, red, blue):
    kept.observer.sharing = Sharing(kept.pools, (NAMESPACE, "red", "blue"))
    await red.table("red.a")
    set_teams(kept, team("blue", tablePrefix="red."))
    assert await blue.apply("Table", "red.a") == "NameInUse"

    remove_role(kept, "red")

    assert await blue.look("Table", "red.a") == "NameInUse"
    assert await blue.apply("Table", "red.b") == "Accepted"


@with_two_teams
async def test_an_older_table_with_the_prefix_is_not_undeleted_into_the_team(kept, red, blue):
    set_teams(kept)
    home, kept.cluster.tables.kept_seconds = Namespace(kept, NAMESPACE), lambda _: 600
    for name in ("red.a", "red.b"):
        await home.table(name, **DELETE)
    set_teams(kept, team("red"))
    await kept.supervisor.ask(None, "PUT", "/v1/teams", {"red.": "red"})
    await home.delete("Table", "red.a")
    await as_administrator(kept, "DeleteTable", TableName="red.b")
    await kept.cluster.until(lambda: len(kept.cluster.catalog.kept()) == 2)

    assert [table.owner for table in kept.cluster.catalog.kept()] == ["", ""]


@with_two_teams
async def test_a_reused_prefix_and_name_reach_nothing_of_the_former_team(kept, red, blue):
    recovery = {"enabled": True, "recoveryPeriodInDays": 7}
    await red.table("red.a", **DELETE, pointInTimeRecovery=recovery)
    await kept.cluster.execute("PutItem", TableName="red.a", Item=ITEM)
    arn, table_id = await red.backup("red.a"), kept.cluster.catalog.tables["red.a"].table_id
    await red.delete("Table", "red.a")
    set_teams(kept, team("red", tablePrefix="new."), team("blue", tablePrefix="red."))
    await blue.table("red.a")

    for source in {"backupArn": arn}, {"tableName": "red.a", "tableId": table_id}:
        spec = {"pool": SHARED, "source": source}
        assert await blue.apply("Restore", "red.b", "Feasible", **spec) == "Refused"
        assert await red.apply("Restore", "new.a", "Feasible", **spec) == "Feasible"
    await red.until("Restore", "new.a", "Succeeded", "Completed")
    assert (owners(kept)["new.a"], await items(kept, "new.a")) == ("red", [ITEM])
    assert await blue.backup("red.a") != arn
    forged = {"table_id": table_id, "StatorTeam": "blue"}
    await kept.supervisor.ask(None, "DELETE", "/v1/backups/red.a", forged)
    await kept.client("DescribeBackup", BackupArn=arn)


@with_two_teams
async def test_a_restore_is_told_nothing_of_anothers_tables_and_finds_its_own_among_them(
    kept, red, blue
):
    recovery = {"enabled": True, "recoveryPeriodInDays": 7}
    await red.table("red.backed-up", **DELETE)
    await red.backup("red.backed-up")
    await red.delete("Table", "red.backed-up")
    await red.table("red.a", **DELETE, pointInTimeRecovery=recovery)
    await red.backup("red.a")
    table_id = kept.cluster.catalog.tables["red.a"].table_id
    await red.delete("Table", "red.a")
    set_teams(kept, team("red", tablePrefix="new."), team("blue", tablePrefix="red."))
    await blue.table("red.a")

    for name in ("red.backed-up", "red.absent"):
        spec = {"pool": SHARED, "source": {"tableName": name}}
        assert await blue.apply("Restore", f"{name}2", "Feasible", **spec) == "Refused"
        said = condition_of(blue.get("Restore", f"{name}2"), "Feasible")["message"]
        assert said.endswith(f"Table not found: {name}")
    spec = {"pool": SHARED, "source": {"tableName": "red.a"}}
    assert await blue.apply("Restore", "red.b", "Feasible", **spec) == "Refused"
    assert table_id not in str(blue.get("Restore", "red.b"))
    assert await red.apply("Restore", "new.a", "Feasible", **spec) == "Feasible"


@with_two_teams
async def test_a_team_deletes_its_backups_whoever_has_their_name_or_prefix(kept, red, blue):
    await red.table("red.a", **DELETE)
    await red.table("red.b", **DELETE, backupsDeletionPolicy="Delete")
    await red.backup("red.a", **DELETE)
    await red.backup("red.b")
    set_teams(kept, team("red", tablePrefix="new."), team("blue", tablePrefix="red."))

    await red.delete("Table", "red.a")
    await blue.table("red.a")
    await red.delete("Backup", "red.a")
    await red.delete("Table", "red.b")

    assert (await kept.client("ListBackups"))["BackupSummaries"] == []
    asked = {"TableName": "red.a", "BackupName": "one", "StatorTeam": "red"}
    with pytest.raises(TableNotFoundException):
        await kept.client("StatorCreateBackup", **asked)


@with_two_teams
async def test_a_teams_table_that_became_the_audit_is_no_source_of_its_restores(kept, red, blue):
    await red.table("red.a", pointInTimeRecovery={"enabled": True, "recoveryPeriodInDays": 7})
    arn = await red.backup("red.a")

    set_teams(kept, team("red"), audit={"table": "red.a"})

    for source in {"backupArn": arn}, {"tableName": "red.a"}:
        spec = {"pool": SHARED, "source": source}
        assert await red.apply("Restore", "red.b", "Feasible", **spec) == "NameInUse"


@with_two_teams
async def test_a_team_keeps_its_tables_when_its_prefix_changes(kept, red, blue):
    await red.table("red.a")
    changed = team("red", tablePrefix="new.", quota={"tables": 1})
    set_teams(kept, changed, team("blue", tablePrefix="red."))

    await red.table("red.a", **capped(5))
    assert await red.apply("Table", "red.b") == "PrefixMismatch"
    assert await red.apply("Table", "new.a") == "QuotaExceeded"
    await red.delete("Table", "red.a")
    assert await blue.apply("Table", "red.a") == "NameInUse"
    assert owners(kept) == {"red.a": "red"}


@with_two_teams
async def test_a_table_does_not_change_hands_while_its_object_is_lost(kept, red, blue):
    set_teams(kept)
    home = Namespace(kept, NAMESPACE)
    await home.table("red.a")
    set_teams(kept, team("red"))
    lost = lose(kept.server, "Table")

    assert await red.apply("Table", "red.a", **DELETE) == "NameInUse"
    await red.delete("Table", "red.a")
    restore(kept.server, lost)
    assert await red.apply("Table", "red.a") == "NameInUse"
    assert await home.look("Table", "red.a", "Ready") == "Active"

    lose(kept.server, "Table")
    annotate_as_told(kept.server.of("StoragePool")[0], red.event("NameInUse"))
    await red.table("red.a")
    assert owners(kept) == {"red.a": "red"}


@with_two_teams
async def test_deleting_an_older_table_with_the_prefix_gives_nothing_to_the_team(kept, red, blue):
    set_teams(kept)
    home, recovery = Namespace(kept, NAMESPACE), {"enabled": True, "recoveryPeriodInDays": 7}
    for name in ("red.a", "red.b"):
        await home.table(name, **DELETE, pointInTimeRecovery=recovery)
    set_teams(kept, team("red"))
    await kept.supervisor.ask(None, "PUT", "/v1/teams", {"red.": "red"})
    await home.delete("Table", "red.a")
    kept.server.remove("tables", NAMESPACE, "red.b")
    await as_administrator(kept, "DeleteTable", TableName="red.b")

    for name in ("red.a", "red.b"):
        source = {"pool": SHARED, "source": {"tableName": name}}
        assert await red.apply("Restore", f"{name}2", "Feasible", **source) == "Refused"
        await red.table(name)
