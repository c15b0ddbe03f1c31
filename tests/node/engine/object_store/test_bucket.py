"""A folder and a real S3 server keep the same promises, as archive and as clients' bucket."""

from __future__ import annotations

import asyncio
import hashlib
from dataclasses import replace

import pytest

from stator_core.features.backups.archive import objects
from stator_core.features.backups.evidence import outside_windows
from stator_node.engine.object_store import obstore_buckets
from stator_node.engine.object_store.bucket import (
    AccessRefused,
    KeyMissing,
    NoSuchBucket,
    NoSuchObject,
    ObjectChanged,
)
from stator_node.engine.object_store.settings import beside, place_of
from stator_node.engine.object_store.store import open_store
from stator_node.features.backups.archive.management import removal
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.reading.listing import SegmentsInTime
from stator_node.memory import MemoryItemStore
from support.backups.s3_server import BUCKET, S3Server


@pytest.fixture(scope="module")
def s3(tmp_path_factory):
    with S3Server(tmp_path_factory.mktemp("s3")) as server:
        yield server


@pytest.fixture
def in_s3(s3, tmp_path):
    url = f"s3://{BUCKET}/{tmp_path.name}"
    return replace(beside(tmp_path), archive=url, endpoint=s3.url, credentials=s3.credentials)


@pytest.fixture(params=["folder", pytest.param("s3", marks=pytest.mark.long)])
def settings(request, tmp_path):
    if request.param == "s3":
        return request.getfixturevalue("in_s3")
    (tmp_path / "my data" / "buckets" / BUCKET).mkdir(parents=True)
    return beside(tmp_path / "my data")


async def content_of(bucket, name):
    return b"".join([part async for part in bucket.read(name)])


def test_the_archive_creates_once_lists_and_deletes(settings):
    async def story():
        archive = open_store(settings).archive
        assert await archive.listed("") == []
        assert [await archive.create("a/b", each) for each in (b"1", b"2")] == [True, False]
        for name in ("a/c/d", "a2", "z"):
            await archive.put(name, b"")
        await archive.delete(["z", "never"])

        assert await archive.get("a/b") == b"1"
        assert [each.name for each in await archive.listed("a")] == ["a/b", "a/c/d", "a2"]
        assert [each.name for each in await archive.listed("a/c/")] == ["a/c/d"]
        with pytest.raises(NoSuchObject, match="z is not in"):
            await archive.get("z")

    asyncio.run(story())


def test_pages_go_on_after_any_name(settings, monkeypatch):
    monkeypatch.setattr(obstore_buckets, "PAGE_NAMES", 3)
    monkeypatch.setattr(obstore_buckets, "FOLDER_PAGE_NAMES", 3)
    names = ["d/s/1/a", "d/s/1/c", "d/s/2/a", "d/s/2/b", "d/s/4/a", "d/s/5-1", "d/s/5-3"]

    async def story():
        archive = open_store(settings).archive
        assert await archive.page("d/s/", "") == ([], True)
        for name in ("d/r", "d/s2", *reversed(names)):
            await archive.put(name, b"")
        for after in ("", *names, "d/s/1/b", "d/s/1/z", "d/s/3/z", "d/s/5-2", "d/s/6"):
            later = [name for name in names if name > after]
            assert await archive.page("d/s/", after) == (later[:3], len(later) < 3), after

    asyncio.run(story())


@pytest.mark.long
def test_a_line_of_several_pages_is_searched_and_removed(settings, monkeypatch):
    monkeypatch.setattr(obstore_buckets, "PAGE_NAMES", 4)
    monkeypatch.setattr(obstore_buckets, "FOLDER_PAGE_NAMES", 4)
    segments = [objects.segment_name("o/l", p, at) for p in (1, 2) for at in range(0, 150, 10)]
    slices = [f"{objects.slices_of('o/l', at)}{n}" for at in (5, 95) for n in range(6)]
    bases = [objects.base_name("o/l", at, at) for at in (5, 95)]

    async def story():
        archive = open_store(settings).archive
        for name in segments + slices + bases:
            await archive.put(name, b"")
        in_time = SegmentsInTime(archive, "o/l")
        await in_time.begin(95)
        assert await in_time.take(9, 110) == [(1, 90), (2, 90), (1, 100), (2, 100)]
        record = ArchiveRecord(MemoryItemStore())
        await removal.remove_unneeded(archive, outside_windows(record, "o/l", [(100, 200)]), 200)
        left = [each.name for each in await archive.listed("")]
        assert left == bases[1:] + segments[9:15] + segments[24:] + slices[6:]
        await removal.remove_timeline(archive, outside_windows(record, "o/l", []))
        assert await archive.listed("") == []

    asyncio.run(story())


