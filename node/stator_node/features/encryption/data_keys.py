"""The data keys of one table (a *key set*), and the ciphertext format, version 1.

All follow from one secret by HKDF-SHA256. Golden bytes in
tests/node/features/encryption/test_entries.py pin the layout: DO NOT CHANGE IT, make a version 2.

    a value   version u8 | key set u32 | generation, 8 bytes | nonce, 12 bytes | AES-256-GCM
    a token   length u16 | AES-256-SIV of the version and a partition key

A generation names a data key. It is drawn again at each start and after ENCRYPTIONS_MAX values, so
no count is stored, and directories with one secret encrypt with different data keys. A value is
bound to its family and key, and a token to its table and hash.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Final

from cryptography.hazmat.primitives.ciphers.aead import AESGCM, AESSIV
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

VERSION: Final = b"\x01"
SECRET_BYTES: Final = 32
# the key set of all that belongs to no table. No table has this identifier.
FOLDER_KEY_SET: Final = 2**32 - 1
ENCRYPTIONS_MAX: Final = 2**28  # random nonces allow 2**32
NONCE_AT: Final = 13  # The bytes before the nonce name the data key.
TEXT_AT: Final = 25
NONCE_BYTES: Final = TEXT_AT - NONCE_AT

Chance = Callable[[int], bytes]


def key_set_of(encrypted: bytes) -> int:
    return int.from_bytes(encrypted[1:5], "big")


def token_end(stored: bytes, at: int) -> int:
    """Return the end of the token that begins at `at` in a stored key."""
    return at + 2 + int.from_bytes(stored[at : at + 2], "big")


class DataKeySet:
    """The ciphers of one key set. Methods that decrypt raise cryptography's InvalidTag."""

    def __init__(self, number: int, secret: bytes, chance: Chance = os.urandom) -> None:
        self.secret = secret
        self._opening = VERSION + number.to_bytes(4, "big")
        self._chance = chance
        self._siv = AESSIV(self._derived(b"partition keys", 64))
        self._ciphers: dict[bytes, AESGCM] = {}
        self._name = b""
        self._encryptions_left = 0

    def encrypt(self, value: bytes, place: bytes, nonce: bytes = b"") -> bytes:
        """Encrypt a value for its place. A given `nonce` must be random, and used only once."""
        if not self._encryptions_left:
            self._draw_data_key()
        self._encryptions_left -= 1
        name, nonce = self._name, nonce or self._chance(NONCE_BYTES)
        return name + nonce + self._ciphers[name].encrypt(nonce, value, place)

    def encrypt_all(self, entries: list[tuple[bytes, bytes]], tag: bytes) -> list[bytes]:
        """Encrypt many values in one call, as `encrypt` would. Each place is `tag` and the key."""
        if self._encryptions_left < len(entries):
            self._draw_data_key()
        self._encryptions_left -= len(entries)
        name, drawn = self._name, self._chance(len(entries) * NONCE_BYTES)
        encrypt = self._ciphers[name].encrypt
        return [
            name + (nonce := drawn[at : at + NONCE_BYTES]) + encrypt(nonce, value, tag + key)
            for at, (key, value) in zip(range(0, len(drawn), NONCE_BYTES), entries, strict=True)
        ]

    def _draw_data_key(self) -> None:
        name = self._opening + self._chance(8)
        self._ciphers[name] = AESGCM(self._derived(name, 32))  # First, since threads may share it.
        self._name, self._encryptions_left = name, ENCRYPTIONS_MAX

    def decrypt(self, encrypted: bytes, place: bytes) -> bytes:
        """Decrypt a value that is bound to `place`. `encrypted` has at least TEXT_AT bytes."""
        cipher = self.cipher(encrypted[:NONCE_AT])
        return cipher.decrypt(encrypted[NONCE_AT:TEXT_AT], encrypted[TEXT_AT:], place)

    def cipher(self, name: bytes) -> AESGCM:
        """Return the cipher of the data key whose name a value begins with."""
        cipher = self._ciphers.get(name)
        if cipher is None:
            cipher = self._ciphers[name] = AESGCM(self._derived(name, 32))
        return cipher

    def token(self, partition_key: bytes, anchor: bytes) -> bytes:
        text = self._siv.encrypt(VERSION + partition_key, [anchor])
        return len(text).to_bytes(2, "big") + text

    def partition_key(self, token: bytes, anchor: bytes) -> bytes:
        return self._siv.decrypt(token[2:], [anchor])[1:]

    def seal_name(self) -> str:
        """Return a name that is equal for key sets which decrypt each other's entries.

        It reveals nothing of the secret.
        """
        return self._derived(b"seal name " + self._opening, 16).hex()

    def _derived(self, purpose: bytes, size: int) -> bytes:
        return HKDF(SHA256(), size, None, b"stator " + purpose).derive(self.secret)
