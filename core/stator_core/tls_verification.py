"""How Stator verifies the certificate of whatever it connects to, and how it explains a refusal.

Python verifies more strictly than the TLS libraries of obstore and gRPC do, so every context gets
its flags from here. The signatures, dates, purposes and names are always checked.
"""

from __future__ import annotations

import re
from typing import Final

# OpenSSL's flags. The first refuses an authority from plain `openssl req -x509`, for it has no key
# usage. The second lets a trusted certificate end a chain although it is no root.
_STRICT: Final = 0x20
_PARTIAL_CHAIN: Final = 0x80000

# By the words of OpenSSL, of gRPC, and of rustls, which obstore uses.
_LACKS: Final = {
    "unable to get (local )?issuer|self.signed certificate|UnknownIssuer|BadSignature": (
        "lacks a chain to a trusted authority: trust its authority, and have its owner send any "
        "intermediate certificates"
    ),
    "(Hostname|IP address) mismatch|NotValidForName|Hostname Verification": (
        "lacks this host in its subjectAltName: add it there, or use a name that it has"
    ),
    "has expired|not yet valid|Expired|NotValidYet": (
        "or its authority is not valid at this time: renew it, or correct the clock"
    ),
    "invalid CA certificate|key usage does not include|EndEntityUsedAsCa": (
        "has an issuer that may not sign: give that basicConstraints=CA:TRUE and keyCertSign"
    ),
    "certificate purpose|InvalidPurpose|EkuError": (
        "lacks a purpose in its extendedKeyUsage: a server needs serverAuth, a client clientAuth"
    ),
    "too weak": "or its authority is too weak: use SHA-256, and at least 2,048 bits for RSA",
    "CaUsedAsEndEntity": "is an authority's: issue the server one with basicConstraints=CA:FALSE",
    "UnsupportedCertVersion": "lacks extensions: issue one of version 3, with a subjectAltName",
}
_REFUSAL: Final = re.compile(
    r"(?:certificate verify failed: |InvalidCertificate\(|FAILED: |check failed)(.*)",
    re.S,
)


def verify_flags[Flags: int](defaults: Flags) -> Flags:
    """Return the `verify_flags` for an SSL context that has these."""
    return type(defaults)(int(defaults) & ~_STRICT | _PARTIAL_CHAIN)


def lack_in(error: str) -> str | None:
    """Return what to change, if this is the text of a known refusal of a certificate."""
    if refusal := _REFUSAL.search(error):
        for words, lack in _LACKS.items():
            if re.search(words, refusal[1]):
                return f"the certificate {lack}"
    return None


def explained(error: object) -> str:
    """Return an error's text, followed by what to change if it refuses a certificate."""
    return f"{error}; {lack}" if (lack := lack_in(str(error))) else str(error)
