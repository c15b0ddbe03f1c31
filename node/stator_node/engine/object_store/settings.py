"""The settings of a process's object store: made from its flags, opened by `store.py`."""

from __future__ import annotations

import zlib
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

CLOUDS = ("s3", "gs", "az")
STORE = "object_store"  # A storage node reports its `fingerprint` under this key.


@dataclass(frozen=True, slots=True)
class StoreSettings:
    """`buckets` is the directory of clients' buckets, used if the archive is a directory too.

    `makes_keys` says that no file of keys was named, so one is made when it is first needed.
    """

    archive: str
    keys: Path
    buckets: Path
    makes_keys: bool = False
    endpoint: str | None = None
    region: str | None = None
    credentials: Path | None = None
    interval_seconds: int | None = None  # between the archive's bundles

    @property
    def fingerprint(self) -> str:
        """The checksums of the archive's URL and of the endpoint, joined by a hyphen."""
        texts = " ".join(place_of(self.archive)), self.endpoint or ""
        return "-".join(f"{zlib.crc32(each.rstrip('/').encode()):08x}" for each in texts)


class Place(NamedTuple):
    """`bucket` is a path where the scheme is `file`. `prefix` is empty or ends with a slash."""

    scheme: str
    bucket: str
    prefix: str = ""


def beside(folder: Path) -> StoreSettings:
    """Return the settings for a data directory that has no object store configured."""
    folder = folder.absolute()
    return StoreSettings(
        (folder / "archive").as_uri(), folder / "archive-keys", folder / "buckets", True
    )


def place_of(url: str) -> Place:
    """Raises ValueError."""
    scheme, _, rest = url.partition("://")
    bucket, _, prefix = rest.partition("/")
    if scheme == "file" and not bucket and prefix:
        return Place(scheme, unquote(rest))
    if scheme not in CLOUDS or not bucket:
        raise ValueError(f"{url} is none of s3://BUCKET/PREFIX, gs://…, az://… and file:///FOLDER")
    return Place(scheme, bucket, "".join(f"{part}/" for part in prefix.split("/") if part))
