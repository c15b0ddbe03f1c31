"""What signs a gRPC message: the names of the metadata, and one HMAC over the message's bytes.

The client signs, and `signature.py` verifies. docs/design/network.md has the scheme. The client's
wheel has this module, so it imports nothing of the server.

It is not SigV4, because invented HTTP parts would gain nothing. The secret is never sent, because
one log line would leak it.
"""

from __future__ import annotations

import hashlib
import hmac
import time
from typing import Final

ALGORITHM: Final = "STATOR-HMAC-SHA256"
ACCESS_KEY: Final = "x-stator-access-key"
SESSION_TOKEN: Final = "x-stator-session-token"  # of temporary keys only
DATE: Final = "x-stator-date"
SIGNATURE: Final = "x-stator-signature"
AUTHORIZATION: Final = "authorization"  # has a bearer token, in place of all four
ROLE: Final = "x-stator-role"  # that a bearer token is to be a session of
DATE_FORMAT: Final = "%Y%m%dT%H%M%SZ"


def date_of(now: float) -> str:
    """Format seconds since the epoch as `20261120T093000Z`."""
    return time.strftime(DATE_FORMAT, time.gmtime(now))


def signature_of(
    secret: str, method: str, date: str, access_key: str, session_token: str, message: bytes
) -> str:
    """Sign six lines that say everything about a message. The token is empty if there is none."""
    digest = hashlib.sha256(message).hexdigest()
    text = f"{ALGORITHM}\n{method}\n{date}\n{access_key}\n{session_token}\n{digest}"
    return hmac.digest(secret.encode(), text.encode(), "sha256").hex()
