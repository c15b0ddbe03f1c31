"""Whom the port of a local function refuses."""

from __future__ import annotations

from dataclasses import replace

import aiohttp
import pytest
import uvloop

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
