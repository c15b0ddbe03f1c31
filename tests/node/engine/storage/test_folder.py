"""The data folder: one process at a time, of one format, and nobody else's."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from stator_core import format_level
from stator_core.format_level import NEWEST
from stator_node.engine.storage.folder import (
    DataFolder,
    FolderRefused,
    with_checksum,
)
from support.storage.damaged_files import flip
from support.storage.earlier_folders import change_format

NOW = 1_700_000_000.0


def make(path: Path) -> str:
    with DataFolder(path, create=True, now=NOW) as folder:
        return folder.folder_id


def refusal(path: Path, *, create: bool = True) -> str:
    with pytest.raises(FolderRefused) as caught:
        DataFolder(path, create=create, now=NOW)
    return str(caught.value)


@pytest.mark.parametrize("before, after", [(0o755, 0o700), (0o2775, 0o2770)])
def test_an_open_folder_is_closed_but_not_to_the_group_of_a_pod(tmp_path, before, after) -> None:
    make(tmp_path)
    (tmp_path / "rocksdb").mkdir()
    for each in (tmp_path, tmp_path / "rocksdb"):
        each.chmod(before)

    make(tmp_path)

    assert {each.stat().st_mode & 0o7777 for each in (tmp_path, tmp_path / "rocksdb")} == {after}


def test_a_folder_is_made_once_and_stays_itself(tmp_path: Path) -> None:
    path = tmp_path / "deep" / "data"
    assert make(path) == make(path)
    assert not (path / "FORMAT.new").exists()


def test_a_folder_in_use_is_refused_with_the_process_that_has_it(tmp_path: Path) -> None:
    path = tmp_path / "data"
    with DataFolder(path, create=True, now=NOW):
        assert f"in use by process {os.getpid()}" in refusal(path)
        assert "in use" in refusal(path, create=False)
    make(path)


def test_closing_twice_is_fine(tmp_path: Path) -> None:
    folder = DataFolder(tmp_path / "data", create=True, now=NOW)
    folder.close()
    folder.close()


def test_a_newer_format_is_left_alone_and_named(tmp_path: Path) -> None:
    make(tmp_path)
    newer = with_checksum({"format": 6, "folder_id": "x", "created": NOW})
    (tmp_path / "FORMAT").write_text(newer)
    assert "has format 6" in refusal(tmp_path)
    assert (tmp_path / "FORMAT").read_text() == newer


def test_every_flipped_bit_of_format_is_damage_and_not_another_format(tmp_path: Path) -> None:
    make(tmp_path)
    path = tmp_path / "FORMAT"
    whole = path.read_bytes()
    for offset in range(len(whole)):
        flip(path, offset, offset % 8)
        found = refusal(tmp_path)
        assert f"{path} is damaged" in found, (offset, found)
        path.write_bytes(whole)


@pytest.mark.parametrize("content", ["", "[]", "1", '{"format": 1}', "{", '"text"'])
def test_a_format_file_of_another_shape_is_damage(tmp_path: Path, content: str) -> None:
    make(tmp_path)
    (tmp_path / "FORMAT").write_text(content)
    assert "is damaged" in refusal(tmp_path)


def test_a_database_without_format_is_not_taken_over(tmp_path: Path) -> None:
    make(tmp_path)
    (tmp_path / "rocksdb").mkdir()
    (tmp_path / "FORMAT").unlink()
    assert "no FORMAT file" in refusal(tmp_path)


def test_somebody_elses_folder_is_left_as_it_is(tmp_path: Path) -> None:
    (tmp_path / "letters.txt").write_text("mine")
    assert "not empty (it holds letters.txt)" in refusal(tmp_path)
    assert "not a Stator data directory" in refusal(tmp_path, create=False)
    assert [path.name for path in tmp_path.iterdir()] == ["letters.txt"]


def test_the_root_of_a_file_system_and_a_beginning_of_ours_count_as_empty(tmp_path: Path) -> None:
    (tmp_path / "lost+found").mkdir()
    (tmp_path / ".snapshot").mkdir()
    (tmp_path / "FORMAT.new").write_text('{"format"')
    (tmp_path / "LOCK").write_text("12\n")
    assert make(tmp_path) == make(tmp_path)


def test_looking_makes_nothing(tmp_path: Path) -> None:
    assert "there is no data directory" in refusal(tmp_path / "none", create=False)
    assert list(tmp_path.iterdir()) == []


def test_a_folder_that_cannot_be_made_says_why(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    assert "cannot use" in refusal(tmp_path / "file" / "data")


def test_the_format_file_is_one_line_that_a_person_can_read(tmp_path: Path) -> None:
    folder_id = make(tmp_path)
    (line,) = (tmp_path / "FORMAT").read_text().splitlines()
    content = json.loads(line)
    del content["crc32"]
    assert content == {
        "format": 5,
        "folder_id": folder_id,
        "created": NOW,
        "level": 4,
        "encrypted": False,
    }


@pytest.mark.parametrize(
    "level, words", [(NEWEST + 1, f"is at format level {NEWEST + 1}"), (3, "must be migrated")]
)
def test_a_format_level_that_is_not_supported_is_refused(level, words, tmp_path):
    make(tmp_path)
    change_format(tmp_path, level=level)
    assert words in refusal(tmp_path)


def test_only_a_new_folder_gets_the_level_that_it_is_opened_with(tmp_path, monkeypatch):
    monkeypatch.setattr(format_level, "NEWEST", 5)
    make(tmp_path / "old")
    before = (tmp_path / "old" / "FORMAT").read_text()
    for name, level in (("old", 4), ("new", 5)):
        with DataFolder(tmp_path / name, create=True, now=NOW, level=5) as folder:
            assert folder.level == level
    assert (tmp_path / "old" / "FORMAT").read_text() == before


@pytest.mark.parametrize("order", [1, -1])
def test_the_level_and_the_mark_of_encryption_keep_each_other(tmp_path, order):
    with DataFolder(tmp_path, create=True, now=NOW) as folder:
        for mark in (folder.mark_encrypted, lambda: folder.mark_level(5))[::order]:
            mark()
    content = json.loads((tmp_path / "FORMAT").read_text())
    assert (content["level"], content["encrypted"]) == (5, True)
