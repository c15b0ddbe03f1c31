"""The request that calls a function as Lambda's Invoke does."""

from __future__ import annotations

import orjson

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_node.features.triggers.targets import invoke
from support.triggers.scripted_targets import (
    SHOWN,
    answer,
    outcomes,
)


def test_invoke_sends_the_event_with_the_headers_and_keeps_no_cookie() -> None:
    found, server = outcomes(answer(200, b"null", "Set-Cookie: a=b"), answer(204), count=2)

    headers, body = server.requests[1]
    assert found == [Outcome(3), Outcome(3)]
    assert orjson.loads(body) == {"Records": [SHOWN] * 3}
    assert (headers["X-Key"], headers["Authorization"]) == ("hush", "Basic bWU6aHVzaA==")
    assert "Cookie" not in headers


def test_an_event_of_megabytes_arrives_whole() -> None:
    event = Event([Record(1, "s", "1", "id", orjson.dumps("x" * 3_000_000))])

    found, server = outcomes(answer(200), event=event)

    assert (found, server.requests[0][1]) == ([Outcome(1)], event.json())


def test_only_a_url_without_a_path_gets_that_of_invoke() -> None:
    assert invoke.url_of("http://h:1?a", "f") == "http://h:1/2015-03-31/functions/f/invocations?a"
    assert invoke.url_of("http://h:1/", "f") == "http://h:1/"
