"""Whom the port of a local function refuses."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import aiohttp
import pytest
import uvloop

from stator_core.model.sizes import CHANGE_BYTES_MAX
from stator_node.roles.role import CannotStart
from support.blackbox import free_port
from support.triggers.local_functions import NEXT, listening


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


@pytest.mark.long
def test_the_largest_change_record_reaches_the_function() -> None:
    async def run() -> None:
        async with listening(port) as call, aiohttp.ClientSession() as runtime, asyncio.timeout(20):
            called = asyncio.create_task(call("0" * CHANGE_BYTES_MAX))
            async with runtime.get(f"http://127.0.0.1:{port}{NEXT}") as event:
                assert len(await event.read()) > CHANGE_BYTES_MAX
            called.cancel()

    port = free_port()
    uvloop.run(run())
