"""Sends DynamoDB's JSON with what a boto3 session knows: address, Region, credentials, authorities.

boto3's own client takes three times the CPU for a request, builds and parses every value
besides, and drops the members that its version does not know. Errors are raised as botocore's.
"""

from __future__ import annotations

import os
import time
import zlib
from typing import Any, Final

import urllib3
from botocore import exceptions
from botocore.httpsession import get_cert_path

from stator_core.answers import error_of, object_of
from stator_core.tls_verification import explained
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature
from stator_node.http_client import HttpClient, empty_context

CONNECT_SECONDS: Final = 5
ANSWER_SECONDS: Final = 30


class UnsendableKey(Exception):
    """The access key or token fits no header. The error of `http.client` would quote it."""


class JsonClient:
    """A client that threads share.

    `client` is boto3's for the service, and `session` botocore's.
    """

    def __init__(self, session: Any, client: Any, connections: int) -> None:
        self.url: str = client.meta.endpoint_url
        self.region: str = client.meta.region_name
        self._prefix = client.meta.service_model.metadata["targetPrefix"]
        self._credentials = session.get_credentials()
        if self._credentials is None:
            raise exceptions.NoCredentialsError
        url = urllib3.util.parse_url(self.url)
        self._headers = {"host": str(url.netloc), "content-type": "application/x-amz-json-1.0"}
        bundle = session.get_config_variable("ca_bundle") or os.environ.get("REQUESTS_CA_BUNDLE")
        self._http = HttpClient(
            self.url,
            uses_proxy=True,
            maxsize=connections,
            timeout=urllib3.Timeout(connect=CONNECT_SECONDS, read=ANSWER_SECONDS),
            ssl_context=empty_context(),
            ca_certs=get_cert_path(bundle or True),
        )

    def send(self, operation: str, body: bytes) -> tuple[dict[str, Any], str | None]:
        """Send a request once, and return the answer and its `Date`."""
        found = self._credentials.get_frozen_credentials()  # It renews them when they are to end.
        shown = found.access_key + (found.token or "")
        if not (shown.isascii() and shown.isprintable()):
            raise UnsendableKey
        key = AccessKey(found.access_key, found.secret_key, found.token or None)
        headers = self._headers | {"x-amz-target": f"{self._prefix}.{operation}"}
        signed = with_signature(headers, body, key, self.region, b"dynamodb", time.time())
        try:
            response = self._http.send("POST", body, signed)
        except urllib3.exceptions.HTTPError as error:
            raise exceptions.ConnectionError(error=f"{self.url}: {explained(error)}") from None
        answer = object_of(response.body)
        if response.status != 200:
            raise _refusal(operation, response.status, answer or {})
        checksum = response.headers.get("x-amz-crc32")
        if answer is None or checksum not in (None, str(zlib.crc32(response.body))):
            raise exceptions.HTTPClientError(error="the answer is damaged, or not DynamoDB's")
        return answer, response.headers.get("date")


def _refusal(operation: str, status: int, answer: dict[str, Any]) -> Exception:
    name, message = error_of(answer)
    unsaid = "" if name else "this is no answer of DynamoDB's: check host and port"
    error = {"Code": name or str(status), "Message": message or unsaid}
    refusal: Exception = exceptions.ClientError(
        {"Error": error, "ResponseMetadata": {"HTTPStatusCode": status}}, operation
    )
    return refusal
