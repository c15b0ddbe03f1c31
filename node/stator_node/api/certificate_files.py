"""The paths of the servers' TLS certificate and key, as the command line gives them.

Apart from `server_certificate.py`, which reads them: a command line is read without gRPC.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class CertificateFiles:
    """PEM files: a certificate with what leads to its authority, and its key."""

    certificate: Path
    key: Path

    def signature(self) -> tuple[object, ...]:
        """Return a value that differs whenever a file has been replaced or written to."""
        return state_of(self.certificate), state_of(self.key)


def state_of(path: Path) -> object:
    """Return a value that changes whenever the file is replaced or written to."""
    try:
        # This follows symbolic links: a mounted Kubernetes Secret changes by swapping one.
        found = path.stat()
    except OSError as error:
        return type(error).__name__
    return found.st_ino, found.st_size, found.st_mtime_ns
