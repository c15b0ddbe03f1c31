"""Both clients run a plan alike."""

from __future__ import annotations

import asyncio
import time

import pytest

from stator_core import errors
from stator_node.client import plans


def call(name, members, timeout_seconds):
    if name == "Refused":
        raise errors.ValidationException("no")
    return name


def run_async(call, plan):
    async def awaited(*arguments):
        return call(*arguments)

    return asyncio.run(plans.run(awaited, plan))


@pytest.mark.parametrize("run", [run_async, plans.run_blocking])
def test_a_plan_gets_answers_pauses_and_errors(run):
    def plan():
        answer = yield plans.Call("Answered", {})
        yield 0.02
        try:
            yield plans.Call("Refused", {})
        except errors.ValidationException as error:
            return answer, error.message

    began = time.monotonic()

    assert run(call, plan()) == ("Answered", "no")
    assert time.monotonic() - began > 0.015
