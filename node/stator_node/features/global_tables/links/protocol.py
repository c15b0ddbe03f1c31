"""The wire protocol of a Region link.

The greeting carries the Region's format level, and only Regions of one level talk. All releases of
a level speak this, so DO NOT CHANGE any of it without a new level.
"""

from __future__ import annotations

from enum import IntEnum
from pathlib import Path
from zlib import crc32

import zstandard

from stator_core.answers import object_of
from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address
from stator_node.engine.transport.tls_files import TlsFiles

WRONG_REGION = "this port is of Region"
OTHER_LEVEL = "Regions of different format levels do not talk"
UPGRADE = "Upgrade all Regions to one release: see docs/production/upgrade.md"
CHECKSUM_MARK = b"sum:"


class Call(IntEnum):
    """The operation of a REQUEST frame."""

    BATCH = 1  # its body: `replication/receiver.py`
    MESSAGE = 2  # a JSON object for `membership/`
    CLIENT = 3  # its body: `forwarding.py`


def hello_of(region: str) -> Hello:
    """Return a process's greeting. All processes of a Region speak under the Region's name."""
    return Hello("regions", region, "gateway", "")


def packed(batch: bytes) -> bytes:
    """Return a batch compressed by itself, for a link that does not compress it."""
    return zstandard.ZstdCompressor(1, write_checksum=True).compress(batch)


def with_checksum(batch: bytes) -> bytes:
    """Return a batch for a compressed link, which checks only the frames that it compresses."""
    return CHECKSUM_MARK + batch + crc32(batch).to_bytes(4)


def without_checksum(body: bytes) -> bytes:
    """Undo `with_checksum`, and return any other body as it is. Raises ValidationException."""
    if not body.startswith(CHECKSUM_MARK):
        return body
    batch = body[len(CHECKSUM_MARK) : -4]
    if with_checksum(batch) != body:
        raise ValidationException("The batch was damaged on its way: its checksum is wrong")
    return batch


def certified_name(region: str) -> str:
    return f"{region}.region.stator"


def tls_files(folder: Path, peer_name: str | None = None) -> TlsFiles:
    return TlsFiles(folder / "tls.crt", folder / "tls.key", folder / "ca.crt", peer_name)


def address_of(endpoint: str) -> Address:
    """Parse HOST:PORT. Raises ValueError."""
    host, _, port = endpoint.rpartition(":")
    if not host or not port.isdecimal() or not 0 < int(port) < 65536:
        raise ValueError(f"{endpoint!r} is no HOST:PORT")
    return Address(host.strip("[]"), int(port))


def members_of(body: bytes) -> Members | None:
    """Return the members of a JSON object, or None if the body is not one."""
    return object_of(body) if body else None
