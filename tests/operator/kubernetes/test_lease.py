"""Who may work: a Lease is taken when it is free or silent, by one alone and by its own clock."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from typing import Any

import pytest

from fake_api import Asked, FakeApi, refusal
from model.objects import rewind, snapshot
from stator_core.format_level import NEWEST, OLDEST
from stator_operator.kubernetes.lease import (
    LEASE_SECONDS,
    RENEW_SECONDS_MAX,
    ROUND_SECONDS,
    VACANCY,
    LeaseHolder,
    LeaseLost,
    Seen,
    awaited_holder,
    level_of,
    reserved,
    seen_now,
    taken,
)
from support import virtual_hosts

NOW = "2026-11-20T12:00:00.000000Z"


def a_lease(holder: str, version: str = "7", **spec: Any) -> dict[str, Any]:
    return {
        "metadata": {"name": "stator-operator", "namespace": "ours", "resourceVersion": version},
        "spec": {"holderIdentity": holder, "leaseDurationSeconds": LEASE_SECONDS, **spec},
    }


def test_a_holder_ends_before_another_may_begin() -> None:
    """Renewing is given up, with a round to spare, before anybody takes a silent Lease."""
    assert RENEW_SECONDS_MAX + 2 * ROUND_SECONDS <= LEASE_SECONDS


def test_a_free_lease_is_taken() -> None:
    assert awaited_holder(None, "a", None, 0) == ""
    assert awaited_holder(a_lease(""), "a", None, 0) == ""


def test_ones_own_lease_is_taken_again_at_once() -> None:
    """A container that is started again has the name of the one before, which is gone."""
    assert awaited_holder(a_lease("a"), "a", None, 0) == ""


def test_a_lease_of_another_is_waited_for_until_it_has_been_silent_long_enough() -> None:
    found = a_lease("b")
    seen = seen_now(found, None, 100.0)

    assert awaited_holder(found, "a", seen, 100.0) == "b"
    assert awaited_holder(found, "a", seen, 100.0 + LEASE_SECONDS - 0.1) == "b"
    assert awaited_holder(found, "a", seen, 100.0 + LEASE_SECONDS) == ""


def test_what_its_holder_asked_for_counts() -> None:
    found = a_lease("b", leaseDurationSeconds=60)

    assert awaited_holder(found, "a", Seen("7", 100.0), 159.0) == "b"
    assert awaited_holder(found, "a", Seen("7", 100.0), 160.0) == ""


def test_a_lease_that_changes_is_not_silent() -> None:
    seen = seen_now(a_lease("b", "7"), None, 100.0)
    later = a_lease("b", "8")
    seen = seen_now(later, seen, 114.0)

    assert seen == Seen("8", 114.0)
    assert awaited_holder(later, "a", seen, 120.0) == "b"
    assert seen_now(later, seen, 120.0) == Seen("8", 114.0)


def test_a_taken_lease_says_who_and_since_when_and_keeps_its_version() -> None:
    before = a_lease("b", leaseTransitions=3, acquireTime="long ago")
    after = taken(before, "ours", "stator-operator", "a", NOW)

    assert after["spec"] == {
        "holderIdentity": "a",
        "leaseDurationSeconds": LEASE_SECONDS,
        "acquireTime": NOW,
        "renewTime": NOW,
        "leaseTransitions": 4,
    }
    assert after["metadata"]["resourceVersion"] == "7"
    assert before["spec"]["holderIdentity"] == "b"


def test_renewing_changes_the_time_alone() -> None:
    held = taken(None, "ours", "stator-operator", "a", NOW)
    renewed = taken(held, "ours", "stator-operator", "a", "later")

    assert held["spec"]["leaseTransitions"] == 0
    assert renewed["spec"] == held["spec"] | {"renewTime": "later"}


def holder(server: FakeApi, identity: str, clock: Callable[[], float]) -> LeaseHolder:
    noon = datetime(2026, 11, 20, 12, tzinfo=UTC)
    return LeaseHolder(server.client(), "ours", "stator-operator", identity, lambda: noon, clock)


Scene = Callable[[FakeApi, LeaseHolder, LeaseHolder], Awaitable[None]]


def play(scene: Scene) -> None:
    """Two operators at one Lease."""

    async def played() -> None:
        server, clock = FakeApi(), asyncio.get_running_loop().time
        await scene(server, holder(server, "first", clock), holder(server, "second", clock))

    virtual_hosts.run(played())


def held_by(server: FakeApi) -> str:
    (found,) = server.of("Lease")
    name: str = found["spec"]["holderIdentity"]
    return name


def test_of_two_that_come_at_one_time_one_holds_it() -> None:
    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        both = [asyncio.ensure_future(each.acquire()) for each in (first, second)]
        done, waiting = await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
        assert len(done) == 1
        assert held_by(server) == ("first" if first.is_held else "second")
        assert first.is_held != second.is_held
        for task in waiting:
            task.cancel()

    play(scene)


def test_a_lease_that_is_given_up_is_taken_at_once() -> None:
    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        await first.acquire()
        waiting = asyncio.ensure_future(second.acquire())
        server.put(*server.of("Lease"))  # A renewal whose answer was not waited for.
        await first.release()
        assert held_by(server) != "first"
        await waiting
        assert held_by(server) == "second"

    play(scene)


def test_a_lease_is_reserved_for_a_level_that_never_falls() -> None:
    assert reserved(a_lease(""), OLDEST - 1) == a_lease("")
    assert level_of(reserved(reserved(a_lease("a"), NEWEST + 1), NEWEST)) == NEWEST + 1


@pytest.mark.parametrize("held", ["", "a", "b"])
def test_an_operator_that_lacks_the_level_never_takes_the_lease(held: str) -> None:
    found = reserved(a_lease(held), NEWEST + 1)

    assert awaited_holder(found, "a", Seen("7", 0.0), 1e12) == VACANCY


@pytest.mark.parametrize("is_killed", [False, True])
def test_a_reserved_lease_is_handed_over_as_fast_and_stays_reserved(is_killed: bool) -> None:
    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        first.reserve_for(NEWEST)
        await first.acquire()
        if not is_killed:
            await first.release()
        await asyncio.wait_for(second.acquire(), LEASE_SECONDS * is_killed + ROUND_SECONDS)
        await second.release()
        assert (held_by(server), level_of(*server.of("Lease"))) == (VACANCY, NEWEST)

    play(scene)


def test_who_finds_another_in_it_has_lost_it() -> None:
    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        await first.acquire()
        (found,) = server.of("Lease")
        server.put({**found, "spec": {**found["spec"], "holderIdentity": "second"}})
        with pytest.raises(LeaseLost, match="held by second"):
            await first.keep()
        assert not first.is_held
        await first.release()
        assert held_by(server) == "second"

    play(scene)


def test_who_cannot_renew_it_has_lost_it() -> None:
    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        await first.acquire()
        server.answers = lambda _: refusal(503, "ServiceUnavailable")
        with pytest.raises(LeaseLost, match="could not be renewed"):
            await first.keep()

    play(scene)


def test_who_has_not_renewed_it_for_long_may_not_work() -> None:
    """As one that was frozen finds it when it wakes, before anything has told it so."""

    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        assert not first.may_work()
        await first.acquire()
        assert first.may_work()
        await asyncio.sleep(RENEW_SECONDS_MAX)
        assert first.is_held
        assert not first.may_work()

    play(scene)


def test_a_renewal_whose_answer_is_lost_loses_nothing() -> None:
    """The write was carried out, so the version has moved on: its holder is oneself still."""

    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        await first.acquire()
        (found,) = server.of("Lease")
        server.put(found)  # as a renewal whose answer did not come
        keeping = asyncio.ensure_future(first.keep())
        renewed = asyncio.Event()

        def happens(asked: Asked) -> None:
            if asked.method == "PUT":
                renewed.set()

        server.happens = happens
        await renewed.wait()
        await renewed.wait()
        assert not keeping.done()
        keeping.cancel()

    play(scene)


def test_bad_days_are_waited_for() -> None:
    async def scene(server: FakeApi, first: LeaseHolder, second: LeaseHolder) -> None:
        bad = iter([refusal(403, "Forbidden"), refusal(409, "Conflict"), refusal(500, "Internal")])
        server.answers = lambda _: next(bad, None)
        await first.acquire()
        assert held_by(server) == "first"

    play(scene)


def test_the_time_that_its_machine_slept_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    """The loop's clock stands still meanwhile. The holder is made as the process makes it."""
    counts_sleep = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
    clocks = {time.CLOCK_MONOTONIC: 5.0} | {counts_sleep: 5.0}
    monkeypatch.setattr(time, "clock_gettime", clocks.get)

    async def scene() -> None:
        made = LeaseHolder(FakeApi().client(), "ours", "one", "first", datetime.now)
        await made.acquire()
        assert made.may_work()
        clocks[counts_sleep] += LEASE_SECONDS
        assert not made.may_work()
        with pytest.raises(LeaseLost):
            await made.keep()

    virtual_hosts.run(scene())


def test_a_holder_ends_when_etcd_is_restored_under_it():
    async def scene():
        server, times = FakeApi(), (datetime.fromtimestamp(each, UTC) for each in range(99))
        holder = LeaseHolder(server.client(), "ours", "one", "first", lambda: next(times))
        await holder.acquire()
        asyncio.get_running_loop().call_later(3.5, rewind, server, snapshot(server))
        with pytest.raises(LeaseLost, match="restore of etcd"):
            await asyncio.wait_for(holder.keep(), 5)
        assert not holder.may_work()

    virtual_hosts.run(scene())
