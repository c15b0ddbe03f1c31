"""What verifies an endpoint: authorities and its name, or else its own certificate alone.

The latter is for a gateway that is reached by an address that its certificate does not name: on
loopback, through a forwarded port, or at its Service.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import ssl
from pathlib import Path
from typing import Final

from stator_node.http_client import client_context, empty_context

LOOK_SECONDS: Final = 1.0
_CERTIFICATE: Final = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")


class TrustRefused(Exception):
    """A file of certificates cannot be used. The message names it."""


class Trust:
    def __init__(self, certificate: Path | None) -> None:
        """Trust only this certificate, or else the authorities. Raises TrustRefused."""
        self._certificate, self._loaded = certificate, ""
        if certificate is None:
            self.context = _of_authorities(os.environ.get("AWS_CA_BUNDLE") or None)
            return
        self.context = empty_context()
        self.context.check_hostname = False
        self.look()

    async def run(self) -> None:
        while self._certificate is not None:
            await asyncio.sleep(LOOK_SECONDS)
            with contextlib.suppress(TrustRefused):  # It is being replaced.
                self.look()

    def look(self) -> None:
        """Trust the certificate that the file has now. Raises TrustRefused.

        Earlier certificates stay trusted, because gateways change theirs one by one.
        """
        assert self._certificate is not None
        try:
            # The rest of a chain are authorities, which sign for others too.
            first = _CERTIFICATE.search(self._certificate.read_text("ascii", "ignore"))
            if first is None:
                raise TrustRefused(f"{self._certificate} has no certificate in PEM")
            if first[0] != self._loaded:
                self.context.load_verify_locations(cadata=first[0])
                self._loaded = first[0]
        except OSError as error:
            raise TrustRefused(f"{self._certificate} cannot be read: {error}") from None


def _of_authorities(file: str | None) -> ssl.SSLContext:
    try:
        return client_context(file)
    except OSError as error:
        raise TrustRefused(f"AWS_CA_BUNDLE: {file} cannot be read: {error}") from None
