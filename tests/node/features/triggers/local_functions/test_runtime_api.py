"""Lambda's Runtime API, with AWS's own client unchanged, and whom the listener refuses."""

from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import aiohttp
import pytest
import uvloop

from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions.listener import Listener
from stator_node.features.triggers.local_functions.runtime_api import Runtimes
from stator_node.roles.role import CannotStart
from support.blackbox import free_port
from support.local_functions import ARN, Caller, calling

APP = """
def handler(event, context):
    assert context.get_remaining_time_in_millis() > 0
    return {"state": [6 / event["Records"][0], context.invoked_function_arn]}
"""
NEXT = "/2018-06-01/runtime/invocation/next"


@asynccontextmanager
async def listening(port: int, seconds: float = 60) -> AsyncIterator[Caller]:
    function = FunctionSettings("f", seconds, 64, runtime_port=port)
    runtimes = Runtimes(function, ARN)
    async with calling(Listener(function, runtimes, runtimes.routes())) as call:
        yield call


@pytest.mark.skipif(sys.platform != "linux", reason="awslambdaric is made for Linux; CI runs it")
def test_the_runtime_client_of_aws_runs_a_handler(tmp_path: Path) -> None:
    async def run() -> None:
        async with listening(port) as call:
            runtime = await asyncio.create_subprocess_exec(
                *(sys.executable, "-m", "awslambdaric", "app.handler"),
                cwd=tmp_path,
                env={**os.environ, "AWS_LAMBDA_RUNTIME_API": f"127.0.0.1:{port}"},
            )
            try:
                while (first := await call(2)).is_away:
                    assert runtime.returncode is None
                assert first.state == [3, ARN]
                assert (await call(0))[1:3] == ("ZeroDivisionError: division by zero", False)
                assert (await call(3)).state == [2, ARN]
            finally:
                runtime.kill()
                await runtime.wait()

    port = free_port()
    (tmp_path / "app.py").write_text(APP)
    uvloop.run(run())


def test_no_runtime_uses_no_retry_but_a_silent_one_does_and_may_go_on() -> None:
    async def run() -> None:
        url = f"http://127.0.0.1:{port}"
        async with listening(port, 0.05) as call, aiohttp.ClientSession(url) as runtime:
            alone = await call()
            assert alone.is_away
            assert f"AWS_LAMBDA_RUNTIME_API=127.0.0.1:{port}" in str(alone.problem)
            asking = asyncio.ensure_future(runtime.get(NEXT))
            while (silent := await call()).is_away:
                pass
            assert silent.problem == "Sandbox.Timedout: Task timed out after 0.05 seconds"
            async with await asking as given:
                path = NEXT.replace("next", given.headers["Lambda-Runtime-Aws-Request-Id"])
            async with runtime.post(f"{path}/response", data=b"null") as late:
                assert late.status == 202

    port = free_port()
    uvloop.run(run())


def test_browsers_and_callers_without_the_secret_are_refused() -> None:
    of_browsers = {"Origin": "http://a.test"}, {"Sec-Fetch-Site": "none"}, {"Host": "a.test"}

    async def run() -> None:
        async with listening(port) as call, aiohttp.ClientSession() as browser:
            for headers in of_browsers:
                async with browser.get(f"http://127.0.0.1:{port}{NEXT}", headers=headers) as got:
                    assert got.status == 403
            call.target = replace(call.target, headers={})
            assert (await call()).problem == "The target answers 403"

    port = free_port()
    uvloop.run(run())


def test_a_port_that_is_taken_is_named() -> None:
    async def run() -> None:
        async with listening(port), listening(port):
            pass

    port = free_port()
    with pytest.raises(CannotStart, match=rf"127.0.0.1:{port} \(--function f\)"):
        uvloop.run(run())
