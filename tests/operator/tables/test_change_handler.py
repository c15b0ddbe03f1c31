"""Clients' changes of tables, taken up into objects, with a real supervisor behind the operator."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import pytest
from aiohttp import web

import table_specs
from fake_api import Asked, refusal
from real_supervisor import NAMESPACE, Kept, play
from stator_core.errors import (
    DynamoDBError,
    ResourceInUseException,
    ValidationException,
)
from stator_core.features.operator_api.specs import desired_table, table_steps
from stator_core.features.operator_api.specs.table_objects import desired_body
from stator_core.model.policies.normal_form import normalized
from stator_operator.kubernetes.errors import ApiError
from stator_operator.tables.adoption import TableAdoption
from stator_operator.tables.object import FINALIZER
from support.access.access_policies import deny, document
from support.small_cluster import CALLER
from support.table_bodies import attributes, create_body, index
from support.vectors import vector_index

pytestmark = pytest.mark.long

BODY = create_body(TableName="music")
TAGS = [{"Key": "team", "Value": "records"}]
ADD = {
    "TableName": "music",
    "AttributeDefinitions": attributes(a="S"),
    "GlobalSecondaryIndexUpdates": [{"Create": index("by-a", "a")}],
}
WRITES_MAX = 12


async def asked(kept: Kept, operation: str, **body: Any) -> Any:
    """The answer to a client's request that the operator takes up."""
    answer = kept.client(operation, **body)
    await asyncio.sleep(0)
    await kept.listener.once(NAMESPACE, "default")
    return await answer


def agrees(kept: Kept) -> bool:
    """Whether the object says what the table is."""
    desired = desired_table.parse(desired_body(kept.object()["spec"]))
    step = table_steps.next_step(desired, kept.cluster.catalog.tables["music"])
    return not isinstance(step, table_steps.Step)


def test_what_boto3_makes_kubectl_sees_and_both_ways() -> None:
    async def scene(kept: Kept) -> None:
        answer = await asked(kept, "CreateTable", **BODY)
        assert answer["TableDescription"]["TableStatus"] == "CREATING"
        assert kept.object()["spec"]["pool"] == "default"
        await kept.until_rest()
        assert agrees(kept)

        arn = kept.cluster.catalog.tables["music"].arn
        await asked(kept, "TagResource", ResourceArn=arn, Tags=TAGS)
        ttl = {"AttributeName": "ends", "Enabled": True}
        await asked(kept, "UpdateTimeToLive", TableName="music", TimeToLiveSpecification=ttl)
        answer = await asked(kept, "UpdateTable", **ADD)
        assert answer["TableDescription"]["TableStatus"] == "UPDATING"
        assert agrees(kept)
        await kept.until_rest()
        assert kept.object()["spec"]["timeToLive"] == {"attributeName": "ends", "enabled": True}
        assert agrees(kept)

        drop = [{"Delete": {"IndexName": "by-a"}}]
        await asked(kept, "UpdateTable", TableName="music", GlobalSecondaryIndexUpdates=drop)
        await asked(kept, "UntagResource", ResourceArn=arn, TagKeys=["team"])
        await kept.until_rest()
        assert agrees(kept)
        assert "globalSecondaryIndexes" not in kept.object()["spec"]

    play(scene)


POLICY, OTHER_POLICY = (
    normalized(document(deny(f"dynamodb:{it}", Principal="*"))) for it in ("Scan", "Query")
)
CAPS = {"OnDemandThroughput": {"MaxReadRequestUnits": 7, "MaxWriteRequestUnits": 8}}
SETTINGS = CAPS | {
    "ResourcePolicy": POLICY,
    "TableClass": "STANDARD_INFREQUENT_ACCESS",
    "SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/orders"},
    "WarmThroughput": {"ReadUnitsPerSecond": 20_000, "WriteUnitsPerSecond": 5_000},
}
FIELDS = (
    "onDemandThroughput",
    "resourcePolicy",
    "tableClass",
    "sseSpecification",
    "warmThroughput",
)


