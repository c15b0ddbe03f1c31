"""Specs and holders, as 0.4.0 and 0.5.0 stored them, become one record for each table."""

import asyncio
from dataclasses import replace

import orjson
import pytest

from stator_core.features.operator_api.specs.desired_table import body_of
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin, TableSpec
from stator_core.model.formats import item_format, log_format
from stator_node.engine.storage.records import Records
from stator_node.features.operator_api.change_requests import ChangeRequests
from stator_node.features.operator_api.holders import Holders
from stator_node.features.operator_api.table_specs import TableSpecs
from stator_node.migrations import table_specs
from stator_node.migrations.feature_records import written
from support.engine.scripted_links import LoopClock
from support.one_node import CALLER, Node
from support.table_bodies import attributes, create_body, index
from support.virtual_hosts import in_virtual_time
from support.virtual_time import run

SPEC = b'{"uid":"u1","generation":4,"body":{"TableName":"Music"},"deleting":false}'
HOLDER = (
    b'{"version":1,"record":{"namespace":"red","name":"music","uid":"u1","revision":3,'
    b'"digest":"d","table_id":"id","withheld":[],"deleted_at":null,"global_table":"","deletes":1}}'
)
ASKED = (
    b'{"version":1,"record":{"name":"Music","uid":"u1",'
    b'"body":{"TableName":"Music","ResourcePolicy":"{}"}}}'
)
RED = Holder("red", "music", "u1", 3, "d", "id", [], deletes=1)
MUSIC = TableSpec("u1", 4, {"TableName": "Music"}, edits={"TableName:": 0})


def migrated(records, writes_before_a_crash):
    """Return Music's holder, all specs, and the keys that are left."""

    async def scene():
        store = (node := Node()).store
        for key, content in records.items():
            is_spec = key.startswith(b"wanted/")
            encode = log_format.with_checksum if is_spec else item_format.encode_record
            store.write([("meta", key, encode(key, content))], sync=True)
        for count in (writes_before_a_crash, None, None):
            for operations in list(table_specs.changes(store))[:count]:
                store.write(operations, sync=True)
        holders = Holders(Records(store, "holder", pytest.fail), node.catalog, LoopClock())
        left = [key for key in records if store.get_from("meta", key)]
        return holders.get("Music"), holders.specs(), left

    return run(scene())


@pytest.mark.parametrize("writes", [0, 1])
@pytest.mark.parametrize(
    "holder, expected",
    [
        (HOLDER, RED),
        (None, Holder(uid="u1", withheld=[])),
        (HOLDER.replace(b'"u1"', b'"replaced"'), Holder(uid="u1", withheld=[])),
    ],
    ids=["its own", "none", "another object's"],
)
def test_a_spec_keeps_only_its_own_holder(holder, expected, writes):
    records = {b"wanted/Music": SPEC} | ({b"holder/Music": holder} if holder else {})
    found, specs, left = migrated(records, writes)

    assert (found, specs) == (expected, {"Music": MUSIC})
    assert b"wanted/Music" not in left


@pytest.mark.parametrize(
    "change, stays",
    [({}, False), ({"uid": ""}, True), ({"deleted_at": 1e12}, True)],
    ids=["left behind", "restored", "deleted"],
)
def test_a_holder_without_a_spec_stays_if_it_is_restored_or_has_deleted_its_table(change, stays):
    stored = orjson.loads(HOLDER)
    stored["record"] |= change
    found, specs, _ = migrated({b"holder/Music": orjson.dumps(stored)}, 0)

    assert (found.name == "music", specs) == (stays, {})


@pytest.mark.parametrize("writes", [0, 1])
def test_a_table_that_is_not_made_yet_keeps_the_policy_that_its_client_asked_for(writes):
    _, specs, left = migrated({b"wanted/Music": SPEC, b"asked/id": ASKED}, writes)

    assert (specs["Music"].body["ResourcePolicy"], left) == ("{}", [])


