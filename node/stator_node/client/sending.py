"""What the asynchronous and the blocking client stand on: their parameters, and a call's attempts.

The caller's own task or thread waits for each attempt and takes the pauses. So a call needs no task
of its own, and cancelling it or pressing Ctrl-C ends it.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
import sys
import threading
import time
from collections.abc import Callable, Mapping
from types import TracebackType
from typing import Any, Self

import grpc

from stator_core import errors
from stator_core.limits import REQUEST_BYTES_MAX
from stator_node.client.calls import Call
from stator_node.client.channel import Target
from stator_node.client.connection import Connection
from stator_node.client.credentials import Credentials, source_of
from stator_node.client.effects import Effect, effect_of
from stator_node.client.retries import RetryPolicy


class _Base:
    _pause: Callable[[float], Any]
    _wake: Callable[[list[Call]], None]

    def __init__(
        self,
        target: str,
        access_key_id: str | None = None,
        secret_access_key: str | None = None,
        *,
        session_token: str | None = None,
        tls: bool | grpc.ChannelCredentials = True,
        timeout_seconds: float = 30.0,
        retry: RetryPolicy | None = None,
        chance: Callable[[], float] = random.random,
        pause: Callable[[float], Any] | None = None,
        credentials: Callable[[], Credentials] | None = None,
        token_file: str | os.PathLike[str] | None = None,
        role_arn: str | None = None,
    ) -> None:
        """Prepare the connection, which is opened by the first call.

        Without an access key, `credentials` or `token_file`, the client reads AWS's variables. If
        they have no credentials, calls are unsigned, which only a server without keys accepts.

        Args:
            target: The gRPC port's address, as `host:port`.
            access_key_id: The access key that signs calls.
            secret_access_key: That key's secret.
            session_token: The token that comes with a temporary key.
            tls: True trusts gRPC's default authorities, and False sends plain text. For an
                authority of your own, pass `grpc.ssl_channel_credentials(pem)`.
            timeout_seconds: The time for a whole call, with its retries.
            retry: How often and how soon a failed call is retried.
            chance: The source of the pauses' randomness, for tests.
            pause: What waits between two attempts in place of `sleep`, for tests.
            credentials: A function that returns the current `Credentials`. One of the client's
                threads calls it regularly, and when the server refuses the last.
            token_file: A file with a web identity token, such as a service account's. It is read
                as often, and needs TLS.
            role_arn: The role for that token, if several trust it.
        """
        source = source_of(
            access_key_id,
            secret_access_key,
            session_token,
            credentials=credentials,
            token_file=token_file,
            role_arn=role_arn,
            has_tls=tls is not False,
        )
        self._connection = Connection(self, Target(target, tls), source, self._wake)
        self._timeout_seconds = timeout_seconds
        self._retry = retry or RetryPolicy()
        self._chance = chance
        if pause is not None:
            self._pause = pause

    def _begin(
        self, operation: str, members: Mapping[str, Any], request: bytes, seconds: float | None
    ) -> Call:
        if len(request) > REQUEST_BYTES_MAX:
            raise errors.RequestEntityTooLargeException(
                f"{operation}: {len(request)} bytes, over {REQUEST_BYTES_MAX}"
            )
        if seconds is None:
            seconds = self._timeout_seconds
        effect = effect_of(operation, members)
        return Call(
            operation,
            request,
            effect,
            deadline=time.monotonic() + min(seconds, threading.TIMEOUT_MAX / 2),
            invocation_id=os.urandom(16).hex() if effect is Effect.DEDUPLICATED else "",
            traceparent=_traceparent(),
        )


class AsyncBase(_Base):
    """It may be used by several event loops, at once or one after another."""

    _pause = staticmethod(asyncio.sleep)

    async def close(self) -> None:
        """Fail the calls that are under way, and close the connection."""
        self._connection.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.close()

    async def _send(
        self,
        operation: str,
        members: Mapping[str, Any],
        request: bytes,
        timeout_seconds: float | None,
    ) -> bytes:
        """Return the answer's JSON, or raise. `request` is `members` as JSON, with any token."""
        call = self._begin(operation, members, request, timeout_seconds)
        loop = asyncio.get_running_loop()
        while True:
            call.waiter = done = loop.create_future()
            timer = loop.call_later(call.deadline - time.monotonic(), _resolve, [done])
            try:
                self._connection.submit(call)
                await done
            finally:
                timer.cancel()
                outcome = self._connection.collect(call)
            if isinstance(outcome, bytes):
                return outcome
            await self._pause(
                call.pause_after(outcome, self._retry, self._chance, time.monotonic())
            )

    @staticmethod
    def _wake(calls: list[Call]) -> None:
        """Wake each event loop once, however many of its calls are answered."""
        futures: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
        for call in calls:
            futures.setdefault(call.waiter.get_loop(), []).append(call.waiter)
        for loop, of_loop in futures.items():
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(_resolve, of_loop)


class BlockingBase(_Base):
    """It may be used by any number of threads at once."""

    _pause = staticmethod(time.sleep)

    def close(self) -> None:
        """Fail the calls that are under way, and close the connection."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()

    def _send(
        self,
        operation: str,
        members: Mapping[str, Any],
        request: bytes,
        timeout_seconds: float | None,
    ) -> bytes:
        """Return the answer's JSON, or raise. `request` is `members` as JSON, with any token."""
        call = self._begin(operation, members, request, timeout_seconds)
        while True:
            call.waiter = done = threading.Lock()
            done.acquire()
            try:
                self._connection.submit(call)
                done.acquire(timeout=max(0.0, call.deadline - time.monotonic()))
            finally:
                outcome = self._connection.collect(call)
            if isinstance(outcome, bytes):
                return outcome
            self._pause(call.pause_after(outcome, self._retry, self._chance, time.monotonic()))

    @staticmethod
    def _wake(calls: list[Call]) -> None:
        for call in calls:
            call.waiter.release()


def _resolve(futures: list[asyncio.Future[None]]) -> None:
    for future in futures:
        if not future.done():
            future.set_result(None)


def _traceparent() -> str:
    """Name the caller's current span, if the application has imported OpenTelemetry."""
    current_span = getattr(sys.modules.get("opentelemetry.trace"), "get_current_span", None)
    if current_span is None:
        return ""
    span = current_span().get_span_context()
    if not span.is_valid:
        return ""
    return f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"
