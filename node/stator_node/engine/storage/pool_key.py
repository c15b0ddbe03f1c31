"""The pool key, which seals the account. Supervisors and gateways have it; storage nodes do not.

Its file is one of `object_store/keyring.py`: the first key seals, and all open. A line
`lost FINGERPRINT` gives up what that key sealed. A sealed value, version 1:

    1 | fingerprint, 8 bytes | nonce, 12 bytes | AES-256-GCM's text and tag
    0 | the value, where there is no key
"""

from __future__ import annotations

import re
import secrets
from pathlib import Path
from typing import Final

from stator_node.engine.object_store.bucket import KeyMissing
from stator_node.engine.object_store.keyring import ID_BYTES, keys_in, lines_of

PLAIN: Final = b"\x00"
SEALED: Final = b"\x01"
NONCE_BYTES: Final = 12
_NONCE_AT: Final = 1 + ID_BYTES
_TEXT_AT: Final = _NONCE_AT + NONCE_BYTES
_LOST: Final = re.compile(r"lost\s+([0-9a-f]{16})", re.IGNORECASE)


class PoolKeyRefused(Exception):
    """A key is missing, or its file is wrong. The text says what to change, and holds no secret."""


class PoolKey:
    """Seals and opens values. Without a key file, values are stored plain."""

    def __init__(self, path: Path | None = None) -> None:
        """Raises PoolKeyRefused."""
        self._path = path
        self._keys: dict[bytes, bytes] = {}
        self._lost: set[bytes] = set()
        self.reload()

    def reload(self) -> None:
        """Read the file again. Raises PoolKeyRefused, and then keeps what it had."""
        if self._path is None:
            return
        try:
            lines = lines_of(self._path, "the pool key")
            lost = {number: found for number, text in lines if (found := _LOST.fullmatch(text))}
            self._keys = keys_in(self._path, [each for each in lines if each[0] not in lost])
        except KeyMissing as error:
            raise PoolKeyRefused(str(error)) from None
        self._lost = {bytes.fromhex(found[1]) for found in lost.values()}

    def seal(self, name: bytes, value: bytes) -> bytes:
        """Encrypt a value so that it opens only under the same name."""
        if not self._keys:
            return PLAIN + value
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        fingerprint, key = next(iter(self._keys.items()))
        nonce = secrets.token_bytes(NONCE_BYTES)
        return SEALED + fingerprint + nonce + AESGCM(key).encrypt(nonce, value, name)

    def is_newest(self, sealed: bytes) -> bool:
        """Return whether `seal` would use the same key."""
        return sealed.startswith(SEALED + next(iter(self._keys)) if self._keys else PLAIN)

    def open(self, name: bytes, sealed: bytes) -> bytes | None:
        """Decrypt a value, or return None if its key is declared lost. Raises PoolKeyRefused."""
        if sealed.startswith(PLAIN):
            return sealed[1:]
        if not sealed.startswith(SEALED) or len(sealed) < _TEXT_AT:
            raise PoolKeyRefused("the account was sealed by a newer version of Stator")
        from cryptography.exceptions import InvalidTag
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        fingerprint = sealed[1:_NONCE_AT]
        if fingerprint not in self._keys and fingerprint not in self._lost:
            self.reload()
        if (key := self._keys.get(fingerprint)) is None:
            if fingerprint in self._lost:
                return None
            raise PoolKeyRefused(self._lacking(fingerprint.hex()))
        try:
            return AESGCM(key).decrypt(sealed[_NONCE_AT:_TEXT_AT], sealed[_TEXT_AT:], name)
        except InvalidTag:
            text = f"a record of the account is not what the pool key {fingerprint.hex()} sealed"
            raise PoolKeyRefused(text) from None

    def _lacking(self, fingerprint: str) -> str:
        needed = f"the account is sealed by the pool key {fingerprint}"
        if self._path is None:
            return f"{needed}: name its file with --pool-key"
        return (
            f"{needed}, which {self._path} lacks: add it as a further line. If it is gone for good,"
            f" the line `lost {fingerprint}` gives up all users, roles, keys and policies"
        )
