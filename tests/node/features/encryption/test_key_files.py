"""The files of wrapped secrets. A change of their golden line needs a new version."""

from __future__ import annotations

from pathlib import Path

from stator_node.features.encryption.key_files import FolderKeyFiles, KeyRecord
from stator_node.features.encryption.key_sources.key_source import Wrapped


def test_golden_line_of_a_key_file(tmp_path: Path) -> None:
    FolderKeyFiles(tmp_path).put(3, KeyRecord("own", Wrapped("v1", b"text")))

    assert (tmp_path / "keys" / "3").read_text() == (
        '{"version": 1, "key": "own", "key_version": "v1", '
        '"secret": "dGV4dA==", "crc32": 416261081}\n'
    )
