"""What the listener of a local function asks of whoever runs it."""

from __future__ import annotations

import secrets
import time
from typing import NamedTuple, Protocol

import orjson

from stator_node.features.triggers.targets.posts import ANSWER_BYTES_MAX


class Result(NamedTuple):
    body: bytes
    is_error: bool = False


class NotRun(Exception):
    """The event has not reached the function, so it uses no retry. The text says why."""


class Runner(Protocol):
    async def invoke(self, event: bytes, arn: str) -> Result:
        """Call it by this ARN; empty: by the server's own. It ends in bounded time.

        Raises NotRun.
        """

    async def close(self) -> None: ...


def trace_id() -> str:
    """Return an X-Ray trace id that is not sampled. X-Ray's SDKs expect one in each call."""
    root = f"1-{int(time.time()):08x}-{secrets.token_hex(12)}"
    return f"Root={root};Parent={secrets.token_hex(8)};Sampled=0"


def error(kind: str, message: str) -> Result:
    return Result(orjson.dumps({"errorType": kind, "errorMessage": message}), is_error=True)


def timed_out(seconds: float) -> Result:
    return error("Sandbox.Timedout", f"Task timed out after {seconds:.2f} seconds")


def too_large() -> Result:
    return error("Function.ResponseSizeTooLarge", f"The answer has over {ANSWER_BYTES_MAX} bytes")
