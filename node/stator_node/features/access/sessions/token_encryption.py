"""A session's credentials, version 1. Its token is the base64 of

    version u8 | nonce, 12 bytes | AES-256-GCM's text and tag

The cipher's key and the secret access key are derived from the account's secret and the access key
id, so a token goes with one id only. Golden bytes in
tests/node/features/access/sessions/test_token_encryption.py pin the layout: DO NOT CHANGE IT, make
a version 2.
"""

from __future__ import annotations

import base64
import hmac
from typing import TYPE_CHECKING, Final

from stator_core.features.access.sessions.session import Session

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

VERSION: Final = b"\x01"
NONCE_BYTES: Final = 12


def secret_access_key(secret: bytes, key_id: str) -> str:
    return base64.b64encode(_derived(secret, "signing", key_id)[:30]).decode()


def mark(secret: bytes, secret_access_key: str) -> str:
    """Return a digest that tells a key from another of the same id, but hides its secret."""
    return _derived(secret, "mark", secret_access_key)[:8].hex()


def encrypt_token(secret: bytes, key_id: str, session: Session, nonce: bytes) -> str:
    text = _cipher(secret, key_id).encrypt(nonce, session.encoded(), VERSION)
    return base64.b64encode(VERSION + nonce + text).decode()


def decrypt_token(secret: bytes, key_id: str, token: bytes) -> Session | None:
    """Return a token's session, or None if it was not encrypted with this secret for this id."""
    from cryptography.exceptions import InvalidTag

    try:
        sealed = base64.b64decode(token, validate=True)
        if sealed[:1] != VERSION:
            return None
        nonce, text = sealed[1 : 1 + NONCE_BYTES], sealed[1 + NONCE_BYTES :]
        return Session.decoded(_cipher(secret, key_id).decrypt(nonce, text, VERSION))
    except ValueError, InvalidTag:
        return None


def _cipher(secret: bytes, key_id: str) -> AESGCM:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    return AESGCM(_derived(secret, "sealing", key_id))


def _derived(secret: bytes, use: str, text: str) -> bytes:
    return hmac.digest(secret, f"session {use}\n{text}".encode(), "sha256")
