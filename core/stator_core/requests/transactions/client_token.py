"""A ClientRequestToken and its request, as the two digests that an engine remembers.

The digests are stored for ten minutes. A version that made them otherwise would, during an upgrade,
run a repeated call a second time or refuse it.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Any, Final

import orjson

from stator_core.requests.transactions.actions import Token

_DIGEST_BYTES: Final = 16


def token_of(
    account: str, operation: str, client_token: str | None, asked: Any, call: bytes = b""
) -> Token | None:
    """Return the digests of a client token, or None without one.

    `asked` is checked JSON of all that a repeat must have alike, with members in any order.
    A `call` with an invocation id needs no token of its own.
    """
    if client_token is None and not call:
        return None
    if client_token is None:
        return Token(_digest((account, operation, call.decode(), asked)), _digest(asked))
    return Token(_digest((account, operation, client_token)), _digest(asked))


def _digest(value: Any) -> bytes:
    text = orjson.dumps(value, option=orjson.OPT_SORT_KEYS)
    return blake2b(text, digest_size=_DIGEST_BYTES).digest()
