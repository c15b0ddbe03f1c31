"""Encrypts a scratch file's contents with a key that exists only in this object."""

from __future__ import annotations

import os

from stator_node.features.encryption.data_keys import FOLDER_KEY_SET, SECRET_BYTES, DataKeySet


class EphemeralCipher:
    """An `interfaces.ScratchCipher` with a random key that is never stored."""

    def __init__(self) -> None:
        self._key_set = DataKeySet(FOLDER_KEY_SET, os.urandom(SECRET_BYTES))

    def encrypt(self, plain: bytes) -> bytes:
        return self._key_set.encrypt(plain, b"")

    def decrypt(self, encrypted: bytes) -> bytes:
        return self._key_set.decrypt(encrypted, b"")
