"""Events: each said once, whoever is killed in between, and never in the way of anything else."""

from __future__ import annotations

from datetime import UTC, datetime

from aiohttp import web

from fake_api import Asked, FakeApi, refusal
from fake_cluster import pool_body
from stator_operator.kubernetes.event_reasons import Announcement
from stator_operator.kubernetes.events import NOTE_CHARACTERS_MAX, EventPoster, event
from support import virtual_hosts

NOON = datetime(2026, 11, 20, 12, tzinfo=UTC)
TAKEN = Announcement("Warning", "NameTaken", "StatefulSet one-b belongs to somebody else", "")
READY = Announcement("Normal", "AllPodsServe", "", "earlier")


def test_what_is_said_twice_is_there_once() -> None:
    async def posted() -> None:
        async with FakeApi() as server:
            api = server.client()
            for identity in ("first", "second"):
                await EventPoster(api, identity, lambda: NOON).post(pool_body(), [TAKEN, READY])
            await api.close()

            said = [(each["type"], each["reason"], each["note"]) for each in server.of("Event")]
            assert said == [
                ("Warning", "NameTaken", TAKEN.message),
                ("Normal", "AllPodsServe", "AllPodsServe"),
            ]

    virtual_hosts.run(posted())


def test_a_functions_error_is_in_the_event_but_not_in_the_log(caplog) -> None:
    stalled = Announcement("Warning", "Stalled", "KeyError: a customer's name", "")

    async def posted() -> None:
        async with FakeApi() as server:
            api, trigger = server.client(), pool_body() | {"kind": "Trigger"}
            await EventPoster(api, "first", lambda: NOON).post(trigger, [stalled])
            await api.close()
            assert [each["note"] for each in server.of("Event")] == [stalled.message]

    virtual_hosts.run(posted())
    assert "Stalled" in caplog.text and "customer" not in caplog.text


def test_an_event_that_cannot_be_posted_stops_nothing() -> None:
    def answers(asked: Asked) -> web.Response | None:
        return refusal(403, "Forbidden") if asked.plural == "events" else None

    async def posted() -> None:
        async with FakeApi(answers) as server:
            api = server.client()
            await EventPoster(api, "first", lambda: NOON).post(pool_body(), [TAKEN])
            await api.close()
            assert server.of("Event") == []

    virtual_hosts.run(posted())


def test_an_event_is_about_this_very_object_and_fits() -> None:
    long = Announcement("Warning", "ObjectRefused", "x" * 5_000, "")
    made = event(pool_body(), long, "operator-1", NOON)

    assert len(made["note"]) == NOTE_CHARACTERS_MAX
    assert made["regarding"]["uid"] == "u-1"
    assert made["eventTime"] == "2026-11-20T12:00:00.000000Z"
    assert made["metadata"]["name"].startswith("default.")
    assert made["metadata"]["name"] != event(pool_body(), TAKEN, "o", NOON)["metadata"]["name"]
