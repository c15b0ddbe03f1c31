"""The archive is written only with a key, and no client's bucket leads into it."""

import asyncio
from dataclasses import replace

import pytest

from stator_node.engine.object_store.bucket import AccessRefused, KeyMissing
from stator_node.engine.object_store.settings import beside
from stator_node.engine.object_store.store import open_store


@pytest.mark.parametrize("verb", ["put", "create"])
def test_a_named_file_of_keys_is_never_made_and_nothing_is_written_without_it(tmp_path, verb):
    archive = open_store(replace(beside(tmp_path), makes_keys=False)).archive

    with pytest.raises(KeyMissing):
        asyncio.run(getattr(archive, verb)("a", b"items"))
    assert [*tmp_path.iterdir()] == []


@pytest.mark.parametrize(
    "archive, bucket, name, is_closed",
    [
        ("gs://b/pool", "b", "pool/a", True),
        ("gs://b/pool", "B", "pool/a", True),
        ("gs://b", "b", "any", True),
        ("gs://b/pool", "b", "pool2/a", False),
        ("gs://b/pool", "other", "pool/a", False),
    ],
)
def test_only_the_archives_prefix_is_closed_to_clients(tmp_path, archive, bucket, name, is_closed):
    """The folder of credentials is empty, so no request is sent for an open name either."""
    store = open_store(replace(beside(tmp_path), archive=archive, credentials=tmp_path))

    with pytest.raises(AccessRefused, match="is the archive's" if is_closed else "no credentials"):
        asyncio.run(store.bucket(bucket).upload(name, b""))
