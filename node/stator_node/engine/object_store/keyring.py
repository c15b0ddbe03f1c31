"""The archive's keys: a file with 32 bytes on each line, in base64 or hexadecimal.

The first key encrypts, and all of them decrypt. So a key is rotated by adding a line, and nothing
is copied. The file is read for each object. No message shows any of its content.
"""

from __future__ import annotations

import base64
import hashlib
import secrets
from pathlib import Path

from stator_core import text_files
from stator_node.engine.object_store.atomic_files import write_atomically
from stator_node.engine.object_store.bucket import KeyMissing

KEY_BYTES = 32
ID_BYTES = 8
FILE_BYTES_MAX = 64 * 1024
HOW = "make one with `openssl rand -base64 32`"


def make_keys(path: Path) -> None:
    """Write a file with a new key, unless the file exists. Raises OSError."""
    if not path.exists():
        key = base64.b64encode(secrets.token_bytes(KEY_BYTES))
        write_atomically(path, key + b"\n", replace=False, mode=0o600)


def read_keys(path: Path) -> dict[bytes, bytes]:
    """Return the keys by their ids, in order. Raises KeyMissing."""
    return keys_in(path, lines_of(path, "the archive's keys"))


def lines_of(path: Path, what: str) -> list[tuple[int, str]]:
    """Return the lines with content, and their numbers. Raises KeyMissing, which names `what`."""
    try:
        with path.open("rb") as file:
            content = file.read(FILE_BYTES_MAX + 1)
    except OSError as error:
        raise KeyMissing(f"{what} cannot be read: {path}: {error.strerror}") from None
    if len(content) > FILE_BYTES_MAX:
        raise KeyMissing(f"{path} has over {FILE_BYTES_MAX} bytes, so it is no file of keys")
    try:
        lines = text_files.text_of(content).splitlines()
    except text_files.NotText as error:
        raise KeyMissing(f"{what} cannot be read: {path}, {error}") from None
    texts = (line.partition("#")[0].strip().strip("\"'") for line in lines)
    return [(number, text) for number, text in enumerate(texts, 1) if text]


def keys_in(path: Path, lines: list[tuple[int, str]]) -> dict[bytes, bytes]:
    """Raises KeyMissing."""
    keys = {}
    for number, text in lines:
        key = _decoded(text)
        if len(key) != KEY_BYTES:
            raise KeyMissing(f"{path}, line {number}: not 32 bytes in base64 or hex; {HOW}")
        keys[hashlib.sha256(key).digest()[:ID_BYTES]] = key
    if not keys:
        raise KeyMissing(f"{path} has no key; {HOW}")
    return keys


def _decoded(text: str) -> bytes:
    try:
        if len(text) == 2 * KEY_BYTES:
            return bytes.fromhex(text)
        usual = text.rstrip("=").replace("-", "+").replace("_", "/")
        return base64.b64decode(usual + "=", validate=True)
    except ValueError:
        return b""
