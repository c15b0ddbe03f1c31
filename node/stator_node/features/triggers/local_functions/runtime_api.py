"""Lambda's Runtime API: runtimes that somebody else has started ask for events, and answer them.

A runtime that dies says nothing, so its call fails at the deadline.
"""

from __future__ import annotations

import asyncio
import logging
import time
import uuid
from typing import Final

from aiohttp import web

from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions import invocations
from stator_node.features.triggers.local_functions.invocations import NotRun, Result

logger = logging.getLogger(__name__)

PREFIX: Final = "/2018-06-01/runtime"
ATTACH_SECONDS: Final = 2.0  # for a runtime to ask, while none is at work


class Runtimes:
    """A `Runner` that hands events to the runtimes that ask for them."""

    def __init__(self, function: FunctionSettings, arn: str) -> None:
        self._function = function
        self._arn = arn
        self._asking: asyncio.Queue[asyncio.Future[web.Response]] = asyncio.Queue()
        self._running: dict[str, asyncio.Future[Result]] = {}  # by request id

    def routes(self) -> list[web.RouteDef]:
        return [
            web.get(f"{PREFIX}/invocation/next", self._next, allow_head=False),
            web.post(PREFIX + "/invocation/{id}/{kind:response|error}", self._answer),
            web.post(f"{PREFIX}/init/error", self._init_error),
        ]

    async def invoke(self, event: bytes, arn: str) -> Result:
        asking, seconds = await self._free_runtime(), self._function.timeout_seconds
        request_id = str(uuid.uuid4())
        headers = {
            "Lambda-Runtime-Aws-Request-Id": request_id,
            "Lambda-Runtime-Deadline-Ms": str(int(1000 * (time.time() + seconds))),
            "Lambda-Runtime-Invoked-Function-Arn": arn or self._arn,
            "Lambda-Runtime-Trace-Id": invocations.trace_id(),
        }
        asking.set_result(
            web.Response(body=event, headers=headers, content_type="application/json")
        )
        self._running[request_id] = asyncio.get_running_loop().create_future()
        try:
            async with asyncio.timeout(seconds):
                return await self._running[request_id]
        except TimeoutError:
            return invocations.timed_out(seconds)
        finally:
            del self._running[request_id]

    async def close(self) -> None:
        while not self._asking.empty():
            self._asking.get_nowait().cancel()

    async def _free_runtime(self) -> asyncio.Future[web.Response]:
        """Wait for a runtime that asks for an event. Raises NotRun if none does in time."""
        seconds = self._function.timeout_seconds
        try:
            async with asyncio.timeout(seconds if self._running else min(seconds, ATTACH_SECONDS)):
                while (asking := await self._asking.get()).done():
                    pass  # It has hung up.
                return asking
        except TimeoutError:
            where = f"AWS_LAMBDA_RUNTIME_API=127.0.0.1:{self._function.runtime_port}"
            raise NotRun(f"No runtime asks for an event: start one with {where}") from None

    async def _next(self, _: web.Request) -> web.Response:
        asking = asyncio.get_running_loop().create_future()
        self._asking.put_nowait(asking)
        given: web.Response = await asking
        return given

    async def _answer(self, request: web.Request) -> web.Response:
        """Accept a runtime's result, even a late one.

        AWS's clients end at a refusal, and nobody restarts them.
        """
        try:
            result = Result(await request.read(), request.match_info["kind"] == "error")
        except web.HTTPRequestEntityTooLarge:
            result = invocations.too_large()
        running = self._running.get(request.match_info["id"])
        if running is not None and not running.done():
            running.set_result(result)
        return _accepted()

    async def _init_error(self, request: web.Request) -> web.Response:
        said = (await request.read())[:1000].decode(errors="replace")
        logger.warning("function %s: its runtime cannot start: %r", self._function.name, said)
        return _accepted()


def _accepted() -> web.Response:
    return web.json_response({"status": "OK"}, status=202)
