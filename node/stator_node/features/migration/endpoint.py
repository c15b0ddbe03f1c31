"""One side of a migration: its calls, its clock, and what is tried again.

boto3 finds credentials, signs and sends. It does not build or parse the JSON: that would cost more
than everything else together, and drop the members that its version does not know.
"""

from __future__ import annotations

import random
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from email.utils import parsedate_to_datetime
from typing import Any, Final, TypeVar

import boto3
import orjson
from botocore import exceptions, xform_name
from botocore.config import Config

from stator_core.features.migration.definition import Description
from stator_core.features.migration.failure import MigrationFailed
from stator_node.clock import SystemClock
from stator_node.features.migration.settings import Address

T = TypeVar("T")

PATIENCE_SECONDS: Final = 300.0  # for a side that has answered before
FIRST_TRIES: Final = 4
POLL_SECONDS: Final = 0.25  # as often as Lambda polls a shard
PAUSE_SECONDS_MAX: Final = 5.0
TROUBLE_SHOWN_SECONDS: Final = 15.0
CLOCK_STEP_SECONDS: Final = 3.0  # A `Date` has whole seconds, and may be one late.
_STREAMS: Final = ("DescribeStream", "GetShardIterator", "GetRecords")
_THROTTLES: Final = (
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
    "ThrottlingException",
    "SlowDown",
)
_BAD_CREDENTIALS: Final = (
    "ExpiredToken",
    "ExpiredTokenException",
    "InvalidAccessKeyId",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "SignatureDoesNotMatch",
    "UnrecognizedClientException",
)
_PASSING: Final = (
    exceptions.ConnectionError,
    exceptions.HTTPClientError,
    exceptions.IncompleteReadError,
    exceptions.ChecksumError,
)
_RENEW: Final = "Renew them and run the same command again; the progress is kept"


class Stopped(Exception):
    """Ends a thread's work when the command is to end."""


class Stop(threading.Event):
    def sleep(self, seconds: float) -> None:
        """Raises Stopped."""
        if self.wait(seconds):
            raise Stopped


class Refused(MigrationFailed):
    """An error that another try would not mend. `code` is AWS's."""

    def __init__(self, text: str, code: str) -> None:
        super().__init__(text)
        self.code = code


def pauses() -> Iterator[float]:
    """Before each further try."""
    longest = 0.05
    while True:
        yield random.uniform(longest / 2, longest)
        longest = min(2 * longest, PAUSE_SECONDS_MAX)


