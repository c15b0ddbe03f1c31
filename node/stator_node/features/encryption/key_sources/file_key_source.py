"""The `KeySource` of `--encryption-key FILE`, in the format of `object_store/keyring.py`.

The first line wraps and all lines unwrap, so a key is rotated by adding a line at the top. The key
NAME is the file `FILE.NAME`. Files are read at every call.

    a wrapped secret   nonce, 12 bytes | AES-256-GCM's text and tag
"""

from __future__ import annotations

import os
import secrets
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from stator_node.engine.object_store.bucket import KeyMissing
from stator_node.engine.object_store.keyring import read_keys
from stator_node.features.encryption.key_sources.key_source import (
    DEFAULT_KEY,
    KeyUnavailable,
    KeyUnknown,
    Wrapped,
    path_of,
)

NONCE_BYTES = 12
_PURPOSE = b"stator data key"


class FileKeySource:
    def __init__(self, path: Path) -> None:
        self._path = path

    def check(self, name: str) -> None:
        self._keys(name)

    def version(self, name: str) -> str:
        return next(iter(self._keys(name)))

    def wrap(self, name: str, secret: bytes) -> Wrapped:
        version, key = next(iter(self._keys(name).items()))
        nonce = secrets.token_bytes(NONCE_BYTES)
        return Wrapped(version, nonce + AESGCM(key).encrypt(nonce, secret, _PURPOSE))

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        keys, (version, text) = self._keys(name), wrapped
        path = path_of(self._path, name)
        if version not in keys:
            raise KeyUnavailable(f"{path} lacks the key {version}; it has {', '.join(keys)}")
        try:
            return AESGCM(keys[version]).decrypt(text[:NONCE_BYTES], text[NONCE_BYTES:], _PURPOSE)
        except InvalidTag:
            raise KeyUnavailable(f"the key {version} of {path} does not fit") from None

    def _keys(self, name: str) -> dict[str, bytes]:
        path = path_of(self._path, name)
        try:
            return {each.hex(): key for each, key in read_keys(path).items()}
        except KeyMissing as error:
            text = str(error).replace("the archive's keys", "the key")
            is_there = name == DEFAULT_KEY or os.path.exists(path)
            raise (KeyUnavailable if is_there else KeyUnknown)(text) from None
