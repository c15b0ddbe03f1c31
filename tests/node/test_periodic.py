"""Periodic work goes on after an unexpected error, and the error is logged."""

import ast
import asyncio
import re
from pathlib import Path

import pytest

from stator_node import periodic
from stator_node.pending import Tasks, side_by_side
from support.virtual_hosts import in_virtual_time


async def fail():
    raise KeyError("a bug")


async def await_something_cancelled():
    (future := asyncio.Future()).cancel()
    await future


@pytest.mark.parametrize("fault", [fail, await_something_cancelled, lambda: side_by_side([fail()])])
@in_virtual_time
async def test_work_that_always_fails_is_retried_with_pauses_and_logged_seldom(fault, caplog):
    tries = []

    async def work(argument):
        tries.append(argument)
        await fault()

    task = periodic.start(work, 7)
    await asyncio.sleep(50)

    assert tries == [7] * 15 and not task.done()
    assert caplog.text.count("work failed unexpectedly") == 2


@in_virtual_time
async def test_work_that_returns_or_is_cancelled_ends_even_if_its_clean_up_fails():
    async def work():
        try:
            await asyncio.sleep(60)
        finally:
            await fail()

    task = periodic.start(work)
    await periodic.start(asyncio.sleep, 1)
    task.cancel()
    await asyncio.sleep(1)

    assert task.cancelled()


@in_virtual_time
async def test_a_timer_that_raises_goes_on_as_one_chain(caplog):
    calls = []

    @periodic.timer
    def tick():
        calls.append(None)
        assert len(calls) > 2
        asyncio.get_running_loop().call_later(1, tick)

    tick()
    await asyncio.sleep(3.5)

    assert (len(calls), len(caplog.records)) == (6, 1)


@in_virtual_time
async def test_a_bug_in_a_task_is_logged_unless_somebody_listens(caplog):
    Tasks().start(fail()).listen(lambda _: None)
    Tasks().start(fail())
    await asyncio.sleep(1)

    assert caplog.messages == ["a background task failed unexpectedly"]


def test_every_method_that_sets_its_own_timer_is_guarded():
    unguarded = set()
    for path in Path(periodic.__file__).parent.rglob("*.py"):
        if "call_later" not in (text := path.read_text()):
            continue
        lines = text.splitlines()
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.FunctionDef) and "periodic.timer" not in lines[node.lineno - 2]:
                body = "\n".join(lines[node.lineno : node.end_lineno])
                if re.search(rf"call_later\(\s*.*, self\.{node.name}\b", body):
                    unguarded.add(f"{path.stem}.{node.name}")

    set_their_timer_first = {"admission._tick", "connection_server._sweep_again"}
    catch_the_stores_errors = {"group_commit._commit", "group_commit._reopen"}
    assert unguarded == set_their_timer_first | catch_the_stores_errors


@in_virtual_time
async def test_checks_share_one_timer_and_end_independently():
    loop, timers, calls = asyncio.get_running_loop(), [], []
    call_later = loop.call_later
    loop.call_later = lambda *arguments: timers.append(None) or call_later(*arguments)
    failing = periodic.every(0.25, lambda: 1 / 0)
    periodic.every(0.25, lambda: calls.append("cancelled")).cancel()
    four = periodic.every(0.25, lambda: calls.append("call") or len(calls) == 4)

    await asyncio.gather(four, periodic.tick(0.25), periodic.tick(0.5), periodic.tick(1))

    assert (calls, len(timers)) == (["call"] * 4, 4)
    assert isinstance(failing.exception(), ZeroDivisionError)