class Endpoint:
    """Threads share it. Its methods raise MigrationFailed and Stopped."""

    def __init__(self, side: str, address: Address, connections: int, stop: Stop) -> None:
        self.side = side
        self.stop = stop
        self._config = Config(
            retries={"mode": "standard", "total_max_attempts": 1},
            parameter_validation=False,
            max_pool_connections=connections,
            connect_timeout=5,
            read_timeout=30,
            ignore_configured_endpoint_urls=True,  # AWS_ENDPOINT_URL would name both sides.
        )
        with self._explained():
            self._session = boto3.Session(region_name=address.region, profile_name=address.profile)
        self._tables = self._json_client("dynamodb", address.endpoint_url)
        streams_url = address.streams_endpoint_url or address.endpoint_url
        self._streams = self._json_client("dynamodbstreams", streams_url)
        self._offset = SystemClock.now() - SystemClock.monotonic()
        self._has_answered = False
        self._trouble = "", 0.0

    def now(self) -> float:
        """By this side's clock, to a few seconds."""
        return SystemClock.monotonic() + self._offset

    @property
    def trouble(self) -> str:
        """Why calls have waited of late."""
        text, until = self._trouble
        return text if time.monotonic() < until else ""

    def note_trouble(self, text: str, seconds: float = TROUBLE_SHOWN_SECONDS) -> None:
        self._trouble = f"the {self.side} {text}", time.monotonic() + seconds

    def wait_because(self, text: str) -> None:
        """Before looking again."""
        self.note_trouble(text, 4 * POLL_SECONDS)
        self.stop.sleep(POLL_SECONDS)

    def client(self, service: str, url: str | None) -> Any:
        with self._explained():
            return self._session.client(service, endpoint_url=url, config=self._config)

    def call(
        self, operation: str, body: dict[str, Any], check: Callable[[], None] = lambda: None
    ) -> dict[str, Any]:
        """`check` runs before each try."""
        method = getattr(
            self._streams if operation in _STREAMS else self._tables, xform_name(operation)
        )
        members: dict[str, Any] = {"Json": orjson.dumps(body)}
        if "RequestItems" in body:  # botocore's rules for endpoints look into it.
            members["RequestItems"] = {}

        def send() -> dict[str, Any]:
            check()
            answer: dict[str, Any] = method(**members)
            if date := answer["ResponseMetadata"]["HTTPHeaders"].get("date"):
                self._set_clock(date)
            return answer

        return self.patiently(operation, send)

    def describe(self, name: str) -> Description | None:
        try:
            table: Description = self.call("DescribeTable", {"TableName": name})["Table"]
        except Refused as error:
            if error.code == "ResourceNotFoundException":
                return None
            raise
        return table

    def table(self, name: str) -> Description:
        if (table := self.describe(name)) is None:
            raise MigrationFailed(
                f"the {self.side} has no table {name} in {self._tables.meta.region_name} "
                f"at {self._tables.meta.endpoint_url}"
            )
        return table

    def patiently(self, operation: str, send: Callable[[], T]) -> T:
        """Waits out any throttling, and five minutes without an answer."""
        failing_since, waits, failures = time.monotonic(), pauses(), 0
        while True:
            with self._explained():
                try:
                    answer = send()
                    self._has_answered = True
                    return answer
                except exceptions.ClientError as error:
                    if (cause := self._passing_cause(operation, error)) is None:
                        self.note_trouble(f"throttles {operation}")
                        failing_since = time.monotonic()
                except _PASSING as error:
                    cause = str(error)
            if cause is not None:
                failures += 1
                self.note_trouble(f"does not answer {operation}: {cause}")
                is_late = time.monotonic() - failing_since > PATIENCE_SECONDS
                if is_late or (not self._has_answered and failures >= FIRST_TRIES):
                    raise MigrationFailed(self.trouble)
            self.stop.sleep(next(waits))

    def _passing_cause(self, operation: str, error: Any) -> str | None:
        """None for throttling. Raises what does not pass."""
        code, message = (error.response["Error"].get(each, "") for each in ("Code", "Message"))
        if code in _THROTTLES or (code == "LimitExceededException" and operation in _STREAMS):
            return None
        said = f"{code}: {message}"
        if error.response["ResponseMetadata"].get("HTTPStatusCode", 0) >= 500:
            return said
        if code in _BAD_CREDENTIALS:
            raise MigrationFailed(
                f"the {self.side}'s credentials have ended or are wrong ({said}). {_RENEW}"
            )
        raise Refused(f"the {self.side} refuses {operation}: {said}", code)

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except exceptions.NoRegionError:
            raise MigrationFailed(f"give --{self.side}-region, or set AWS_DEFAULT_REGION") from None
        except exceptions.NoCredentialsError:
            raise MigrationFailed(
                f"boto3 finds no credentials for the {self.side}: give --{self.side}-profile, "
                "or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            ) from None
        except exceptions.BotoCoreError as error:
            raise MigrationFailed(f"the {self.side} cannot be asked: {error}") from None
        except RuntimeError as error:  # botocore's, when a refresh gives expired credentials
            if "credentials" not in str(error).lower():
                raise
            raise MigrationFailed(f"the {self.side}'s credentials have ended. {_RENEW}") from None

    def _set_clock(self, date: str) -> None:
        try:
            ahead = parsedate_to_datetime(date).timestamp() - self.now()
        except ValueError:
            return
        if abs(ahead) > CLOCK_STEP_SECONDS:
            self._offset += ahead

    def _json_client(self, service: str, url: str | None) -> Any:
        client = self.client(service, url)
        client.meta.events.register("provide-client-params", _take_json)
        client.meta.events.register("before-call", _send_json)
        client.meta.events.register("before-parse", _parse_json)
        return client


def _take_json(params: dict[str, Any], context: dict[str, Any], **_: Any) -> None:
    context["json"] = params.pop("Json")


def _send_json(params: dict[str, Any], context: dict[str, Any], **_: Any) -> None:
    params["body"] = context["json"]


def _parse_json(
    response_dict: dict[str, Any], customized_response_dict: dict[str, Any], **_: Any
) -> None:
    if response_dict["status_code"] != 200:
        return
    body, response_dict["body"] = response_dict["body"], b"{}"
    expected, actual = response_dict["headers"].get("x-amz-crc32"), str(zlib.crc32(body))
    if expected not in (None, actual):
        raise exceptions.ChecksumError(
            checksum_type="crc32", expected_checksum=expected, actual_checksum=actual
        )
    try:
        customized_response_dict.update(orjson.loads(body or b"{}"))
    except (ValueError, TypeError):
        raise exceptions.HTTPClientError(error="the answer is not DynamoDB's JSON") from None
