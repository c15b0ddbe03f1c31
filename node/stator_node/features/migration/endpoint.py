"""One side of a migration: its calls, its clock, and what is tried again."""

from __future__ import annotations

import random
import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from email.utils import parsedate_to_datetime
from typing import Any, Final

import boto3
import botocore.session
import orjson
from botocore import exceptions
from botocore.config import Config

from stator_core.features.migration.definition import Description
from stator_core.features.migration.failure import MigrationFailed
from stator_node.clock import SystemClock
from stator_node.features.migration.json_client import (
    ANSWER_SECONDS,
    CONNECT_SECONDS,
    JsonClient,
    UnsendableKey,
)
from stator_node.features.migration.settings import Address
from stator_node.pending import doubling_pauses

PATIENCE_SECONDS: Final = 300.0  # for a side that has answered before
FIRST_TRIES: Final = 4
POLL_SECONDS: Final = 0.25  # as often as Lambda polls a shard
PAUSE_SECONDS_MAX: Final = 5.0
DESCRIBE_STREAM_SECONDS: Final = 0.2  # AWS allows ten a second. Half are left to other readers.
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
)
# For a wrong signature, AWS goes on to quote the signed headers, and so the session token.
_SIGNED: Final = re.compile(r"\s*(?:The Canonical String|x-amz-security-token)", re.IGNORECASE)
_RENEW: Final = "Renew them and run the same command again; the progress is kept"


class Stopped(Exception):
    """Ends a thread's work when the command is to end."""


class Stop(threading.Event):
    def sleep(self, seconds: float) -> None:
        """Sleep, or raise Stopped as soon as the command is to end."""
        if self.wait(seconds):
            raise Stopped


class Pace:
    """Keeps the beginnings of calls `seconds` apart. Threads may share it."""

    def __init__(self, stop: Stop, seconds: float) -> None:
        self._stop, self._seconds = stop, seconds
        self._lock = threading.Lock()
        self._next_at = 0.0

    def wait(self) -> None:
        """Wait for the next call's turn. Raises Stopped."""
        with self._lock:
            now = time.monotonic()
            turn = max(now, self._next_at)
            self._next_at = turn + self._seconds
        self._stop.sleep(turn - now)


class Refused(MigrationFailed):
    """An error that another try would not fix. `code` is AWS's."""

    def __init__(self, text: str, code: str) -> None:
        super().__init__(text)
        self.code = code


def pauses() -> Iterator[float]:
    """Yield the seconds to pause before each further try."""
    for longest in doubling_pauses(0.05, PAUSE_SECONDS_MAX):
        yield random.uniform(longest / 2, longest)


