"""A file has its name only when it is whole and on the disk."""

import os

import pytest

from stator_node.engine.object_store.atomic_files import (
    finished_files,
    write_atomically,
)


def test_the_content_is_synced_before_it_is_named_and_every_new_name_after(tmp_path, monkeypatch):
    path, synced = tmp_path / "new" / "file", []
    monkeypatch.setattr(os, "fsync", lambda it: synced.append((os.fstat(it), path.exists())))

    write_atomically(path, b"content", replace=True)

    names = {each.stat().st_ino: each for each in (tmp_path, path, path.parent)}
    assert [(names[it.st_ino], is_named) for it, is_named in synced] == [
        (tmp_path, False),
        (path, False),
        (path.parent, True),
    ]
    assert synced[1][0].st_size == len(b"content")


@pytest.mark.parametrize("replace, content", [(True, b"new"), (False, b"old")])
def test_a_file_is_replaced_only_if_that_is_asked(tmp_path, replace, content):
    (tmp_path / "file").write_bytes(b"old")

    assert write_atomically(tmp_path / "file", b"new", replace=replace) == replace
    assert [each.read_bytes() for each in tmp_path.iterdir()] == [content]


def test_an_unfinished_file_is_not_listed_and_leaves_nothing(tmp_path, monkeypatch):
    (tmp_path / "other").touch()
    listed = []

    def list_and_fail(_descriptor):
        listed.extend(finished_files(tmp_path, "p/"))
        raise OSError("the disk refuses")

    monkeypatch.setattr(os, "fsync", list_and_fail)
    with pytest.raises(OSError, match="refuses"):
        write_atomically(tmp_path / "file", b"content", replace=True)

    assert (listed, os.listdir(tmp_path)) == (["p/other"], ["other"])
