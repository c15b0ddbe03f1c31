"""Signs the requests that Stator itself sends, with AWS Signature Version 4."""

from __future__ import annotations

from stator_node.api import sigv4
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_claim import (
    ALGORITHM,
    Credential,
    basic_format,
    query_pairs,
    split_target,
)


def with_signature(
    headers: dict[str, str],
    body: bytes,
    key: AccessKey,
    region: str,
    service: bytes,
    now: float,
    *,
    method: str = "POST",
    target: str = "/",
) -> dict[str, str]:
    """Return a request's headers with date, session token and signature added.

    Their names are in lower case, and "host" is among them. `target` is the path and query.
    """
    date = basic_format(now)
    headers = headers | {"x-amz-date": date.decode()}
    if key.session_token is not None:
        headers["x-amz-security-token"] = key.session_token
    encoded = {name.encode(): value.encode() for name, value in headers.items()}
    names = b";".join(sorted(encoded))
    credential = Credential(key.access_key_id, date[:8], region.encode(), service, sigv4.TERMINATOR)
    path, query = split_target(target.encode())
    asked = method.encode(), path, query_pairs(query)
    canonical = sigv4.canonical_request(*asked, encoded, names, body)
    to_sign = sigv4.string_to_sign(date, credential, canonical)
    signature = sigv4.derive(key.secret_access_key, credential).sign(to_sign)
    parts = ALGORITHM, key.access_key_id.encode(), credential.scope, names, signature
    authorization = b"%b Credential=%b/%b, SignedHeaders=%b, Signature=%b" % parts
    return headers | {"authorization": authorization.decode()}
