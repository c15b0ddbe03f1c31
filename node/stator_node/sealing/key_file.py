"""The `KeySource` of `--encryption-key FILE`, in the format of `buckets/keyring.py`.

The first line wraps and all lines unwrap, so a key is rotated by adding a line at the top. A key
with a name is the file of that name in the same folder. Files are read at every call.

    a wrapped secret   nonce, 12 bytes | AES-256-GCM's text and tag
"""

from __future__ import annotations

import re
import secrets
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from stator_node.buckets.bucket import KeyMissing
from stator_node.buckets.keyring import read_keys
from stator_node.sealing.key_source import DEFAULT_KEY, KeyAway, KeyUnknown, Wrapped

NONCE_BYTES = 12
_NAME = re.compile(r"[A-Za-z0-9_-][A-Za-z0-9_.-]{0,252}")
_PURPOSE = b"stator data key"


class KeyFile:
    def __init__(self, path: Path) -> None:
        self._path = path

    def version(self, name: str) -> str:
        return next(iter(self._keys(name)))

    def wrap(self, name: str, secret: bytes) -> Wrapped:
        version, key = next(iter(self._keys(name).items()))
        nonce = secrets.token_bytes(NONCE_BYTES)
        return Wrapped(version, nonce + AESGCM(key).encrypt(nonce, secret, _PURPOSE))

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        keys, (version, text) = self._keys(name), wrapped
        if version not in keys:
            raise KeyAway(f"{self._file(name)} lacks the key {version}; it has {', '.join(keys)}")
        try:
            return AESGCM(keys[version]).decrypt(text[:NONCE_BYTES], text[NONCE_BYTES:], _PURPOSE)
        except InvalidTag:
            raise KeyAway(f"the key {version} of {self._file(name)} does not fit") from None

    def _file(self, name: str) -> Path:
        if name == DEFAULT_KEY:
            return self._path
        if not _NAME.fullmatch(name):
            raise KeyUnknown(f"no file can have the name {name!r}")
        return self._path.with_name(name)

    def _keys(self, name: str) -> dict[str, bytes]:
        path = self._file(name)
        try:
            return {each.hex(): key for each, key in read_keys(path).items()}
        except KeyMissing as error:
            text = str(error).replace("the archive's keys", "the key")
            is_there = name == DEFAULT_KEY or path.exists()
            raise (KeyAway if is_there else KeyUnknown)(text) from None
