"""Asks a gateway's HTTP server as any client does, signed with the key of the environment.

Commands use it for Stator's own operations, which no SDK knows, and so that they need no SDK.
"""

from __future__ import annotations

import ssl
import time
from collections.abc import Callable, Mapping
from urllib.parse import urlsplit

import orjson

from stator_core.answers import error_of, object_of
from stator_core.json_types import Json
from stator_core.tls_verification import lack_in
from stator_node.api import sigv4
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature
from stator_node.http_client import client_context, fetch

ANSWER_SECONDS_MAX = 60.0
# No Region has this name, so the endpoint's own answers, unless the environment names another.
OWN_REGION = {"AWS_DEFAULT_REGION": "own-region"}

Call = Callable[[str, Json], Json]  # `Endpoint.call`


class Refused(Exception):
    """The text is for the person who asked. `error_name` is the server's, if it has named one."""

    def __init__(self, text: str, error_name: str = "") -> None:
        super().__init__(text)
        self.error_name = error_name


class Unanswered(Refused):
    """The request may have been done, and may be answered if it is sent again."""


class Endpoint:
    def __init__(
        self,
        url: str,
        environment: Mapping[str, str],
        trust: ssl.SSLContext | None = None,
        seconds: float = ANSWER_SECONDS_MAX,
    ) -> None:
        """`trust` takes the place of AWS_CA_BUNDLE. `seconds`: how long to wait for an answer."""
        self._trust = trust
        self._seconds = seconds
        self._url = url
        self._parts = urlsplit(url)
        self._environment = {name: value for name, value in environment.items() if value}

    def call(self, operation: str, members: Json) -> Json:
        """Raises Refused."""
        try:
            body = orjson.dumps(members)
            url, tls = f"{self._parts.scheme}://{self._parts.netloc}/", self._trust or self._tls()
            headers = self._signed(operation, body)
            status, _, text = fetch("POST", url, self._seconds, body, headers, tls=tls)
        except ssl.SSLCertVerificationError as error:
            hint = "AWS_CA_BUNDLE names a file of authorities"
            if self._trust is not None:
                hint = "it must show the certificate that was given"
            why = lack_in(str(error)) or error.verify_message
            raise Refused(f"{self._url} is not trusted ({why}); {hint}") from None
        except OSError as error:
            raise Unanswered(f"no answer from {self._url}: {error}") from None
        except ValueError, orjson.JSONEncodeError:  # Their texts may show a session token.
            raise Refused("a name or an AWS_ variable has characters that cannot be sent") from None
        answer = object_of(text)
        if status == 200 and answer is not None:
            return answer
        kind = Unanswered if status >= 500 else Refused
        name, message = error_of(answer or {})
        if not name:
            raise kind(f"{self._url} answers {status}, and not as Stator does")
        raise kind(f"{name}: {message or operation}", name)

    def is_up(self) -> bool:
        """Return whether the server answers at all. This needs no key and no supervisor."""
        try:
            url, tls = f"{self._parts.scheme}://{self._parts.netloc}/", self._trust or self._tls()
            return fetch("HEAD", url, self._seconds, tls=tls).status == 200
        except OSError, ValueError, Refused:
            return False

    def _tls(self) -> ssl.SSLContext | None:
        if self._parts.scheme == "http":
            return None
        authorities = self._environment.get("AWS_CA_BUNDLE")
        try:
            return client_context(authorities)
        except OSError as error:
            raise Refused(f"AWS_CA_BUNDLE: {authorities} cannot be read: {error}") from None

    def _signed(self, operation: str, body: bytes) -> dict[str, bytes]:
        """The headers. Without a key they suit a server that takes any."""
        given = self._environment.get
        key = AccessKey(
            given("AWS_ACCESS_KEY_ID", "any"),
            given("AWS_SECRET_ACCESS_KEY", "any"),
            session_token=given("AWS_SESSION_TOKEN"),
        )
        region = given("AWS_REGION") or given("AWS_DEFAULT_REGION", "us-east-1")
        headers = {
            "content-type": "application/x-amz-json-1.0",
            "host": self._parts.netloc,
            "x-amz-target": f"DynamoDB_20120810.{operation}",
        }
        signed = with_signature(headers, body, key, region, sigv4.SERVICE, time.time())
        return {name: value.encode() for name, value in signed.items()}
