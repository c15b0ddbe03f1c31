"""Selecting a table's key, and a key that is away, at a node in memory."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from stator_core.errors import ValidationException
from stator_core.model.tables.encryption import INACCESSIBLE
from stator_node.engine.cluster_client.node_report import NodeReport
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.storage.records import Records
from stator_node.features.encryption import status
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.table_keys import (
    AWAY,
    STARTING_SECONDS,
    ReportedMissingKeys,
    TableKeys,
)
from support import virtual_time
from support.encryption.any_keys import AnyKeys
from support.encryption.keyed_folder import OWN, Folder, forget
from support.one_node import Node
from support.table_bodies import create_body

NAME = create_body()["TableName"]
WELL = {"away": {}, "failing": [], "keyless": [], "locked": []}


def sse(key):
    return {"SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": key}}


def with_keys(node, folder, nodes, own=((), ())):
    make_keys(folder / "key.orders")
    records = Records(node.store, AWAY, node.life.storage_failed)
    source = FileKeySource(folder / "key")
    statuses = lambda: {name: status and WELL | status for name, status in nodes.items()}
    node.life.keys = TableKeys(source, node.catalog, records, node.clock, lambda: own, statuses)
    return lambda: node.life.keys.round(node.life.save)


async def described(node):
    return (await node.call("DescribeTable", TableName=NAME))["Table"]


def test_a_key_that_two_nodes_lack_is_away_with_one_date_over_a_restart(tmp_path):
    async def story():
        node, nodes = Node(), {"a": {"away": {"orders": ""}, "versions": {}}}
        look = with_keys(node, tmp_path, nodes)
        await node.create(create_body(**sse("alias/orders")))
        look()
        well = await described(node)
        assert well["TableStatus"] == "ACTIVE"

        nodes["b"], since = nodes["a"], node.clock.now()
        look()
        node.clock.advance(60)
        node = Node(await node.crash(), clock=node.clock)
        look = with_keys(node, tmp_path, {})  # No node is heard yet.
        look()
        shown = await described(node)
        assert shown["TableStatus"] == INACCESSIBLE
        assert shown["SSEDescription"]["InaccessibleEncryptionDateTime"] == since
        for name in (NAME, shown["TableArn"]):
            with pytest.raises(ValidationException, match="key/orders is disabled"):
                await node.call("Scan", TableName=name)

        node.clock.advance(STARTING_SECONDS)
        look()
        assert await described(node) == well
        await node.call("Scan", TableName=NAME)

    virtual_time.run(story())


def test_a_key_that_was_away_stays_so_while_it_fails_and_nodes_that_unwrap_know_better(tmp_path):
    async def story():
        node, nodes, away, failing = Node(), {}, set(), set()
        look = with_keys(node, tmp_path, nodes, (away, failing))
        await node.create(create_body(**sse("alias/orders")))
        node.clock.advance(STARTING_SECONDS)

        async def is_away():
            look()
            return (await described(node))["TableStatus"] == INACCESSIBLE

        failing.add("orders")
        assert not await is_away()
        away.add("orders")
        assert await is_away()
        away.clear()  # as after a restart
        assert await is_away()
        away.add("orders")
        nodes["a"] = nodes["b"] = {"away": {}, "versions": {"orders": ["1"]}}
        assert not await is_away()

    virtual_time.run(story())


def test_a_key_named_before_encryption_is_the_default_until_it_is_named_again(tmp_path):
    async def story():
        node = Node()
        node.life.keys = AnyKeys()
        await node.create(create_body(**sse("orders")))
        named = (await described(node))["SSEDescription"]["KMSMasterKeyArn"]
        with_keys(node, tmp_path, {})()
        assert node.catalog.tables[NAME].key_name == ""
        assert (await described(node))["SSEDescription"]["KMSMasterKeyArn"] != named

        (tmp_path / "key.emptied").touch()
        for key, words in (("other", "does not exist"), ("emptied", "is disabled")):
            with pytest.raises(ValidationException, match=words):
                await node.call("UpdateTable", TableName=NAME, **sse(key))
        assert node.catalog.tables[NAME].sse == sse("orders")["SSESpecification"]

        await node.call("UpdateTable", TableName=NAME, **sse(named))
        await node.rest()
        assert node.catalog.tables[NAME].key_name == "orders"
        await node.call("UpdateTable", TableName=NAME, SSESpecification={"Enabled": False})
        assert node.catalog.tables[NAME].key_name is None

    virtual_time.run(story())


def test_a_table_that_asks_for_encryption_is_refused_where_a_process_has_no_key(tmp_path):
    async def story():
        node = Node()
        with pytest.raises(ValidationException, match=r"this pool has no .* spec\.encryption"):
            await node.create(create_body(SSESpecification={"Enabled": True}))
        await node.create(create_body(SSESpecification={"Enabled": False}))
        with pytest.raises(ValidationException, match="--encryption-key"):
            await node.call("UpdateTable", TableName=NAME, **sse("orders"))

        with_keys(node, tmp_path, {"a": {"away": {}, "versions": {}}, "b": None})
        with pytest.raises(ValidationException, match="the storage node b has no encryption key"):
            await node.call("UpdateTable", TableName=NAME, **sse("orders"))

    virtual_time.run(story())


@pytest.mark.parametrize(
    "stages, said",
    [
        (["done", "done"], "ENABLED"),
        (["done", "purging"], "UPDATING"),
        (["done", None], "UPDATING"),
        ([None, None], "DISABLED"),
    ],
)
def test_tables_are_encrypted_when_every_node_that_has_reported_is(stages, said):
    reports = [NodeReport(encryption={"stage": it} if it else None) for it in stages]
    nodes = [SimpleNamespace(report=it, has_reported=True) for it in reports]
    unheard = SimpleNamespace(report=NodeReport(), has_reported=False)

    assert status.of_nodes([*nodes, unheard]) == said


def reported(folder, **statuses):
    nodes = [
        SimpleNamespace(node_id=name, report=NodeReport(encryption=WELL | it))
        for name, it in statuses.items()
    ]
    partition = SimpleNamespace(voters=[SimpleNamespace(node_id=name) for name in "abc"])
    view = SimpleNamespace(fresh=lambda: nodes, partitions_of=lambda *_: [partition])
    return ReportedMissingKeys(folder.key_manager, view)


def test_a_table_is_locked_by_a_partitions_majority_or_by_its_only_survivor():
    folder, locked = Folder(), {"locked": [OWN.identifier]}

    assert reported(folder, a=locked, b=locked, c={}).is_locked(OWN)
    assert reported(folder, a=locked, d={}).is_locked(OWN)
    assert not reported(folder, a=locked, b={}, d=locked).is_locked(OWN)


def test_a_node_that_has_missed_the_deletion_names_only_the_key():
    assert reported(Folder(), a={"away": {"own": "gone"}}).is_keyless(OWN)
    assert not reported(Folder(), a={"away": {"other": "gone"}}).is_keyless(OWN)


def test_one_process_notices_that_a_deleted_tables_key_goes_and_comes():
    folder = Folder()
    forget(folder.store, OWN)

    for away in ({"own"}, set()):
        folder.keys.away = away
        folder.round()

        assert reported(folder).is_keyless(OWN) == bool(away)
        assert not folder.key_manager.away and not reported(folder).is_locked(OWN)
