"""Specs and holders, as 0.4.0 and 0.5.0 stored them, become one record for each table."""

import orjson
import pytest

from stator_core.features.operator_api.specs.holder import Holder, TableSpec
from stator_core.model.formats import item_format, log_format
from stator_node.engine.storage.records import Records
from stator_node.features.operator_api.holders import Holders
from stator_node.migrations import table_specs
from support.engine.scripted_links import LoopClock
from support.one_node import Node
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
