"""Protocols that have a scheme of their own."""

from __future__ import annotations

import uvloop

from stator_core.features.triggers.outcomes import Outcome
from stator_node.features.triggers.targets import binding
from support.triggers import made_up_protocol
from support.triggers.scripted_targets import (
    Server,
    answer,
    outcomes,
    serving,
)


def test_a_protocol_with_a_scheme_is_called_and_shows_no_secret(monkeypatch, caplog) -> None:
    made_up_protocol.install(monkeypatch)

    async def run() -> tuple[Outcome, Outcome, Server]:
        async with serving(answer(200, b"not hush"), answer(200, b"raise")) as server:
            server.target = binding.of_flag(f"made-up+{server.target.url}", None)
            return await server.call(), await server.call(), server

    refusal, fault, server = uvloop.run(run())

    assert refusal == Outcome(3, refused=((0, "not (left out)"),))
    assert fault.problem == "The call has failed unexpectedly (RuntimeError)"
    assert "RuntimeError" in caplog.text and "hush" not in caplog.text
    assert server.requests[0][0]["Authorization"] == "Basic bWU6aHVzaA=="
    assert "password" not in server.requests[0][0]


def test_a_protocol_of_a_later_release_uses_no_retry() -> None:
    (found,), server = outcomes(answer(200), protocol="later")

    assert (found.is_away, server.requests) == (True, [])
