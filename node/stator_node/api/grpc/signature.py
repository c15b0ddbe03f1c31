"""Verifies the signatures of gRPC messages, which `signing.py` describes.

Arrives: the method, the message's bytes and the metadata. Leaves: the access key that signed it.
A signature is good for fifteen minutes either way of its date, as SigV4's is.
"""

from __future__ import annotations

import datetime as dt
import hmac
from collections.abc import Mapping
from functools import lru_cache

from stator_core.errors import (
    ExpiredTokenException,
    IncompleteSignatureException,
    InvalidSignatureException,
    MissingAuthenticationTokenException,
    UnrecognizedClientException,
)
from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.api.grpc.signing import (
    ACCESS_KEY,
    DATE,
    DATE_FORMAT,
    SESSION_TOKEN,
    SIGNATURE,
    date_of,
    signature_of,
)
from stator_node.api.sigv4 import MISMATCH, check_age


def sign(key: AccessKey, method: str, request: bytes, now: float) -> tuple[tuple[str, str], ...]:
    """The metadata of one request. `now` is in seconds since the epoch."""
    date = date_of(now)
    token = key.session_token or ""
    signature = signature_of(key.secret_access_key, method, date, key.access_key_id, token, request)
    metadata = ((ACCESS_KEY, key.access_key_id), (DATE, date), (SIGNATURE, signature))
    return (*metadata, (SESSION_TOKEN, token)) if token else metadata


def claimed_access_key(metadata: Mapping[str, str | bytes]) -> str | None:
    """Who the request says it is from, verified or not."""
    claimed = metadata.get(ACCESS_KEY)
    return _text(claimed) if claimed else None


def is_taken_unverified(metadata: Mapping[str, str | bytes], keys: AccessKeys) -> bool:
    """Whether any key is taken, and this is none of the account's. Raises DynamoDBError."""
    return keys.accepts_any and keys.takes_unverified(
        claimed_access_key(metadata) or "", _text(metadata.get(SESSION_TOKEN, ""))
    )


def verify(
    method: str, request: bytes, metadata: Mapping[str, str | bytes], keys: AccessKeys, now: float
) -> AccessKey:
    """The access key that signed the request.

    `now` is in seconds since the epoch. Raises the errors of the HTTP server in DynamoDB's words:
    missing, incomplete, out of date, an unknown key or token, a signature that does not match.
    """
    if ACCESS_KEY not in metadata and SIGNATURE not in metadata:
        raise MissingAuthenticationTokenException("Request is missing Authentication Token")
    missing = [name for name in (ACCESS_KEY, DATE, SIGNATURE) if not metadata.get(name)]
    if missing:
        raise IncompleteSignatureException(
            " ".join(f"Request requires '{name}' metadata." for name in missing)
        )
    access_key, date, signature = (_text(metadata[name]) for name in (ACCESS_KEY, DATE, SIGNATURE))
    token = _text(metadata.get(SESSION_TOKEN, ""))
    check_age(date, _seconds_of(date), int(now))
    key = keys.find(access_key, token)
    if key is None or not hmac.compare_digest((key.session_token or "").encode(), token.encode()):
        raise UnrecognizedClientException("The security token included in the request is invalid.")
    expected = signature_of(key.secret_access_key, method, date, access_key, token, request)
    if not hmac.compare_digest(expected.encode(), signature.encode()):
        raise InvalidSignatureException(MISMATCH)
    if key.expiration is not None and key.expiration <= now:
        raise ExpiredTokenException("The security token included in the request is expired")
    return key


@lru_cache(maxsize=64)  # Parsing a date costs more than the rest of a verification.
def _seconds_of(date: str) -> float:
    try:
        moment = dt.datetime.strptime(date, DATE_FORMAT).replace(tzinfo=dt.UTC)
    except ValueError as error:
        raise IncompleteSignatureException(
            f"Date must be in ISO-8601 'basic format'. Got '{date}'. "
            "See http://en.wikipedia.org/wiki/ISO_8601"
        ) from error
    return moment.timestamp()


def _text(value: str | bytes) -> str:
    """Metadata values are text, unless the name ends in -bin, which ours do not."""
    return value if isinstance(value, str) else value.decode("ascii", "replace")
