"""A pool on the fake API with an operator at work, and what tests ask of it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from fake_api import FakeApi, Object
from fake_cluster import Operators, pool_body
from support import virtual_hosts

Scene = Callable[[Operators, FakeApi], Awaitable[None]]


def play(scene: Scene) -> None:
    """A pool that has just been made, and an operator that has just begun."""

    async def played() -> None:
        async with FakeApi() as server:
            server.put(pool_body())
            operators = Operators(server)
            operators.begin()
            try:
                await scene(operators, server)
            finally:
                await operators.end()

    virtual_hosts.run(played())


def pool_of(server: FakeApi) -> Object:
    return server.objects["storagepools", "music", "default"]


def change(server: FakeApi, **spec: Any) -> None:
    found = pool_of(server)
    server.put({**found, "spec": {**found["spec"], **spec}})


def condition(server: FakeApi, type_: str) -> tuple[str, str, str]:
    (found,) = [each for each in pool_of(server)["status"]["conditions"] if each["type"] == type_]
    return found["status"], found["reason"], found["message"]


def events(server: FakeApi) -> list[tuple[str, str]]:
    return [(each["type"], each["reason"]) for each in server.of("Event")]
