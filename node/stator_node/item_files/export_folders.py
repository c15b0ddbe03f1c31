"""Finds the files of items in the directory of an export that a person has chosen."""

from __future__ import annotations

from pathlib import Path, PurePosixPath

import orjson

from stator_core import text_files
from stator_core.features.migration.exports import FILES, SUMMARY
from stator_node.item_files.rows import Unreadable


def is_export(path: Path) -> bool:
    """Return whether the path can only mean an export: a directory, or one of its manifests."""
    return path.is_dir() or path.name in (FILES, SUMMARY)


def data_files(path: Path) -> list[Path]:
    """Return the files with items as the manifest lists them, so that a missing one is noticed.

    `path` is a manifest, its directory, or one of the two directories above that if they have no
    other export. Raises Unreadable and OSError.
    """
    folder = path if path.is_dir() else path.parent
    found = [it for above in ("", "*/", "AWSDynamoDB/*/") for it in folder.glob(above + FILES)]
    if not found:
        raise Unreadable(f"This is no finished export: it has no {FILES}. Name a file of items")
    if len(found) > 1:
        raise Unreadable(f"It has {len(found)} exports. Name one, such as {min(found).parent}")
    (manifest,) = found
    try:
        lines = text_files.text_of(manifest.read_bytes()).split("\n")
    except text_files.NotText as error:
        raise Unreadable(f"{manifest}, {error}") from None
    files = []
    for number, line in enumerate(lines, 1):
        try:
            if line.strip() and (entry := orjson.loads(line))["itemCount"]:
                files.append(manifest.parent / "data" / PurePosixPath(entry["dataFileS3Key"]).name)
        except ValueError, KeyError, TypeError:
            raise Unreadable(f"Line {number} of {manifest} does not describe a file") from None
    return files