class Endpoint:
    """One side of a migration, shared by threads. Its methods raise MigrationFailed and Stopped."""

    def __init__(self, side: str, address: Address, connections: int, stop: Stop) -> None:
        self.side = side
        self.stop = stop
        self._connect(address, connections)
        self._date = ""
        self._offset = SystemClock.now() - SystemClock.monotonic()
        self._has_answered = False
        self._trouble = "", 0.0
        self._describing = Pace(stop, DESCRIBE_STREAM_SECONDS)

    def _connect(self, address: Address, connections: int) -> None:
        self._config = Config(
            retries={"mode": "standard", "total_max_attempts": 1},
            max_pool_connections=connections,
            connect_timeout=CONNECT_SECONDS,
            read_timeout=ANSWER_SECONDS,
            ignore_configured_endpoint_urls=True,  # AWS_ENDPOINT_URL would name both sides.
        )
        with self._explained():
            self._session = botocore.session.Session(profile=address.profile)
            self._boto3 = boto3.Session(region_name=address.region, botocore_session=self._session)
            streams_url = address.streams_endpoint_url or address.endpoint_url
            self._tables, self._streams = (
                JsonClient(self._session, self.client(*each), connections)
                for each in (("dynamodb", address.endpoint_url), ("dynamodbstreams", streams_url))
            )

    def now(self) -> float:
        """Return the time by this side's clock, to within a few seconds."""
        return SystemClock.monotonic() + self._offset

    @property
    def trouble(self) -> str:
        """Why calls have had to wait lately, or an empty text."""
        text, until = self._trouble
        return text if time.monotonic() < until else ""

    def note_trouble(self, text: str, seconds: float = TROUBLE_SHOWN_SECONDS) -> None:
        self._trouble = f"the {self.side} {text}", time.monotonic() + seconds

    def wait_because(self, text: str) -> None:
        """Note why the caller waits, and pause before it looks again."""
        self.note_trouble(text, 4 * POLL_SECONDS)
        self.stop.sleep(POLL_SECONDS)

    def client(self, service: str, url: str | None) -> Any:
        with self._explained():
            return self._boto3.client(service, endpoint_url=url, config=self._config)

    def call(
        self, operation: str, body: dict[str, Any], check: Callable[[], None] = lambda: None
    ) -> dict[str, Any]:
        """Call an operation patiently, and return its answer. `check` runs before each try."""
        client = self._streams if operation in _STREAMS else self._tables
        text = orjson.dumps(body)

        def send() -> dict[str, Any]:
            check()
            if operation == "DescribeStream":
                self._describing.wait()
            sent_at = SystemClock.monotonic()
            answer, date = client.send(operation, text)
            if date and date != self._date:
                self._set_clock(date, sent_at)
            return answer

        return self.patiently(operation, send)

    def call_or_none(
        self, operation: str, body: dict[str, Any], code: str
    ) -> dict[str, Any] | None:
        """Return the answer, or None if the call is refused with this error code."""
        try:
            return self.call(operation, body)
        except Refused as error:
            if error.code == code:
                return None
            raise

    def describe(self, name: str) -> Description | None:
        answer = self.call_or_none(
            "DescribeTable", {"TableName": name}, "ResourceNotFoundException"
        )
        return None if answer is None else answer["Table"]

    def table(self, name: str) -> Description:
        if (table := self.describe(name)) is None:
            raise MigrationFailed(
                f"the {self.side} has no table {name} in {self._tables.region} "
                f"at {self._tables.url}"
            )
        return table

    def patiently[T](self, operation: str, send: Callable[[], T]) -> T:
        """Repeat `send` through any throttling, and through five minutes without an answer."""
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
        """Return the text of an error that may pass, or None for throttling.

        Raise for any other.
        """
        code, message = (error.response["Error"].get(each, "") for each in ("Code", "Message"))
        if code in _THROTTLES or (code == "LimitExceededException" and operation in _STREAMS):
            return None
        said = f"{code}: {_SIGNED.split(message)[0]}"
        if error.response["ResponseMetadata"].get("HTTPStatusCode", 0) >= 500:
            return said
        if code in _BAD_CREDENTIALS:
            raise MigrationFailed(
                f"the {self.side}'s credentials have ended or are wrong ({said}). {_RENEW}"
            )
        if code == "UnknownOperationException" and operation in _STREAMS:
            said += ". If its streams have a host of their own, give --source-streams-endpoint-url"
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
        except UnsendableKey:
            raise MigrationFailed(
                f"the {self.side}'s access key or session token has a line end, or another "
                "character that none has"
            ) from None
        except exceptions.BotoCoreError as error:
            raise MigrationFailed(f"the {self.side} cannot be asked: {error}") from None
        except RuntimeError as error:  # botocore's, when a refresh gives expired credentials
            if "credentials" not in str(error).lower():
                raise
            raise MigrationFailed(f"the {self.side}'s credentials have ended. {_RENEW}") from None

    def _set_clock(self, date: str, sent_at: float) -> None:
        """Correct this side's clock by an answer's `Date`, if that is necessary.

        It is if the date fits no moment between the request and its answer.
        """
        self._date = date
        try:
            said = parsedate_to_datetime(date).timestamp()
        except ValueError:
            return
        least, most = said - SystemClock.monotonic(), said - sent_at
        if not least <= self._offset <= most + CLOCK_STEP_SECONDS:
            self._offset = min(max(self._offset, least), most)
