"""Compresses (zstd) and encrypts the archive's objects. Format version 1.

    version u8 | key id, 8 bytes | nonce, 12 bytes | AES-256-GCM's text and tag

The object's name is authenticated with it, so one object cannot stand in for another. Golden bytes
in tests/node/engine/object_store/test_object_encryption.py pin the layout: DO NOT CHANGE IT, make a
version 2.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping

import zstandard
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from stator_node.engine.object_store.bucket import KeyMissing, ObjectDamaged
from stator_node.engine.object_store.keyring import ID_BYTES

VERSION = b"\x01"
NONCE_BYTES = 12
_NONCE_AT = len(VERSION) + ID_BYTES
_TEXT_AT = _NONCE_AT + NONCE_BYTES
# Full slices and segments stay for weeks, so it pays to look further for repeats. Higher levels
# cost as much in CPU time as they save in the store. Bundles stay for minutes.
LARGE_BYTES = 4 << 20
LARGE_LEVEL = 5
BUNDLES = "bundles/"


def encrypt_object(name: str, content: bytes, keys: Mapping[bytes, bytes]) -> bytes:
    key_id, key = next(iter(keys.items()))
    nonce = secrets.token_bytes(NONCE_BYTES)
    text = AESGCM(key).encrypt(nonce, _compressed(name, content), name.encode())
    return VERSION + key_id + nonce + text


def _compressed(name: str, content: bytes) -> bytes:
    is_worth_more = len(content) >= LARGE_BYTES and not name.startswith(BUNDLES)
    return zstandard.compress(content, LARGE_LEVEL if is_worth_more else 1)


def decrypt_object(name: str, encrypted: bytes, keys: Mapping[bytes, bytes]) -> bytes:
    """Raises KeyMissing, ObjectDamaged."""
    if len(encrypted) < _TEXT_AT or not encrypted.startswith(VERSION):
        raise ObjectDamaged(f"{name} is damaged, or was written by a newer version")
    key_id, nonce = encrypted[len(VERSION) : _NONCE_AT], encrypted[_NONCE_AT:_TEXT_AT]
    if key_id not in keys:
        known = ", ".join(each.hex() for each in keys)
        raise KeyMissing(
            f"{name} is sealed with the key {key_id.hex()}, and the archive's keys are {known}: "
            "add the key that it was written with"
        )
    try:
        return zstandard.decompress(
            AESGCM(keys[key_id]).decrypt(nonce, memoryview(encrypted)[_TEXT_AT:], name.encode())
        )
    except InvalidTag:
        raise ObjectDamaged(f"{name} is damaged: it is not what was sealed") from None
