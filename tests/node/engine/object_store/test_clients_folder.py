"""Links and odd files in a bucket that is a folder. What all stores do: test_bucket.py."""

import asyncio
import os

import pytest

from stator_node.engine.object_store import obstore_buckets
from stator_node.engine.object_store.bucket import AccessRefused, ObjectChanged
from stator_node.engine.object_store.settings import beside
from stator_node.engine.object_store.store import open_store


def test_no_link_is_followed_out_of_a_folder(tmp_path):
    folder, outside = tmp_path / "buckets" / "harbour", tmp_path / "outside"
    (folder / "in").mkdir(parents=True)
    outside.mkdir()
    for each in (outside / "secret", folder / "in" / "a"):
        each.write_text("x")
    links = {"file": outside / "secret", "folder": outside, "in/b": "a", "in/again": "."}
    for name, target in links.items():
        (folder / name).symlink_to(target)
    os.mkfifo(folder / "in" / "pipe")
    bucket = open_store(beside(tmp_path)).bucket("harbour")

    async def story():
        assert await bucket.listed("in") == [("in/a", 1), ("in/b", 1)]
        for refused in (
            *map(bucket.listed, ("", "file", "folder/", "folder/sec")),
            *(anext(bucket.read(name)) for name in ("file", "folder/secret")),
            *(bucket.upload(name, b"") for name in ("file", "folder/new/object")),
        ):
            with pytest.raises(AccessRefused, match="leads out of the bucket"):
                await refused

    asyncio.run(story())
    assert [(each.name, each.read_text()) for each in outside.iterdir()] == [("secret", "x")]


@pytest.mark.parametrize("rewritten", [b"", b"new", b"new and longer"])
def test_a_file_that_is_rewritten_while_it_is_read_does_not_just_end(
    tmp_path, monkeypatch, rewritten
):
    file = tmp_path / "buckets" / "harbour" / "boats"
    file.parent.mkdir(parents=True)
    size = 1 << 20  # more than a file's buffer holds
    file.write_bytes(bytes(2 * size))
    monkeypatch.setattr(obstore_buckets, "READ_BYTES", size)

    async def story():
        parts = open_store(beside(tmp_path)).bucket("harbour").read("boats")
        assert len(await anext(parts)) == size
        file.write_bytes(rewritten)
        with pytest.raises(ObjectChanged):
            await anext(parts, None)

    asyncio.run(story())
