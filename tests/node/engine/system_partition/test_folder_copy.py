"""Records go from the system partition into the directory of each leader."""

import base64
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.head import Head
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition import folder_copy
from stator_node.engine.system_partition.client import Page, StoreAway
from stator_node.engine.system_partition.folder_copy import FolderCopy
from stator_node.engine.system_partition.replicated_store import REPLACED
from stator_node.memory import MemoryItemStore
from support.engine.scripted_system import ScriptedSystem
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_load_marks_the_folder_as_a_copy_and_seals_the_account_once(tmp_path):
    (key := tmp_path / "key").write_bytes(base64.b64encode(bytes(32)) + b"\n")
    system, folder = ScriptedSystem(), MemoryItemStore()
    system.records = {b"account/user": PoolKey().seal(b"account/user", b"secret")}

    for _ in range(2):
        await FolderCopy(folder, system, system.head, PoolKey(key)).load("name")

    assert folder_copy.incarnation_of(folder) == "name"
    assert folder.get_from("meta", b"account/user") == b"secret"
    assert b"secret" not in system.records[b"account/user"]
    assert system.asked.count("write") == 1


@in_virtual_time
async def test_a_write_that_is_refused_raises():
    system = ScriptedSystem(Head(1, "first"))
    copy, write = FolderCopy(MemoryItemStore(), system, system.head, PoolKey()), system.write
    system.write = lambda *asked, **more: system.let_another_claim() or write(*asked, **more)

    with pytest.raises(StoreAway, match="another supervisor leads"):
        await copy.replicate({b"job/1": b"value"})


@in_virtual_time
async def test_a_load_takes_every_page_renews_the_lease_between_and_stops_when_replaced():
    async def page(section, start):
        name = b"%d/%s" % (section, start.encode())
        return Page(system.head, {name: b"value"}, {"": "a", "a": "b"}.get(start))

    system, folder = ScriptedSystem(), MemoryItemStore()
    key = SimpleNamespace(open=lambda _, sealed: sealed, is_newest=bool)
    system.page, copy = page, FolderCopy(folder, system, system.head, key)
    await copy.load("name")
    await copy.load_minutes()
    assert [value for _, value in folder.cursor("meta", b"0", b"9")] == [b"value"] * 9
    assert system.asked == ["lease"] * 6

    system.let_another_claim()
    with pytest.raises(StoreAway, match=REPLACED):
        await copy.load("name")