def test_vector_indexes_go_from_clients_to_the_object_and_back() -> None:
    near = table_specs.vector_index("near", "v")
    more = table_specs.vector_index("more", "v", shop="HASH")

    def defined(kept: Kept) -> list[str]:
        return [each["attributeName"] for each in kept.object()["spec"]["attributeDefinitions"]]

    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY, VectorIndexes=[vector_index()])
        await kept.until_rest()
        create = {"VectorIndexUpdates": [{"Create": vector_index("more", hash_="shop")}]}
        shop = attributes(shop="S")
        await asked(kept, "UpdateTable", TableName="music", AttributeDefinitions=shop, **create)
        await kept.until_rest()
        assert kept.object()["spec"]["vectorIndexes"] == [near, more]
        assert defined(kept) == ["pk", "shop"]
        assert kept.object()["status"]["vectorIndexes"] == [
            {"indexName": name, "indexStatus": "ACTIVE"} for name in ("near", "more")
        ]

        drop = [{"Delete": {"IndexName": "more"}}]
        await asked(kept, "UpdateTable", TableName="music", VectorIndexUpdates=drop)
        await kept.until_rest()
        assert (kept.object()["spec"]["vectorIndexes"], defined(kept)) == ([near], ["pk"])

        edit(kept, vectorIndexes=[near | {"dimensions": 5}])
        await kept.until_rest()
        (made,) = kept.cluster.catalog.tables["music"].vector_indexes
        assert (made.vector.dimensions, made.status) == (5, "ACTIVE")

        units = {"readCapacityUnits": 1, "writeCapacityUnits": 1}
        edit(kept, "vectorIndexes", billingMode="PROVISIONED", provisionedThroughput=units)
        await kept.until_rest()
        table = kept.cluster.catalog.tables["music"]
        assert (table.billing_mode, list(table.vector_indexes)) == ("PROVISIONED", [])
        assert "vectorIndexes" not in kept.object()["status"]

    play(scene)


def edit(kept: Kept, *dropped: str, **members: Any) -> None:
    spec = {name: each for name, each in kept.object()["spec"].items() if name not in dropped}
    kept.server.put({**kept.object(), "spec": spec | members})


def test_a_clients_settings_are_written_into_the_object() -> None:
    async def scene(kept: Kept) -> None:
        async def update(**members: Any) -> Any:
            await asked(kept, "UpdateTable", **{"TableName": "music"} | members)
            await kept.until_rest()
            assert agrees(kept)
            return kept.object()["spec"]

        await asked(kept, "CreateTable", **BODY, **SETTINGS)
        await kept.until_rest()
        assert desired_body(kept.object()["spec"]).items() >= SETTINGS.items()

        spec = await update(OnDemandThroughput={"MaxWriteRequestUnits": -1})
        assert spec["onDemandThroughput"] == {"maxReadRequestUnits": 7}
        assert (await update(TableClass="STANDARD"))["tableClass"] == "STANDARD"
        assert "sseSpecification" not in await update(SSESpecification={"Enabled": False})
        await update(**ADD)
        for change in ({"WarmThroughput": {"ReadUnitsPerSecond": 30_000}}, CAPS):
            updates = [{"Update": {"IndexName": "by-a", **change}}]
            (of_index,) = (await update(GlobalSecondaryIndexUpdates=updates))[
                "globalSecondaryIndexes"
            ]
        assert of_index["warmThroughput"]["readUnitsPerSecond"] == 30_000
        assert of_index["onDemandThroughput"]["maxWriteRequestUnits"] == 8

        units = {"ProvisionedThroughput": {"ReadCapacityUnits": 25_000, "WriteCapacityUnits": 1}}
        updates = [{"Update": {"IndexName": "by-a", **units}}]
        spec = await update(BillingMode="PROVISIONED", GlobalSecondaryIndexUpdates=updates, **units)
        assert "onDemandThroughput" not in str(spec)
        assert spec["warmThroughput"]["readUnitsPerSecond"] == 20_000

    play(scene)


