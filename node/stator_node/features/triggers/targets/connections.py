"""Makes the POSTs of `posts.py` with aiohttp, over connections that are kept.

A POST waits for its turn, then for a connection, then for the answer; each wait has its own limit.
Only the last counts against the function. Nothing is repeated here, and neither redirects, cookies,
compression nor the environment's proxies are used.
"""

from __future__ import annotations

import asyncio
import io
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property, lru_cache
from types import SimpleNamespace
from typing import Final
from weakref import WeakValueDictionary

import aiohttp

from stator_core.features.triggers.trigger import Target
from stator_core.tls_verification import explained
from stator_node.features.triggers.delivery.context import Confirm
from stator_node.features.triggers.targets.credentials import AUTHORITY, sent_headers
from stator_node.features.triggers.targets.posts import ANSWER_BYTES_MAX, Answer, NoAnswer
from stator_node.http_client import client_context

CONNECT_SECONDS: Final = 10.0  # with DNS and TLS
WHOLE_BYTES_MAX: Final = 1 << 20  # aiohttp wants a larger body as a file


@dataclass(slots=True)
class Progress:
    """How far one POST has come. aiohttp tells it when there is a connection."""

    deadline: asyncio.Timeout
    timeout_seconds: float
    is_connected: bool = False
    is_reused: bool = False
    is_answered: bool = False

    def no_answer(self, error: Exception) -> NoAnswer:
        """Describe a failed POST in its own words, because most of aiohttp's texts show the URL."""
        kind = type(error).__name__
        if not self.is_connected:
            why = explained(error) if isinstance(error, aiohttp.ClientConnectorError) else kind
            return NoAnswer(f"The target cannot be reached: {why}", is_away=True)
        if isinstance(error, TimeoutError):
            return NoAnswer(f"The call has not ended within {self.timeout_seconds:g} seconds")
        if isinstance(error, aiohttp.ClientConnectionError) and not self.is_answered:
            # If the function has died of this call, the next connection is a new one.
            return NoAnswer("The target has closed the connection", is_away=self.is_reused)
        return NoAnswer(f"The answer is cut off, or is no HTTP ({kind})")


class Connections:
    def __init__(self) -> None:
        tracing = aiohttp.TraceConfig()
        tracing.on_connection_create_end.append(_connected)
        tracing.on_connection_reuseconn.append(_connected)
        self._session = aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0),  # A common limit would let one starve all.
            timeout=aiohttp.ClientTimeout(),
            headers={"Accept-Encoding": "identity", "User-Agent": "stator"},
            cookie_jar=aiohttp.DummyCookieJar(),
            auto_decompress=False,
            trace_configs=[tracing],
        )
        self._turns = WeakValueDictionary[tuple[str, int], asyncio.Semaphore]()

    async def post(
        self,
        target: Target,
        body: bytes,
        headers: Mapping[str, str],
        confirm: Confirm | None,
        method: str = "POST",
    ) -> Answer:
        key = target.url, target.concurrency
        turns = self._turns.setdefault(key, asyncio.Semaphore(target.concurrency))
        try:
            async with asyncio.timeout(target.timeout_seconds):
                await turns.acquire()
        except TimeoutError:
            busy = f"The target is busy with other calls, of which it gets {key[1]} at once"
            raise NoAnswer(busy, is_away=True) from None
        progress = Progress(asyncio.timeout(CONNECT_SECONDS), target.timeout_seconds)
        try:
            async with progress.deadline:
                if confirm is not None:  # Its turn may have come late.
                    await confirm()
                return await self._exchange(method, target, body, headers, progress)
        except ValueError as error:
            invalid = f"The target's URL or header is not valid ({type(error).__name__})"
            is_tls = isinstance(error, aiohttp.ClientConnectorError)  # Certificates' are both.
            raise progress.no_answer(error) if is_tls else NoAnswer(invalid, is_away=True) from None
        except (aiohttp.ClientError, aiohttp.http.HttpProcessingError, OSError) as error:
            raise progress.no_answer(error) from None
        finally:
            turns.release()

    async def close(self) -> None:
        await self._session.close()

    def _tls_for(self, target: Target) -> ssl.SSLContext | bool:
        if target.url.startswith("http:"):
            return True  # aiohttp's default, so that no authorities are loaded in vain.
        authority = target.headers.get(AUTHORITY)
        return self._trusting_system if authority is None else _trusting(authority)

    @cached_property
    def _trusting_system(self) -> ssl.SSLContext:
        return client_context()

    async def _exchange(
        self,
        method: str,
        target: Target,
        body: bytes,
        headers: Mapping[str, str],
        progress: Progress,
    ) -> Answer:
        async with self._session.request(
            method,
            target.url,
            data=body if len(body) <= WHOLE_BYTES_MAX else io.BytesIO(body),
            headers={**sent_headers(target), **headers},
            ssl=self._tls_for(target),
            allow_redirects=False,
            trace_request_ctx={"progress": progress},
        ) as response:
            progress.is_answered, answer = True, bytearray()
            while chunk := await response.content.readany():
                answer += chunk
                if len(answer) > ANSWER_BYTES_MAX:
                    raise NoAnswer(f"The answer has over {ANSWER_BYTES_MAX} bytes")
            return Answer(response.status, response.headers, bytes(answer))


@lru_cache(maxsize=256)  # Connections are kept by their context.
def _trusting(authority: str) -> ssl.SSLContext:
    """Return a TLS context that trusts only this authority."""
    return client_context(text=authority)


async def _connected(_: aiohttp.ClientSession, trace: SimpleNamespace, how: object) -> None:
    progress: Progress = trace.trace_request_ctx["progress"]
    progress.is_connected = True
    progress.is_reused = isinstance(how, aiohttp.TraceConnectionReuseconnParams)
    if not progress.deadline.expired():
        progress.deadline.reschedule(asyncio.get_running_loop().time() + progress.timeout_seconds)
