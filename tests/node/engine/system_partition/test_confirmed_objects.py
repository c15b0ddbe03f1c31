"""A supervisor that may have been replaced changes nothing in the object store."""

from types import SimpleNamespace

import pytest

from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.confirmed_objects import ConfirmedStore
from stator_node.engine.system_partition.leadership import Leadership
from support.backups.memory_store import MemoryStore
from support.virtual_hosts import in_virtual_time

CHANGES = {
    "put": lambda store: store.archive.put("kept", b"new"),
    "create": lambda store: store.archive.create("new", b"new"),
    "delete": lambda store: store.archive.delete(["kept"]),
    "upload": lambda store: store.bucket("exports").upload("new", b"new"),
}


async def refuse():
    raise StoreAway("another supervisor leads")


@pytest.mark.parametrize("change", CHANGES)
@in_virtual_time
async def test_no_change_is_made_without_a_confirmed_lead(change):
    objects = MemoryStore("exports")
    objects.archive.objects["kept"] = b"old"
    store = ConfirmedStore(objects, SimpleNamespace(confirm=refuse))

    with pytest.raises(StoreFailed, match="another supervisor leads"):
        await CHANGES[change](store)

    assert await store.archive.get("kept") == b"old"
    assert (len(objects.archive.objects), objects.bucket("exports").objects) == (1, {})


@pytest.mark.parametrize(
    "change, archived, exported",
    [
        ("put", {"kept": b"new"}, []),
        ("create", {"kept": b"old", "new": b"new"}, []),
        ("delete", {}, []),
        ("upload", {"kept": b"old"}, ["new"]),
    ],
)
@in_virtual_time
async def test_a_confirmed_change_is_made(change, archived, exported):
    objects = MemoryStore("exports")
    objects.archive.objects["kept"] = b"old"
    await CHANGES[change](ConfirmedStore(objects, Leadership(None)))
    assert (objects.archive.objects, list(objects.bucket("exports").objects)) == (
        archived,
        exported,
    )
