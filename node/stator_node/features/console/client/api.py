"""Signs and sends one user's requests. No POST is repeated: the user is told, and decides."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any, Final

import aiohttp
import orjson
from yarl import URL

from stator_core.json_types import Json
from stator_core.tls_verification import explained
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature
from stator_node.features.console.client import protocols

ANSWER_SECONDS_MAX: Final = 20.0
USER_AGENT: Final = "stator-console"
_BAD_KEY: Final = (
    *("UnrecognizedClientException", "InvalidClientTokenId", "InvalidSignatureException"),
    *("SignatureDoesNotMatch", "ExpiredTokenException", "ExpiredToken"),
)
# Signatures that fail for the console's clock or Region: no other key would do better.
_NOT_THE_KEY: Final = ("Signature expired", "Signature not yet", "Credential should be scoped")


class Problem(Exception):
    """An error that a page shows instead of a result. Its text is for the user."""

    status = 400  # of that page


class Refused(Problem):
    """An error that the API answered with. `members` is its whole answer."""

    def __init__(self, operation: str, code: str, message: str, members: Json, status: int) -> None:
        super().__init__(message or code)
        self.operation, self.code, self.members = operation, code, members
        self.status = 502 if status >= 500 else 403 if self.is_denied else 400

    @property
    def is_denied(self) -> bool:
        return self.code.startswith("AccessDenied")

    @property
    def is_bad_key(self) -> bool:
        return self.code in _BAD_KEY and not str(self).startswith(_NOT_THE_KEY)


class Away(Problem):
    status = 502


@dataclass(frozen=True, slots=True)
class Api:
    """Calls the API with one user's key.

    For example: `await api("DescribeTable", TableName=name)` or `await api("iam:ListUsers")`.
    """

    http: aiohttp.ClientSession
    endpoint: str
    region: str
    key: AccessKey

    async def __call__(self, operation: str, /, **members: Any) -> Json:
        """Call an operation, leaving out members that are None. Raises Refused, Away or Problem."""
        given = {name: value for name, value in members.items() if value is not None}
        try:
            service, method, target, headers, body = protocols.request_of(operation, given)
        except (orjson.JSONEncodeError, UnicodeError) as error:
            raise Problem(f"This cannot be sent: {error}.") from None
        url = URL(self.endpoint.rstrip("/") + target, encoded=True)
        headers |= {"host": url.raw_authority, "user-agent": USER_AGENT}
        signer = self.key, self.region, service.encode(), time.time()
        headers = with_signature(headers, body, *signer, method=method, target=target)
        timeout = aiohttp.ClientTimeout(ANSWER_SECONDS_MAX)
        try:
            async with self.http.request(
                method, url, data=body, headers=headers, timeout=timeout, allow_redirects=False
            ) as response:
                text = await response.read()
        except aiohttp.ClientConnectorCertificateError as error:
            why = explained(error.certificate_error)
            hint = "Start the console with AWS_CA_BUNDLE or --endpoint-certificate."
            raise Away(f"{self.endpoint} is not trusted ({why}). {hint}") from None
        except aiohttp.ClientConnectorError as error:
            raise Away(f"{self.endpoint} cannot be reached ({error.os_error}).") from None
        except aiohttp.ClientError, TimeoutError:
            said = f"{self.endpoint} did not answer {operation}. A change may have been made."
            raise Away(said) from None
        try:
            if response.status < 300:
                return protocols.answer_of(text)
            code, message, told = protocols.failure_of(response.headers, text)
        except ValueError:
            raise Away(f"{self.endpoint} answers {response.status}, not as Stator does.") from None
        if (token := self.key.session_token) and token in message:  # It quotes what was signed.
            message, told = message.replace(token, "…"), {}
        raise Refused(operation, code, message, told, response.status)

    async def pages(
        self, operation: str, last: str, start: str, /, **members: Any
    ) -> AsyncIterator[Json]:
        """Yield all pages. Each answer's member `last` becomes the next request's `start`."""
        while True:
            yield (page := await self(operation, **members))
            if not page.get(last):
                return
            members[start] = page[last]
