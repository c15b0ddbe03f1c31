"""Records go from a release's folder into the system partition, and from there to each leader."""

import base64
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.head import Head
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition import folder_copy
from stator_node.engine.system_partition.client import Page, StoreAway
from stator_node.engine.system_partition.folder_copy import FolderCopy, FolderState
from stator_node.engine.system_partition.replicated_store import REPLACED
from stator_node.memory import MemoryItemStore
from support.engine.scripted_system import ScriptedSystem
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_move_replaces_what_an_earlier_one_left_and_is_whole_only_at_its_end(monkeypatch):
    monkeypatch.setattr(folder_copy, "BATCH_BYTES", 9)
    monkeypatch.setattr(folder_copy, "SLICE_RECORDS", 2)
    system, folder = ScriptedSystem(Head(1, "first")), MemoryItemStore()
    system.records = {b"job/left": b"old"}
    held = {b"job/%d" % number: b"value" for number in range(5)}
    folder.write([("meta", *each) for each in held.items()], sync=True)
    folder_copy.mark(folder, FolderState.MOVING)
    write, wholes = system.write, []

    async def noted(*asked, is_whole):
        wholes.append(is_whole)
        return await write(*asked, is_whole=is_whole)

    system.write = noted
    await FolderCopy(folder, system, system.head, PoolKey()).move_in()

    assert system.records == held
    assert wholes == [False] * 6 + [True]


@in_virtual_time
async def test_a_load_marks_the_folder_as_a_copy_and_seals_the_account_once(tmp_path):
    (key := tmp_path / "key").write_bytes(base64.b64encode(bytes(32)) + b"\n")
    system, folder = ScriptedSystem(), MemoryItemStore()
    system.records = {b"account/user": PoolKey().seal(b"account/user", b"secret")}

    for _ in range(2):
        await FolderCopy(folder, system, system.head, PoolKey(key)).load()

    assert folder_copy.state_of(folder) is FolderState.COPY
    assert folder.get_from("meta", b"account/user") == b"secret"
    assert b"secret" not in system.records[b"account/user"]
    assert system.asked.count("write") == 1


@in_virtual_time
async def test_a_move_ends_when_its_write_is_refused():
    system = ScriptedSystem(Head(1, "first"))
    copy, write = FolderCopy(MemoryItemStore(), system, system.head, PoolKey()), system.write
    system.write = lambda *asked, **more: system.let_another_claim() or write(*asked, **more)

    with pytest.raises(StoreAway, match="another supervisor leads"):
        await copy.move_in()


def test_a_folders_state_outlasts_a_loss_of_power():
    folder_copy.mark(folder := MemoryItemStore(), FolderState.MOVING)
    folder.lose_power()
    assert folder_copy.state_of(folder) is FolderState.MOVING


@in_virtual_time
async def test_a_load_takes_every_page_renews_the_lease_between_and_stops_when_replaced():
    async def page(section, start):
        name = b"%d/%s" % (section, start.encode())
        return Page(system.head, {name: b"value"}, {"": "a", "a": "b"}.get(start))

    system, folder = ScriptedSystem(), MemoryItemStore()
    key = SimpleNamespace(open=lambda _, sealed: sealed, is_newest=bool)
    system.page, copy = page, FolderCopy(folder, system, system.head, key)
    await copy.load()
    await copy.load_minutes()
    assert [value for _, value in folder.cursor("meta", b"0", b"9")] == [b"value"] * 9
    assert system.asked == ["lease"] * 6

    system.let_another_claim()
    with pytest.raises(StoreAway, match=REPLACED):
        await copy.load()


@in_virtual_time
async def test_a_move_sends_a_batch_once_its_records_exceed_the_limit(monkeypatch):
    monkeypatch.setattr(folder_copy, "BATCH_BYTES", 20)
    system, folder = ScriptedSystem(Head(1, "first")), MemoryItemStore()
    folder.write([("meta", b"job/%d" % number, b"value") for number in range(9)], sync=True)
    await FolderCopy(folder, system, system.head, PoolKey()).move_in()
    assert system.head.revision == 3 + 1
