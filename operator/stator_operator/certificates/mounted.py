"""Reads and checks the Secret that a pool's pods mount, whoever has written it."""

from __future__ import annotations

import base64
import binascii
import ssl
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache

from stator_operator import naming
from stator_operator.certificates.supervisor_tls import Identity, IdentityRefused, new_context
from stator_operator.certificates.x509 import KeyPair, Unreadable, bundle_parts, read_certificate
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.secrets import tls_secret
from stator_operator.resources.certificate_plan import ObservedCertificate
from stator_operator.resources.storage_pool import Pool

CHANGED_ANNOTATION = f"{naming.GROUP_LABEL}/changed-at"
_NO_CHECK_TIME = 0x200000  # OpenSSL's X509_V_FLAG_NO_CHECK_TIME, which `ssl` does not name


@dataclass(frozen=True, slots=True)
class Mounted:
    """A certificate with its key, and the trusted authorities by their ids.

    `changed_at`: when the operator last wrote it, in epoch seconds; 0 if it never has.
    """

    pair: KeyPair
    trusted: dict[str, bytes]
    changed_at: float

    @property
    def bundle(self) -> bytes:
        return b"".join(self.trusted.values())

    def secret(self, pool: Pool) -> Object:
        data = {"tls.crt": self.pair.certificate, "tls.key": self.pair.key, "ca.crt": self.bundle}
        changed = datetime.fromtimestamp(self.changed_at, UTC).isoformat()
        return tls_secret(pool, data, {CHANGED_ANNOTATION: changed})

    def observed(self) -> ObservedCertificate:
        return read_certificate(self.pair, self.bundle, self.changed_at)

    def why_refused(self, peer_name: str, now: float) -> str | None:
        """Return why two pods with these files would refuse each other, by trying a handshake."""
        if self.observed().ends_at <= now:
            return "the certificate has expired"
        return _handshake_error(self.pair, self.bundle, peer_name)


@lru_cache(maxsize=64)  # A handshake costs milliseconds, and a change of issuer lasts hours.
def _handshake_error(pair: KeyPair, bundle: bytes, peer_name: str) -> str | None:
    def context(purpose: ssl.Purpose) -> ssl.SSLContext:
        made = new_context(Identity(pair.certificate, pair.key, bundle), purpose)
        made.verify_flags |= _NO_CHECK_TIME
        return made

    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    try:
        client = context(ssl.Purpose.SERVER_AUTH).wrap_bio(down, up, server_hostname=peer_name)
        server = context(ssl.Purpose.CLIENT_AUTH).wrap_bio(up, down, server_side=True)
        for side in (client, server) * 3:
            with suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except ssl.SSLCertVerificationError as error:
        return error.verify_message
    except (ssl.SSLError, IdentityRefused) as error:
        return str(error)
    return None


def mounted_of(secret: Object | None) -> Mounted | None:
    """Return what a Secret holds, or None if it cannot be read."""
    if secret is None:
        return None
    data = secret_data(secret)
    changed = (secret["metadata"].get("annotations") or {}).get(CHANGED_ANNOTATION)
    try:
        mounted = Mounted(
            KeyPair(data.get("tls.crt", b""), data.get("tls.key", b"")),
            bundle_parts(data.get("ca.crt", b"")),
            datetime.fromisoformat(changed).timestamp() if changed else 0.0,
        )
        mounted.observed()
    except Unreadable, ValueError:
        return None
    return mounted


def secret_data(secret: Object | None) -> dict[str, bytes]:
    """Return the entries that are valid base64, decoded."""
    result = {}
    for name, text in ((secret or {}).get("data") or {}).items():
        with suppress(binascii.Error, ValueError):
            result[name] = base64.b64decode(text, validate=True)
    return result
