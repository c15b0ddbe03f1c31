"""The signature of a connection, which `sigv4.py` verifies as the request that it is made of.

A client signs a POST to `dax.amazonaws.com` without a body, and sends the string that it has
signed. Only the time and the scope are taken from that string: the rest is computed here.
"""

from __future__ import annotations

import re
from hashlib import sha256
from typing import Any, Final

from stator_core.errors import IncompleteSignatureException
from stator_node.api.sigv4 import canonical_request
from stator_node.api.sigv4_claim import ALGORITHM, Headers

SERVICE: Final = b"dax"
_HOST: Final = b"dax.amazonaws.com"
_GO_HOST: Final = b"https://" + _HOST
_SIGNED_HEADERS: Final = b"host;x-amz-date"
_TO_SIGN: Final = re.compile(ALGORITHM + rb"\n(\w{16})\n([\w/.-]{1,256})\n([0-9a-f]{64})")
_WORD: Final = re.compile(r"[^\s,/]{1,256}")


def signed_headers(arguments: list[Any]) -> Headers:
    """Return the HTTP headers that an authorizeConnection amounts to.

    Raises IncompleteSignatureException.
    """
    match arguments:
        case [str(key), str(signature), bytes(to_sign), str() | None as token, _] if (
            _WORD.fullmatch(key)
            and _WORD.fullmatch(signature)
            and (signed := _TO_SIGN.fullmatch(to_sign))
        ):
            date, scope, hashed = signed.groups()
        case _:
            raise IncompleteSignatureException("The connection's signature is not well formed")
    headers = {b"host": _GO_HOST, b"x-amz-date": date}
    canonical = canonical_request(b"POST", b"/", [], headers, _SIGNED_HEADERS, b"")
    if sha256(canonical).hexdigest().encode() != hashed:
        headers[b"host"] = _HOST
    parts = ALGORITHM, key.encode(), scope, _SIGNED_HEADERS, signature.encode()
    headers[b"authorization"] = b"%b Credential=%b/%b, SignedHeaders=%b, Signature=%b" % parts
    if token:
        headers[b"x-amz-security-token"] = token.encode()
    return headers