def test_a_key_is_rotated_by_adding_a_line(settings):
    archive = open_store(settings).archive
    asyncio.run(archive.put("old", b"1"))
    assert settings.keys.stat().st_mode & 0o077 == 0

    settings.keys.write_text("ab" * 32 + "\n" + settings.keys.read_text())
    asyncio.run(archive.put("new", b"2"))
    assert asyncio.run(archive.get("old")) == b"1"

    settings.keys.write_text("ab" * 32)
    assert asyncio.run(archive.get("new")) == b"2"
    with pytest.raises(KeyMissing, match="old is sealed with the key"):
        asyncio.run(archive.get("old"))


def test_an_upload_has_its_etag_and_is_read_in_parts(settings, monkeypatch):
    monkeypatch.setattr(obstore_buckets, "READ_BYTES", 4)
    name = "out/Möwe & 100% [1]+#2"

    async def story():
        bucket = open_store(settings).bucket(BUCKET)
        assert await bucket.upload(name, b"abcdef") == hashlib.md5(b"abcdef").hexdigest()
        await bucket.upload("out/other", b"")

        assert await bucket.listed("out/Möwe & 1") == [(name, 6)]
        assert [each.name for each in await bucket.listed("ou")] == [name, "out/other"]
        assert [part async for part in bucket.read(name)] == [b"abcd", b"ef"]

        (listed,) = await bucket.tagged(name)
        assert [part async for part in bucket.read(name, listed.etag)] == [b"abcd", b"ef"]
        await bucket.upload(name, b"changed")
        with pytest.raises(ObjectChanged):
            await anext(bucket.read(name, listed.etag))

    asyncio.run(story())


def test_no_name_leads_elsewhere(settings):
    store = open_store(settings)
    for name in ("../../archive-keys", "/a", "a//b", "a\0"):
        with pytest.raises(AccessRefused):
            asyncio.run(store.bucket(BUCKET).upload(name, b""))
    with pytest.raises(AccessRefused):
        asyncio.run(content_of(store.bucket(BUCKET), "../../archive-keys"))
    for name in ("..", "missing"):
        with pytest.raises(NoSuchBucket):
            asyncio.run(store.bucket(name).listed(""))


@pytest.mark.long
def test_clients_cannot_reach_the_archive_in_its_bucket(in_s3):
    store, prefix = open_store(in_s3), place_of(in_s3.archive).prefix
    asyncio.run(store.archive.put("kept", b""))

    assert asyncio.run(store.bucket(BUCKET).listed(prefix[:-1])) == []
    with pytest.raises(AccessRefused, match="is the archive's"):
        asyncio.run(store.bucket(BUCKET).upload(prefix + "kept", b""))
    with pytest.raises(AccessRefused, match="is the archive's"):
        asyncio.run(content_of(store.bucket(BUCKET), f"/{prefix}/kept"))


@pytest.mark.long
def test_a_real_bucket_with_object_lock_and_many_odd_keys(s3, in_s3):
    s3.client.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
    lock = {"ObjectLockEnabled": "Enabled", "Rule": rule}
    s3.client.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=lock)
    s3.client.put_object(Bucket="locked", Key="in/a\tb", Body=b"odd")
    bucket, names = open_store(in_s3).bucket("locked"), [f"in/{n:04} +" for n in range(1001)]

    async def story():
        for name in names:
            await bucket.upload(name, b"")
        assert [each.name for each in await bucket.listed("in")] == [*names, "in/a\tb"]
        assert await content_of(bucket, "in/a\tb") == b"odd"

    asyncio.run(story())


@pytest.mark.long
def test_credentials_that_are_mended_need_no_restart(in_s3, tmp_path):
    archive = open_store(replace(in_s3, credentials=tmp_path)).archive
    with pytest.raises(AccessRefused, match="has no credentials"):
        asyncio.run(archive.listed(""))
    for file in in_s3.credentials.iterdir():
        (tmp_path / file.name).write_text("wrong")
    with pytest.raises(AccessRefused, match="InvalidAccessKeyId"):
        asyncio.run(archive.listed(""))

    for file in in_s3.credentials.iterdir():
        (tmp_path / file.name).write_text(file.read_text())
    assert asyncio.run(archive.listed("")) == []
