"""Records go from the system partition into the directory of each leader."""

import base64
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import MINUTES_PREFIXES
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


def test_a_folders_records_are_listed_once_each_however_many_they_are():
    folder = MemoryItemStore()
    stored = [(b"job/%03d" % it, b"value") for it in range(2 * folder_copy.SLICE_RECORDS + 1)]
    folder.write([("meta", *each) for each in stored], sync=False)

    assert list(folder_copy.records_in(folder)) == stored


@in_virtual_time
async def test_a_load_replaces_the_old_records_without_a_sync_or_a_deletion_for_each_minute():
    system, folder, batches = ScriptedSystem(), MemoryItemStore(), []
    old = [b"job/old", *(prefix + b"1" for prefix in MINUTES_PREFIXES)]
    folder.write([("meta", name, b"value") for name in old], sync=True)
    system.records, write = {b"job/new": b"value"}, folder.write

    def noted_write(operations, *, sync):
        batches.append(({name for _, name, _ in operations}, sync))
        write(operations, sync=sync)

    folder.write = noted_write
    await FolderCopy(folder, system, system.head, PoolKey()).load("name")

    assert list(dict(folder_copy.records_in(folder))) == [folder_copy.COPY_OF_KEY, b"job/new"]
    assert batches[-1] == ({folder_copy.COPY_OF_KEY, b"job/new", b"job/old"}, False)
