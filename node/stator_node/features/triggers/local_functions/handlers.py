"""Runs a Python handler in child processes (`child.py`), one call at a time in each.

They are started as needed, and kept. One is killed, with all that it has started, when its call
passes the deadline or nobody waits for it any more: it must not run beside the call's repetition.
A process serves one Region and one version, since a handler reads them while it is imported.
"""

from __future__ import annotations

import asyncio
import logging
import os
import signal
import socket
import sys
import time
import uuid
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from typing import Final

import orjson

from stator_core.features.triggers import members
from stator_core.model.tables.arn import region_of
from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions import child, invocations
from stator_node.features.triggers.local_functions.invocations import NotRun, Result
from stator_node.features.triggers.targets.posts import ANSWER_BYTES_MAX
from stator_node.roles.role import CannotStart

logger = logging.getLogger(__name__)

LOAD_SECONDS: Final = 30.0
END_SECONDS: Final = 1.0  # for the last output of a process that has ended
LINE_BYTES_MAX: Final = 1 << 16
TOO_LARGE: Final = -1  # in the place of a message that is not read
STOPPING: Final = "The server is stopping"


class Missing(NotRun):
    """The module or the function that the flag names does not exist."""


class Process:
    """One child process. It has ended and is cleared away when `ended` is done."""

    def __init__(
        self, name: str, process: asyncio.subprocess.Process, channel: socket.socket
    ) -> None:
        self._name = name
        self._process = process
        self._channel = channel
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self.ended = asyncio.create_task(self._watch())

    @property
    def is_running(self) -> bool:
        return self._process.returncode is None

    async def ask(self, *event: bytes) -> tuple[int | None, bytes]:
        """Return the kind and body of the process's next message, or None and how it has ended.

        The parts of `event` are sent first. They may be large, so they are not joined.
        """
        try:
            if self._streams is None:
                self._streams = await asyncio.open_unix_connection(sock=self._channel)
            reader, writer = self._streams
            if event and not writer.is_closing():
                writer.writelines((child.HEAD.pack(child.EVENT, sum(map(len, event))), *event))
            kind, size = child.HEAD.unpack(await reader.readexactly(child.HEAD.size))
            if size > ANSWER_BYTES_MAX:
                return TOO_LARGE, b""
            return kind, await reader.readexactly(size)
        except asyncio.IncompleteReadError, OSError:
            code = await self._process.wait()
            return None, (f"signal {-code}" if code < 0 else f"exit status {code}").encode()

    def close(self) -> None:
        if self.is_running:
            self._kill_group()
        (self._channel if self._streams is None else self._streams[1]).close()

    def _kill_group(self) -> None:
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, signal.SIGKILL)

    async def _watch(self) -> None:
        output = asyncio.create_task(self._log())
        await self._process.wait()
        self._kill_group()
        await asyncio.wait([output], timeout=END_SECONDS)
        output.cancel()

    async def _log(self) -> None:
        assert self._process.stdout is not None
        rest = b""
        while chunk := await self._process.stdout.read(LINE_BYTES_MAX):
            *lines, rest = (rest + chunk).split(b"\n")
            if len(rest) > LINE_BYTES_MAX:
                lines, rest = [*lines, rest], b""
            for line in lines:
                self._say(line)
            await asyncio.sleep(0)
        if rest:
            self._say(rest)

    def _say(self, line: bytes) -> None:
        logger.info("%s: %s", self._name, line.decode(errors="replace").rstrip())


