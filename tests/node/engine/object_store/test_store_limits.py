"""The archive and clients' buckets keep their promises within the limits of each store."""

import asyncio

import pytest

from stator_node.engine.object_store import obstore_buckets
from stator_node.engine.object_store.bucket import RequestRefused, StoreFailed
from stator_node.engine.object_store.store import open_store
from support.backups.store_limits import DELETIONS_MAX, NAME_BYTES_MAX, STORES, limited_store

pytestmark = pytest.mark.long


@pytest.fixture(params=STORES)
def server(request, tmp_path):
    with limited_store(request.param, tmp_path) as server:
        yield server


def test_a_name_is_changed_twice_without_a_pause(server):
    store = open_store(server.settings)
    archive, bucket = store.archive, store.bucket("exports")

    async def story():
        for name in ("put", "created", "deleted"):
            await archive.put(name, b"old")
        await bucket.upload("uploaded", b"old")
        is_created, *_ = await asyncio.gather(
            archive.create("created", b"new"),
            archive.put("put", b"new"),
            archive.delete(["deleted", "absent"]),
            bucket.upload("uploaded", b"new"),
        )
        assert not is_created
        assert [await archive.get(name) for name in ("created", "put")] == [b"old", b"new"]

    asyncio.run(story())
    assert server.objects["uploaded"] == b"new" and "deleted" not in server.objects


def test_a_conflict_does_not_count_as_a_taken_name(server):
    server.names.conflicts = 1
    archive = open_store(server.settings).archive
    if server.limits.busy[0] == 409:  # obstore repeats the other refusals by itself.
        with pytest.raises(StoreFailed, match="neither has free nor takes it"):
            asyncio.run(archive.create("free", b""))
    assert asyncio.run(archive.create("free", b""))
    assert "free" in server.objects


def test_short_pages_do_not_end_a_listing_and_a_long_name_is_refused_for_good(server):
    store, names = open_store(server.settings), [f"a/{number}" for number in range(7)]
    server.objects |= dict.fromkeys([*names, "b"], b"x")
    assert asyncio.run(store.archive.page("a/", "a/1")) == (names[2:], True)
    assert [each.name for each in asyncio.run(store.bucket("imports").listed("a"))] == names
    with pytest.raises(RequestRefused, match="KeyTooLong"):
        asyncio.run(store.bucket("exports").upload("x" * (NAME_BYTES_MAX + 1), b""))


@pytest.mark.parametrize("slash", ["/", "\0"], ids=["flat", "hierarchical"])
@pytest.mark.parametrize("server", ["Azure"], indirect=True)
def test_a_listing_is_whole_wherever_the_store_sorts_a_slash(server, slash, monkeypatch):
    monkeypatch.setattr(obstore_buckets, "PAGE_NAMES", 2)
    server.limits, bucket = server.limits._replace(slash=slash), open_store(server.settings).bucket
    names = [f"day{between}{number}" for between in "-./0" for number in range(5)]
    server.objects |= dict.fromkeys(names, b"")
    for prefix in ("day", "day-", "day.", "day.1", "day/", "day0"):
        listed = [each.name for each in asyncio.run(bucket("imports").listed(prefix))]
        assert listed == [each for each in names if each.startswith(prefix)]


@pytest.mark.parametrize("server", ["S3"], indirect=True)
def test_more_objects_are_deleted_than_one_request_takes(server):
    server.objects |= dict.fromkeys(map(str, range(DELETIONS_MAX + 1)), b"")
    asyncio.run(open_store(server.settings).archive.delete(list(server.objects)))
    assert not server.objects


@pytest.mark.parametrize("page_names", [1, 2, 1000])
def test_folder_markers_of_a_copied_archive_are_ignored(server, monkeypatch, page_names):
    monkeypatch.setattr(obstore_buckets, "PAGE_NAMES", page_names)
    archive, names = open_store(server.settings).archive, ["data/a/b/1", "data/c/d/2"]
    markers = ("data/", "data/a/", "data/a/b/", "data/c/", "data/c/d/", "data/e/")

    async def story():
        for name in names:
            await archive.put(name, b"")
        server.objects |= dict.fromkeys(markers, b"")
        paged = [""]
        while found := (await archive.page("data/", paged[-1])).names:
            paged += found
        assert paged[1:] == [each.name for each in await archive.listed("data/")] == names

    asyncio.run(story())
