"""Mutual TLS between the operator and a pool's supervisor.

In: the supervisor's pod, and the Secret that it shows its certificate from. Out: a TLS context, in
which the operator shows the same certificate: who has it is of the pool. Read by `observe.py`, used
by `supervisor_client.py`. Invariant: a key lies in a file only while OpenSSL reads it.

Without TLS the operator trusts a pod's address, which may be outdated after a machine restarts.
"""

from __future__ import annotations

import base64
import binascii
import ssl
import tempfile
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from stator_core.tls_verification import verify_flags
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.pod import TLS

CONTEXTS_MAX = 256


class IdentityRefused(Exception):
    """The Secret holds no certificate that can be shown. No key is in the text."""


@dataclass(frozen=True, slots=True)
class Identity:
    """A certificate, its key and the authorities that are trusted, in PEM."""

    certificate: bytes
    key: bytes = field(repr=False)
    authority: bytes


def identity_secret_name(pod: Object) -> str | None:
    """Return the Secret from which a pod has its certificate, or None if it has no TLS."""
    for volume in pod["spec"].get("volumes", ()):
        if volume["name"] == TLS:
            name: str = volume["secret"]["secretName"]
            return name
    return None


def identity_of(secret: Object) -> Identity:
    """Read a Secret of the kind `kubernetes.io/tls`. Raises IdentityRefused."""
    data = secret.get("data") or {}
    try:
        parts = [base64.b64decode(data[name]) for name in ("tls.crt", "tls.key", "ca.crt")]
    except (KeyError, binascii.Error) as error:
        name = secret["metadata"]["name"]
        raise IdentityRefused(f"Secret {name} has no readable {error}") from None
    return Identity(*parts)


@lru_cache(maxsize=CONTEXTS_MAX)  # Making one costs milliseconds.
def context_of(identity: Identity) -> ssl.SSLContext:
    """Return a cached context for connecting with this identity. Raises IdentityRefused."""
    return new_context(identity, ssl.Purpose.SERVER_AUTH)


def new_context(identity: Identity, purpose: ssl.Purpose) -> ssl.SSLContext:
    """Make a context: SERVER_AUTH to connect, or CLIENT_AUTH to listen. Raises IdentityRefused."""
    try:
        context = ssl.create_default_context(purpose, cadata=identity.authority.decode("ascii"))
        context.verify_flags = verify_flags(context.verify_flags)
        context.verify_mode = ssl.CERT_REQUIRED
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        with tempfile.NamedTemporaryFile(suffix=".pem") as file:
            Path(file.name).write_bytes(identity.certificate + b"\n" + identity.key)
            context.load_cert_chain(file.name, password="")
    except (ssl.SSLError, ValueError) as error:
        # What OpenSSL says names no key: `[X509: NO_CERTIFICATE_OR_CRL_FOUND]` and its like.
        raise IdentityRefused(f"the certificate cannot be used: {error}") from None
    return context
