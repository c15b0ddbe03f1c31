"""Encrypts a scratch file's contents with a key that exists only in this object."""

from __future__ import annotations

import os

from stator_node.sealing.ring import FOLDER_RING, SECRET_BYTES, Ring


class ScratchSeal:
    """An `archive.changed_items.Veil`."""

    def __init__(self) -> None:
        self._key_set = Ring(FOLDER_RING, os.urandom(SECRET_BYTES))

    def encrypt(self, plain: bytes) -> bytes:
        return self._key_set.encrypt(plain, b"")

    def decrypt(self, encrypted: bytes) -> bytes:
        return self._key_set.decrypt(encrypted, b"")
