"""The id that an SDK gives to all attempts of one call, for `--deduplicate-retries`.

HTTP and unary gRPC put it into the `Caller`, as the stream does with its own.
`transactions/deduplication.py` then does such a write once.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_node.interfaces import Caller

INVOCATION_ID: Final = "amz-sdk-invocation-id"  # an HTTP header, or gRPC metadata
CHARACTERS_MAX: Final = 128  # SDKs send a UUID, of 36


def with_invocation(caller: Caller, sent: str | bytes) -> Caller:
    """Return the caller with the call's id. One too long is ignored, since cut it could collide."""
    if not 0 < len(sent) <= CHARACTERS_MAX:
        return caller
    invocation = sent if isinstance(sent, str) else sent.decode("latin-1")
    return replace(caller, invocation=invocation)