class Handlers:
    """A `Runner` of a handler. Calls wait for `start`, as loading it may use the server."""

    def __init__(self, function: FunctionSettings, arn: str) -> None:
        self._function = function
        self._arn = arn
        self._environment: Mapping[str, str] = {}
        self._started = asyncio.Event()
        self._turns = asyncio.Semaphore(function.concurrency)
        self._all: set[Process] = set()
        self._idle: dict[Process, dict[str, str]] = {}  # with the `_variables_of` its calls
        self._is_closed = False

    async def start(self, environment: Mapping[str, str]) -> None:
        """Load it once. Only a wrong flag ends the server: an edit fixes other failures.

        Raises CannotStart.
        """
        self._environment = environment
        try:
            self._idle[await self._load(self._arn)] = _variables_of(self._arn)
        except Missing as error:
            raise CannotStart(f"--function {self._function.name}: {error}") from None
        except NotRun as error:
            logger.warning("function %s: %s", self._function.name, error)
        self._started.set()

    async def invoke(self, event: bytes, arn: str) -> Result:
        arn = arn or self._arn
        try:
            async with asyncio.timeout(self._function.timeout_seconds):
                await self._started.wait()
                await self._turns.acquire()
        except TimeoutError:
            raise NotRun("No process of the function is free (--function-concurrency)") from None
        try:
            while (process := self._take_idle(arn)) is not None:
                if (result := await self._run(process, event, arn)) is not None:
                    return result
            if (result := await self._run(await self._load(arn), event, arn)) is None:
                raise NotRun("The handler's files changed while it was loaded")
            return result
        finally:
            self._turns.release()

    async def close(self) -> None:
        self._is_closed = True
        ending = [each.ended for each in self._all]
        for each in self._all:
            each.close()
        if ending:
            await asyncio.wait(ending, timeout=2 * END_SECONDS)

    def _take_idle(self, arn: str) -> Process | None:
        """Take an idle process, or return None if one must be started.

        An idle process of another Region or version is then closed if room is needed.
        """
        wanted = _variables_of(arn)
        process = next((it for it, its in reversed(self._idle.items()) if its == wanted), None)
        if process is not None:
            del self._idle[process]
        elif self._idle and len(self._all) >= self._function.concurrency:
            oldest = next(iter(self._idle))
            del self._idle[oldest]
            oldest.close()
        return process

    async def _run(self, process: Process, event: bytes, arn: str) -> Result | None:
        """Run an event in a process. Return None if the process is gone and has not taken it."""
        seconds, kind = self._function.timeout_seconds, None
        context = orjson.dumps(
            [invocations.trace_id(), str(uuid.uuid4()), arn, time.time() + seconds]
        )
        try:
            if not process.is_running:
                return None
            async with asyncio.timeout(seconds):
                kind, body = await process.ask(context + b"\n", event)
        except TimeoutError:
            return invocations.timed_out(seconds)
        finally:
            if kind in (child.RESULT, child.ERROR):
                self._idle[process] = _variables_of(arn)
            else:
                process.close()
        if kind is None and self._is_closed:
            raise NotRun(STOPPING)
        if kind is None:
            return invocations.error("Runtime.ExitError", f"The process ended with {body.decode()}")
        if kind == TOO_LARGE:
            return invocations.too_large()
        if kind == child.CHANGED:
            logger.info("function %s: a file has changed, it is loaded again", self._function.name)
            return None
        return Result(body, kind == child.ERROR)

    async def _load(self, arn: str) -> Process:
        """Start a process, and wait until it has loaded the handler. Raises NotRun."""
        process, kind, handler = await self._spawn(arn), None, self._function.handler
        try:
            async with asyncio.timeout(LOAD_SECONDS):
                kind, why = await process.ask()
        except TimeoutError:
            raise NotRun(f"{handler} has not loaded within {LOAD_SECONDS:g} seconds") from None
        finally:
            if kind != child.LOADED:
                process.close()
        if kind == child.MISSING:
            raise Missing(why.decode())
        if kind != child.LOADED:
            ended = "its process ended with " if kind is None else ""
            raise NotRun(f"{handler} cannot be loaded: {ended}{why.decode()}")
        return process

    async def _spawn(self, arn: str) -> Process:
        """Start a child process. Raises NotRun."""
        if self._is_closed:
            raise NotRun(STOPPING)
        ours, theirs = socket.socketpair()
        program = sys.executable, "-Pu", child.__file__, self._function.handler
        with theirs, ExitStack() as failed:
            failed.enter_context(ours)
            try:
                started = await asyncio.create_subprocess_exec(
                    *program,
                    str(theirs.fileno()),
                    stdin=asyncio.subprocess.PIPE,
                    stdout=asyncio.subprocess.PIPE,
                    stderr=asyncio.subprocess.STDOUT,
                    pass_fds=[theirs.fileno()],
                    env={**self._environment, **_variables_of(arn)},
                    cwd=self._function.folder or None,
                    start_new_session=True,
                )
            except OSError as error:
                raise NotRun(f"No process can be started: {error}") from None
            failed.pop_all()
        process = Process(self._function.name, started, ours)
        self._all.add(process)
        process.ended.add_done_callback(lambda _: self._all.discard(process))
        return process


def _variables_of(arn: str) -> dict[str, str]:
    """Return the environment variables that follow from the ARN by which it is called."""
    region, qualifier = region_of(arn), "".join(arn.split(":")[7:])
    return {
        "AWS_REGION": region,
        "AWS_DEFAULT_REGION": region,
        "AWS_LAMBDA_FUNCTION_VERSION": members.version_of(qualifier),
    }
