"""Python handlers in child processes: good ones, and those that fail, hang, die or change."""

from __future__ import annotations

import asyncio
import fcntl
import logging
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest
import uvloop

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Definition, Settings
from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions.handlers import Handlers
from stator_node.features.triggers.local_functions.listener import Listener
from stator_node.features.triggers.local_functions.serving import of_lambda
from stator_node.roles.role import CannotStart
from support.blackbox import wait_for
from support.triggers.local_functions import ARN, Caller, calling

# Each record is an expression, whose value is the answer's state.
APP = """
import decimal, fcntl, os, subprocess, sys, time

def hold():
    '''A process of its own keeps the lock too.'''
    lock = os.open("lock", os.O_CREAT | os.O_RDWR)
    fcntl.flock(lock, fcntl.LOCK_EX)
    subprocess.Popen(["sleep", "100"], pass_fds=[lock])
    open("held", "w").close()
    time.sleep(100)

def handler(event, context):
    return {"state": eval(event["Records"][0])}
"""


@pytest.fixture(autouse=True)
def app(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "app.py").write_text(APP)
    return tmp_path / "app.py"


@asynccontextmanager
async def running(handler: str = "app.handler", seconds: float = 60) -> AsyncIterator[Caller]:
    function = FunctionSettings("f", seconds, 2, handler=handler)
    handlers = Handlers(function, ARN)
    async with calling(Listener(function, handlers)) as call:
        await handlers.start({**os.environ, **of_lambda(function)})
        yield call


def is_held() -> bool | None:
    return Path("held").exists() or None


def is_unlocked() -> bool | None:
    with Path("lock").open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return None
    return True


def test_a_handler_gets_a_context_and_prints_into_the_log(caplog: pytest.LogCaptureFixture) -> None:
    async def run() -> None:
        async with running() as call:
            named = await call("[context.function_name, context.invoked_function_arn]")
            assert named.state == ["f", ARN]
            assert 0 < (await call("context.get_remaining_time_in_millis()")).state <= 60_000
            assert (await call("decimal.Decimal('1.5')")).state == 1.5
            assert (await call("sys.stdin.read()")).state == ""
            assert (await call("os.write(2, b'one\\n\\xff' + b'x' * 200_000)")).problem is None

    with caplog.at_level(logging.INFO):
        uvloop.run(run())

    assert "f: one" in caplog.messages
    assert sum(each.count("x") for each in caplog.messages) == 200_000


@pytest.mark.long
def test_each_failure_of_a_handler_uses_a_retry_and_the_next_call_is_served() -> None:
    failures = {
        "1 / 0": "ZeroDivisionError: division by zero",
        "{1}": "Runtime.MarshalError: Unable to marshal response: "
        "Object of type set is not JSON serializable",
        "'x' * 7_000_000": "Function.ResponseSizeTooLarge: The answer has over 6291556 bytes",
        "sys.exit(3)": "Runtime.ExitError: The process ended with exit status 3",
        "os.kill(os.getpid(), 9)": "Runtime.ExitError: The process ended with signal 9",
    }

    async def run() -> None:
        async with running() as call:
            for expression, problem in failures.items():
                assert (await call(expression))[:3] == (0, problem, False)
            assert (await call("1")).state == 1

    uvloop.run(run())


def test_a_handler_is_ended_at_its_deadline() -> None:
    async def run() -> None:
        async with running(seconds=0.1) as call:
            outcome = await call("time.sleep(100)")
            assert outcome[1:3] == ("Sandbox.Timedout: Task timed out after 0.10 seconds", False)

    uvloop.run(run())


def test_a_call_that_nobody_waits_for_ends_with_all_that_it_has_started() -> None:
    async def run() -> None:
        async with running() as call:
            held = asyncio.create_task(call("hold()"))
            await asyncio.to_thread(wait_for, is_held, "the call")
            held.cancel()
            await asyncio.to_thread(wait_for, is_unlocked, "the end of both", 30)

    uvloop.run(run())


def test_processes_are_kept_and_no_more_than_the_concurrency() -> None:
    async def run() -> None:
        async with running() as call:
            call.target = replace(call.target, concurrency=9)  # as from several zones
            calls = [call("time.sleep(0.01) or os.getpid()") for _ in range(9)]
            pids = {each.state for each in await asyncio.gather(*calls)}
            assert None not in pids
            assert len(pids) <= 2

    uvloop.run(run())


def test_changed_files_are_loaded_again_and_a_broken_one_uses_no_retry(app: Path) -> None:
    async def run() -> None:
        async with running() as call:
            app.with_name("app.py").write_text(f"{APP}\nfrom other import VALUE")
            app.with_name("other.py").write_text("VALUE = 1")
            assert (await call("VALUE")).state == 1
            app.with_name("other.py").write_text("VALUE = = 2")
            broken = await call("VALUE")
            assert broken.is_away
            assert "app.handler cannot be loaded: SyntaxError" in str(broken.problem)
            app.with_name("other.py").write_text("VALUE = 3")
            assert (await call("VALUE")).state == 3

    uvloop.run(run())


@pytest.mark.parametrize(
    "handler,said",
    [
        ("src.nothing.handler", "there is no src/nothing.py in /"),
        ("app.other", "app.py has no function other"),
    ],
)
def test_what_is_missing_is_said_at_the_start(handler: str, said: str) -> None:
    async def run() -> None:
        async with running(handler):
            pass

    with pytest.raises(CannotStart, match=f"--function f: .*{said}"):
        uvloop.run(run())


def test_a_missing_import_ends_no_server_and_uses_no_retry(app: Path) -> None:
    async def run() -> None:
        async with running() as call:
            outcome = await call("1")
            assert outcome.is_away and "app imports absent, which" in str(outcome.for_log)
            app.with_name("absent.py").touch()
            assert (await call("1")).state == 1

    app.write_text(f"import absent\n{APP}")
    uvloop.run(run())


def test_a_call_brings_its_arn_and_bytes_or_an_errors_members_are_an_answer() -> None:
    async def run() -> None:
        async with running("plain.handler") as call:
            for number in range(2):
                record = Record(1, "s", "1", "id", b"%d" % number)
                called = Definition("u", "f", Settings(), call.target, function_arn=f"{ARN}:live")
                assert await call.calls.call(called, Event([record])) == Outcome(1)

    Path("plain.py").write_text(
        "def handler(event, context):\n"
        "    assert context.invoked_function_arn.endswith(':live')\n"
        "    return [b'done', {'errorMessage': 'none'}][event['Records'][0]]"
    )
    uvloop.run(run())


def test_a_module_that_exits_is_tried_again_at_each_call(app: Path) -> None:
    async def run() -> None:
        async with running() as call:
            outcome = await call("1")
            assert outcome.is_away
            assert "its process ended with exit status 4" in str(outcome.problem)

    app.write_text("raise SystemExit(4)")
    uvloop.run(run())