def test_a_policy_is_changed_by_the_object_and_by_clients() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        edit(kept, resourcePolicy=json.loads(POLICY))
        await kept.until_rest()
        tables = kept.cluster.catalog.tables
        assert json.loads(tables["music"].policy_text(None)) == json.loads(POLICY)

        await asked(kept, "PutResourcePolicy", ResourceArn=tables["music"].arn, Policy=OTHER_POLICY)
        await kept.until_rest()
        assert kept.object()["spec"]["resourcePolicy"] == OTHER_POLICY

        edit(kept, resourcePolicy={"Statement": "all"})
        await kept.until(lambda: "StepRefused" in str(kept.object()["status"]))
        assert "Invalid policy document" in str(kept.object()["status"])
        assert tables["music"].policy_text(None) == OTHER_POLICY

        await asked(kept, "DeleteResourcePolicy", ResourceArn=tables["music"].arn)
        await kept.until_rest()
        assert "resourcePolicy" not in kept.object()["spec"]
        assert tables["music"].policy_text(None) is None

    play(scene)


def test_an_object_that_omits_a_clients_settings_leaves_them_alone() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY, **SETTINGS)
        await kept.until_rest()
        tables = kept.cluster.catalog.tables

        edit(kept, *FIELDS)
        await kept.until_rest()
        await asked(kept, "TagResource", ResourceArn=tables["music"].arn, Tags=TAGS)
        await kept.until_rest()

        assert desired_table.body_of(tables["music"], with_warm=True).items() >= SETTINGS.items()
        assert not kept.object()["spec"].keys() & set(FIELDS)

    play(scene)


def test_a_clients_deletion_takes_items_and_object_along() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        answer = await asked(kept, "DeleteTable", TableName="music")
        assert answer["TableDescription"]["TableStatus"] == "DELETING"
        assert kept.object()["metadata"]["finalizers"] == [FINALIZER]
        await kept.until(lambda: kept.server.of("Table") == [])
        assert kept.cluster.catalog.tables == {}

        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()

    play(scene)


def test_a_table_is_made_again_as_soon_as_a_waiter_has_seen_it_go() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        await asked(kept, "DeleteTable", TableName="music")
        await kept.cluster.until(lambda: not kept.cluster.catalog.tables)
        ending = kept.object()["metadata"]["uid"]

        await asked(kept, "CreateTable", **BODY)

        assert kept.object()["metadata"]["uid"] != ending
        assert agrees(kept)

    play(scene)


def test_a_name_that_another_object_wants_is_in_use() -> None:
    async def scene(kept: Kept) -> None:
        kept.put_table("films", tableName="music")  # Not looked at yet: there is no table.
        with pytest.raises(ResourceInUseException, match="Table already exists: music"):
            await asked(kept, "CreateTable", **BODY)
        assert kept.cluster.catalog.tables == {}

    play(scene)


def test_a_name_that_another_tables_object_has_is_gone_around() -> None:
    async def scene(kept: Kept) -> None:
        kept.put_table("music", tableName="Films")
        await asked(kept, "CreateTable", **BODY)
        (made,) = [each for each in kept.server.of("Table") if each["spec"]["tableName"] == "music"]
        assert made["metadata"]["name"].startswith("music-")

    play(scene)


def test_a_tables_own_pool_takes_no_other_table() -> None:
    async def scene(kept: Kept) -> None:
        pool = kept.server.objects["storagepools", NAMESPACE, "default"]
        owner = {"kind": "Table", "name": "films", "uid": "u-films", "controller": True}
        kept.server.put({**pool, "metadata": {**pool["metadata"], "ownerReferences": [owner]}})
        with pytest.raises(ValidationException, match="is a table's own and takes no other"):
            await asked(kept, "CreateTable", **BODY)
        assert (kept.server.of("Table"), kept.cluster.catalog.tables) == ([], {})

    play(scene)


def test_a_table_without_an_object_gets_one_when_a_client_changes_it() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        kept.server.remove("tables", NAMESPACE, "music")
        arn = kept.cluster.catalog.tables["music"].arn
        await asked(kept, "TagResource", ResourceArn=arn, Tags=TAGS)
        assert kept.object()["spec"]["tags"] == [{"key": "team", "value": "records"}]
        await kept.until_rest()
        assert agrees(kept)

        kept.server.remove("tables", NAMESPACE, "music")
        await asked(kept, "DeleteTable", TableName="music")
        await kept.cluster.until(lambda: kept.cluster.catalog.tables == {})
        assert kept.server.of("Table") == []

    play(scene)


