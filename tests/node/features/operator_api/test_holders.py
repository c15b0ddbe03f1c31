"""Holders outlive a crash and their pool."""

import asyncio
from dataclasses import replace

from stator_core.features.operator_api.specs.holder import Holder, TableSpec
from stator_node.engine.storage.records import Records
from stator_node.features.operator_api.holders import (
    DELETED_MAX,
    DELETED_SECONDS,
    Holders,
)
from support.engine.scripted_links import LoopClock
from support.one_node import Node
from support.table_bodies import create_body
from support.virtual_time import run

RED = Holder("red", "music", "u1", 3, "digest", "id-1", ["end the stream"])


def records(node):
    return Records(node.store, "holder", node.life.storage_failed)


def opened(node):
    return Holders(records(node), node.catalog, LoopClock())


def test_a_holder_and_its_spec_outlive_a_crash_and_each_others_changes():
    async def scene():
        spec = TableSpec("u1", 2, create_body())
        (holders := opened(node := Node())).save_with("Music", Holder(uid="u1"), spec)
        holders.archived().restore({"Music": {"name": "restored"}})
        holders.save("Music", RED)
        holders = opened(Node(await node.crash()))
        assert (holders.get("Music"), holders.specs()) == (RED, {"Music": spec})
        holders.forget_spec("Music")
        assert (holders.get("Music"), holders.specs()) == (Holder(), {})

    run(scene())


def test_a_restored_pool_knows_whose_a_table_is():
    async def scene():
        old, new = Node(), Node()
        await old.create(create_body())
        (holders := opened(old)).save("Music", RED)
        archived = opened(new).archived()
        archived.restore(holders.archived().offer())
        music = old.catalog.tables["Music"]
        tables = music, music.changed(name="Other"), music.changed(owner="own")
        restored = [archived.completed(holders.archived().offer(), table) for table in tables]
        assert [table.owner for table in restored] == ["red", None, "own"]
        assert opened(new).waiting_for("Music") == "red"

    run(scene())


def test_the_records_of_deleted_tables_are_bounded_and_expire():
    async def scene():
        holders, now = opened(node := Node()), LoopClock().now()
        for number in range(DELETED_MAX + 2):
            holders.save(f"t{number:04}", replace(RED, deleted_at=now - DELETED_SECONDS + 1))
        assert (len(records(node)), holders.get("t0002").name) == (DELETED_MAX, "music")
        await asyncio.sleep(2)
        assert holders.get("t0002") == Holder()

    run(scene())
