"""Lambda's Runtime API, with AWS's own client unchanged."""

from __future__ import annotations

import asyncio
import os
import sys
from pathlib import Path

import aiohttp
import pytest
import uvloop

from support.blackbox import free_port
from support.triggers.local_functions import ARN, NEXT, listening

APP = """
def handler(event, context):
    assert context.get_remaining_time_in_millis() > 0
    return {"state": [6 / event["Records"][0], context.invoked_function_arn]}
"""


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