def test_what_the_api_server_refuses_the_client_is_told_and_nothing_is_done() -> None:
    async def scene(kept: Kept) -> None:
        def refuses(request: Asked) -> web.Response | None:
            if request.is_write and request.plural == "tables":
                return refusal(403, "Forbidden", "exceeded quota: tables")
            return None

        kept.server.answers = refuses
        with pytest.raises(ValidationException, match="exceeded quota: tables"):
            await asked(kept, "CreateTable", **BODY)
        assert kept.cluster.catalog.tables == {}

    play(scene)


def test_an_object_that_may_not_be_deleted_is_as_it_was() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        before = kept.object()["spec"]

        def refuses(request: Asked) -> web.Response | None:
            if request.method == "DELETE":
                return refusal(403, "Forbidden", "protected by a policy")
            return None

        kept.server.answers = refuses
        with pytest.raises(ValidationException, match="protected by a policy"):
            await asked(kept, "DeleteTable", TableName="music")
        assert kept.object()["spec"] == before
        assert not kept.object()["metadata"].get("finalizers")
        assert kept.cluster.catalog.tables["music"].status == "ACTIVE"

    play(scene)


def test_an_object_that_changes_at_the_same_time_is_read_again() -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        meanwhile = iter(("first", "second"))

        def changes(request: Asked) -> web.Response | None:
            if request.method == "PATCH" and request.plural == "tables" and not request.part:
                owner = next(meanwhile, None)
                if owner is not None:
                    spec = {**kept.object()["spec"], "tags": [{"key": "owner", "value": owner}]}
                    kept.server.put({**kept.object(), "spec": spec})
            return None

        kept.server.answers = changes
        arn = kept.cluster.catalog.tables["music"].arn
        await asked(kept, "TagResource", ResourceArn=arn, Tags=TAGS)
        assert kept.object()["spec"]["tags"] == [
            {"key": "owner", "value": "second"},
            {"key": "team", "value": "records"},
        ]
        await kept.until_rest()
        assert dict(kept.cluster.catalog.tables["music"].tags) == {
            "owner": "second",
            "team": "records",
        }

    play(scene)


@pytest.mark.parametrize("after", [False, True])
@pytest.mark.parametrize("operation", ["CreateTable", "UpdateTable", "DeleteTable"])
def test_an_operator_that_is_killed_at_any_write_leaves_nothing_half_done(
    operation: str, after: bool
) -> None:
    """The next one takes the request up again; object and table agree in the end."""
    bodies = {"CreateTable": BODY, "UpdateTable": ADD, "DeleteTable": {"TableName": "music"}}

    async def scene(kept: Kept) -> None:
        for number in range(1, WRITES_MAX):
            if operation != "CreateTable":
                await asked(kept, "CreateTable", **BODY)
                await kept.until_rest()
            answer = kept.client(operation, **bodies[operation])
            await asyncio.sleep(0)
            was_killed = await taken_up_killed_at(kept, number, after=after)
            assert (await answer)["TableDescription"]["TableName"] == "music"
            await kept.until_rest()
            if operation == "DeleteTable":
                await kept.until(lambda: kept.server.of("Table") == [])
                assert kept.cluster.catalog.tables == {}
            else:
                assert agrees(kept)
                await asked(kept, "DeleteTable", TableName="music")
                await kept.until(lambda: kept.server.of("Table") == [])
            if not was_killed:
                assert number > 1
                return
        raise AssertionError("more writes than a request needs")

    play(scene)


async def taken_up_killed_at(kept: Kept, number: int, *, after: bool) -> bool:
    """Take up what waits, killed at the `number`th write. Whether there was such a write."""
    task = asyncio.ensure_future(kept.listener.once(NAMESPACE, "default"))
    count = 0

    def kill_before(request: Asked) -> web.Response | None:
        nonlocal count
        count += request.is_of_work
        if request.is_of_work and count == number and not after:
            task.cancel()
            return refusal(503, "Killed")
        return None

    def kill_after(request: Asked) -> None:
        if request.is_of_work and count == number and after:
            task.cancel()

    kept.server.answers, kept.server.happens = kill_before, kill_after
    was_killed = False
    try:
        await task
    except asyncio.CancelledError, ApiError:
        was_killed = True
    kept.server.answers, kept.server.happens = lambda _: None, lambda _: None
    if was_killed:
        await kept.close()
        kept.begin()
        if kept.supervisor.asks.is_open("music"):
            await kept.listener.once(NAMESPACE, "default")
    return was_killed


