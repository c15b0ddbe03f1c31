"""When one process loads backups, alarms and triggers before it is ready."""

from __future__ import annotations

import asyncio

import orjson
import pytest

from stator_core.model.tables.table import TableTrigger
from stator_node.cli.commands import parse
from stator_node.engine.tables.catalog import Catalog
from stator_node.memory import MemoryItemStore
from stator_node.pending import as_pending
from stator_node.processes.features import Features
from stator_node.processes.local import local_control
from stator_node.processes.preloading import OF_EVERY_START, must_preload
from support.access.kept_tables import STREAMED, kept
from support.one_node import CALLER, Node, table_body

LOCAL = parse(["local"])
FEATURES = Features()


@pytest.mark.parametrize(
    "flags",
    [
        "--preload",
        "--strict",
        "--metrics-port=1",
        "--otlp-endpoint=http://127.0.0.1:1",
        "--archive=file:///archive --archive-keys=keys",
        "--function=f=http://127.0.0.1:1",
        "--kinesis-endpoint=http://127.0.0.1:1",
        "--dax-port=1",
        "--regions=us-east-1=127.0.0.1:1,eu-west-1=127.0.0.1:2",
    ],
)
def test_a_flag_asks_for_it(flags):
    store = MemoryItemStore()
    assert not must_preload(LOCAL, FEATURES, store, Catalog(store))
    assert must_preload(parse(["local", *flags.split()]), FEATURES, store, Catalog(store))


@pytest.mark.parametrize("key", [b"a", b"archive/owner", b"job/1", b"scaling/x", b"zone"])
def test_any_record_of_another_kind_asks_for_it(key):
    store = MemoryItemStore()
    catalog = Catalog(store)
    store.write([("meta", each + b"1", b"") for each in OF_EVERY_START], sync=True)
    assert not must_preload(LOCAL, FEATURES, store, catalog)
    store.write([("meta", key, b"")], sync=True)
    assert must_preload(LOCAL, FEATURES, store, catalog)


def test_a_table_with_a_timeline_asks_for_it_though_the_record_of_the_archive_is_lost():
    async def main():
        node = Node()
        table = await node.create(table_body("Music"))
        assert not must_preload(LOCAL, FEATURES, node.store, node.catalog)
        node.catalog.save(table.changed(archive_timeline="owner/line"))
        assert must_preload(LOCAL, FEATURES, node.store, node.catalog)

    asyncio.run(main())


def test_a_table_that_names_a_deleted_trigger_asks_for_it_though_it_is_deleted_too():
    catalog = Catalog(store := MemoryItemStore())
    named = STREAMED.changed(triggers=(TableTrigger("uuid", "label", 0),))
    catalog.save_deleted(kept(STREAMED))
    assert not must_preload(LOCAL, FEATURES, store, catalog)

    catalog.save_deleted(kept(named))

    assert must_preload(LOCAL, FEATURES, store, catalog)


def test_the_deferred_parts_add_no_operation_that_a_router_would_not_know(tmp_path):
    settings = parse(["local", f"--folder={tmp_path}"])

    async def main():
        role, data = local_control(settings, Features(settings), MemoryItemStore())
        await role.start()
        routed = dict(role.operations)
        assert "alarms" not in role.archived
        answer = await as_pending(routed["ListBackups"]({}, CALLER))
        assert orjson.loads(answer) == {"BackupSummaries": []} and "alarms" in role.archived
        assert role.operations.keys() == routed.keys()
        replaced = {name for name in routed if role.operations[name] is not routed[name]}
        assert replaced == {name for name, it in routed.items() if "DeferredParts" in repr(it)}
        await role.stop()
        data.commit.close()

    asyncio.run(main())
