"""Calls of targets take turns, end with their leader, and show no secret."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from dataclasses import replace

import pytest
import uvloop

from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition, Settings
from stator_node.engine.commit.raft_commit import NotLeading
from support.triggers.scripted_targets import (
    EVENT,
    Reply,
    answer,
    outcomes,
    serving,
)


def test_an_error_that_quotes_the_secret_is_shown_without_it() -> None:
    error = answer(200, b'{"errorType": "Denied", "errorMessage": "hush is old"}')

    (outcome,), _ = outcomes(error, headers={"X-Key": "Bearer hush"})

    assert outcome.problem == "Denied: (left out) is old"


def test_no_request_leaves_once_its_caller_leads_no_more() -> None:
    async def run() -> None:
        async with serving(answer(204)) as server:

            async def confirm() -> None:
                if server.requests:
                    raise NotLeading

            target = replace(server.target, protocol="cloudevents")
            with pytest.raises(NotLeading):
                await server.calls.call(Definition("u", "f", Settings(), target), EVENT, confirm)
            assert len(server.requests) == 1

    asyncio.run(run())


def test_calls_take_turns_and_a_target_that_hangs_holds_up_no_other() -> None:
    async def run() -> None:
        release, both = asyncio.Event(), asyncio.Event()

        async def held(writer: asyncio.StreamWriter) -> None:
            if len(slow.requests) == 2:
                both.set()
            await release.wait()
            writer.write(answer(200))

        async with serving(held) as slow, serving(answer(200)) as other:
            calls = [asyncio.create_task(slow.call(concurrency=2)) for _ in range(120)]
            await both.wait()
            assert await slow.call(url=other.target.url) == Outcome(3)
            late = await slow.call(concurrency=2, timeout_seconds=0.02)
            assert (late.is_away, len(slow.requests)) == (True, 2)
            release.set()
            assert await asyncio.gather(*calls) == [Outcome(3)] * 120

    uvloop.run(run())


def test_aiohttp_is_not_loaded_before_the_first_call() -> None:
    program = (
        "import sys, stator_node.features.triggers.targets.calls as calls; calls.TargetCalls();"
        "sys.exit('aiohttp' in sys.modules)"
    )

    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0


@pytest.mark.parametrize(
    "reply",
    [
        answer(200, b'{"errorType":"Alice","errorMessage":"Alice"}'),
        answer(200, b"Alice"),
        answer(500, b'{"message":"Alice"}'),
        answer(503, b'{"message":"Alice"}'),
    ],
)
def test_what_a_target_answers_is_in_the_status_but_not_for_the_log(reply: Reply) -> None:
    (found,), _ = outcomes(reply)

    assert "Alice" in str(found.problem)
    assert found.for_log and "Alice" not in found.for_log