def test_a_table_whose_operator_stops_after_the_dry_run_is_made_and_gets_its_object_later() -> None:
    policy = document(deny("dynamodb:Scan", Principal="*"))
    body = BODY | {"ResourcePolicy": policy, "OnDemandThroughput": {"MaxReadRequestUnits": 7}}

    async def scene(kept: Kept) -> None:
        asks = kept.supervisor.asks
        answer = asyncio.ensure_future(kept.client("CreateTable", **body))
        (ask,), _ = await asks.waiting(1)
        asks.carry_out(ask.change_request_id)  # The operator's last act.
        assert (await answer)["TableDescription"]["TableName"] == "music"

        await TableAdoption(kept.observer).once(NAMESPACE, "default")
        await kept.until_rest()

        table = kept.cluster.catalog.tables["music"]
        assert table.policy_text(None) == normalized(policy)
        assert table.on_demand_throughput.max_read_request_units == 7

    play(scene)


@pytest.mark.parametrize("operation", ["DeleteTable", "UpdateTimeToLive"])
def test_a_request_that_the_pool_refuses_at_the_last_moment_changes_no_object(operation) -> None:
    expiry = {"TimeToLiveSpecification": {"AttributeName": "ends", "Enabled": True}}

    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        life, before = kept.cluster.tables, kept.object()
        answer = kept.client(operation, TableName="music", **expiry)
        await asyncio.sleep(0)
        life.carry_out(
            "UpdateTable", {"TableName": "music", "DeletionProtectionEnabled": True}, CALLER
        )
        life.carry_out("UpdateTimeToLive", {"TableName": "music", **expiry}, CALLER)

        await kept.listener.once(NAMESPACE, "default")

        with pytest.raises((ValidationException, ResourceInUseException)):
            await answer
        assert kept.object() == before

    play(scene)


def test_a_spec_that_the_pool_refuses_holds_up_no_client_and_brings_no_request_back() -> None:
    async def expiry(kept: Kept, is_on: bool) -> None:
        setting = {"AttributeName": "ends", "Enabled": is_on}
        await asked(kept, "UpdateTimeToLive", TableName="music", TimeToLiveSpecification=setting)

    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        tables = kept.cluster.catalog.tables
        edit(kept, tags=[{"key": "owners", "value": "ann, bob"}])
        await kept.until(lambda: kept.condition("Accepted")[1] == "InvalidTable")

        await expiry(kept, True)
        assert (tables["music"].expires_by, kept.object()["spec"]["timeToLive"]["enabled"]) == (
            "ends",
            True,
        )
        await expiry(kept, False)
        edit(kept, tags=[{"key": "owners", "value": "ann"}])
        await kept.until_rest()
        assert (tables["music"].expires_by, tables["music"].tags) == (None, (("owners", "ann"),))

        edit(kept, tags=[{"key": "owners", "value": "ann, bob"}])
        await asked(kept, "DeleteTable", TableName="music")
        await kept.until(lambda: not (tables or kept.server.of("Table")))

    play(scene)


@pytest.mark.parametrize("operation", ["DeleteTable", "UpdateTable"])
def test_the_reconcile_makes_up_for_a_write_that_the_operator_has_missed(operation) -> None:
    async def scene(kept: Kept) -> None:
        await asked(kept, "CreateTable", **BODY)
        await kept.until_rest()
        answer = kept.client(operation, **ADD)
        (ask,), _ = await kept.supervisor.asks.waiting(1)
        kept.supervisor.asks.carry_out(ask.change_request_id)
        await answer

        if operation == "DeleteTable":
            await kept.until(lambda: not kept.server.of("Table"))
        else:
            await kept.until(lambda: "globalSecondaryIndexes" in kept.object()["spec"])
            await kept.until_rest()
            assert kept.cluster.catalog.tables["music"].index("by-a").status == "ACTIVE"

    play(scene)


def test_a_client_that_nobody_takes_up_gets_an_error_and_nothing_is_done() -> None:
    async def scene(kept: Kept) -> None:
        with pytest.raises(DynamoDBError, match="operator, which keeps them, is unavailable"):
            await kept.client("CreateTable", **BODY)
        assert (kept.server.of("Table"), kept.cluster.catalog.tables) == ([], {})

    play(scene)
