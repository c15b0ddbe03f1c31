"""Seals what goes into a scratch file, with a key that only this object ever has."""

from __future__ import annotations

import os

from stator_node.sealing.ring import FOLDER_RING, SECRET_BYTES, Ring


class ScratchSeal:
    """An `archive.changed_items.Veil`."""

    def __init__(self) -> None:
        self._ring = Ring(FOLDER_RING, os.urandom(SECRET_BYTES))

    def seal(self, plain: bytes) -> bytes:
        return self._ring.seal(plain, b"")

    def open(self, sealed: bytes) -> bytes:
        return self._ring.open(sealed, b"")