INDEXED = {
    "AttributeDefinitions": attributes(a="S", pk="S"),
    "GlobalSecondaryIndexes": [index("by-a", "a")],
}
STREAMED = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}
EXPIRING = {"TimeToLiveSpecification": {"AttributeName": "ends", "Enabled": True}}
PROTECTED = {"DeletionProtectionEnabled": True}
TAGGED = {"Tags": [{"Key": "team", "Value": "records"}]}


async def upgraded(node, body, generation=4, withheld=()):
    """Return the specs of a supervisor that begins with what 0.5.0 stored for Music."""
    table = node.catalog.tables.get("Music")
    holder = orjson.loads(HOLDER)
    holder["record"] |= {"table_id": table.table_id if table else "", "withheld": withheld}
    spec = orjson.dumps(orjson.loads(SPEC) | {"generation": generation, "body": body})
    wanted = "meta", b"wanted/Music", log_format.with_checksum(b"wanted/Music", spec)
    node.store.write([wanted, written(b"holder/Music", holder)], sync=True)
    for _ in range(2):
        for operations in list(table_specs.changes(node.store)):
            node.store.write(operations, sync=True)
    asks = ChangeRequests(node.life)
    specs = TableSpecs(node.store, node.catalog, node.life, LoopClock(), CALLER, asks)
    await steps_are_taken(specs)
    return specs


async def steps_are_taken(specs):
    for _ in range(5):
        specs.look()
        await asyncio.sleep(10)


async def send(specs, origin, **members):
    """Send the object's next spec, and return what is withheld of it."""
    claim = Claim("red", "music", 4, "next", specs.holders.get("Music").table_id, origin, 1)
    specs.put("Music", TableSpec("u1", 5, create_body(**members)), None, claim)
    await steps_are_taken(specs)
    return specs.holders.get("Music").withheld


@pytest.mark.parametrize(
    "loss, of_table, of_object",
    [
        ("end the deletion protection", PROTECTED, {}),
        ("delete index by-a", INDEXED, {}),
        (
            "delete index by-a",
            INDEXED,
            INDEXED | {"GlobalSecondaryIndexes": [index("by-a", "pk", "a")]},
        ),
        ("end the stream", STREAMED, {}),
        ("expire items by a time to live that is off", {}, EXPIRING),
    ],
)
@in_virtual_time
async def test_what_was_withheld_outlasts_another_edit_until_it_is_accepted(
    loss, of_table, of_object
):
    await (node := Node()).create(stored := create_body(**of_table))
    specs = await upgraded(node, stored, withheld=[loss])
    assert specs.mirror("Music") is None

    assert await send(specs, Origin.EDITED, **of_object, **TAGGED) == [loss]
    assert body_of(node.catalog.tables["Music"]) == stored | TAGGED

    assert await send(specs, Origin.CONFIRMED, **of_object) == []
    assert body_of(node.catalog.tables["Music"]) == create_body(**of_object)


@pytest.mark.parametrize(
    "outdated",
    [EXPIRING, TAGGED, {"WarmThroughput": {"ReadUnitsPerSecond": 90_000}}],
    ids=["time to live", "tag", "what needs no edit"],
)
@in_virtual_time
async def test_a_paused_spec_changes_nothing_and_the_objects_next_one_does(outdated):
    await (node := Node()).create(create_body())
    before = node.catalog.tables["Music"]

    specs = await upgraded(node, create_body(**outdated), generation=0)

    assert node.catalog.tables["Music"] == before
    assert specs.holders.get("Music") == replace(RED, table_id=before.table_id)
    await send(specs, Origin.UNKNOWN, **TAGGED)
    assert body_of(node.catalog.tables["Music"]) == create_body(**TAGGED)


@in_virtual_time
async def test_a_paused_spec_creates_no_table():
    await upgraded(node := Node(), create_body(), generation=0)

    assert not node.catalog.tables


@in_virtual_time
async def test_a_paused_specs_holder_still_withholds():
    await (node := Node()).create(stored := create_body(**PROTECTED))
    specs = await upgraded(node, stored, generation=0, withheld=["end the deletion protection"])

    assert specs.holders.get("Music").withheld == ["end the deletion protection"]
    assert await send(specs, Origin.OUTDATED) == ["end the deletion protection"]
