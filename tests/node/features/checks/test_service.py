"""When checks run, how they resume, and what they report."""

import asyncio

import pytest

from node.features.checks.checked import BODY, cluster, faults, one_process, song
from stator_core.errors import (
    ResourceInUseException,
    ResourceNotFoundException,
    SerializationException,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.model.tables.deleted import table_undeleted
from support.one_node import Node
from support.virtual_hosts import in_virtual_time

DAY = 86_400


async def fail(_):
    raise ServiceUnavailable("it is broken")


@in_virtual_time
async def test_a_table_is_checked_after_an_hour_and_then_daily_through_restarts():
    async with one_process() as it:
        await it.skip(3_000)
        assert "LastCheck" not in it.ask()
        await it.skip(700)
        first = it.ask()["LastCheck"]
        it.spoil("all", song(1), None)
        await it.start()
        await it.skip(DAY - 1_000)
        assert it.ask()["LastCheck"] == first

        await it.skip(9 * DAY)

        assert it.problems == []
        ends, results, repaired = (list(each.samples) for each in it.role.families())
        assert ends == [({"table": "Music"}, it.ask()["LastCheck"]["EndDateTime"])]
        assert results == [({"table": "Music", "result": "REPAIRED"}, 1)]
        assert ({"fault": "Missing"}, 1) in repaired


@in_virtual_time
async def test_a_long_check_ends_although_the_control_role_keeps_restarting():
    async with one_process(200) as it:
        whole, percents = (await it.check())["Compared"], []
        it.ask("StatorCheckTable")
        while (shown := it.ask())["State"] == "RUNNING" and len(percents) < 50:
            percents.append(shown["CurrentCheck"]["PercentProgress"])
            await it.start()
            it.before_calls(lambda _: asyncio.sleep(0.25))
            await asyncio.sleep(8)

        assert shown["State"] == "IDLE" and shown["LastCheck"]["Compared"] == whole
        assert len(percents) > 2 and percents == sorted(percents)


@in_virtual_time
async def test_a_request_survives_a_power_cut():
    async with one_process() as it:
        it.spoil("all", song(1), None)
        it.before_calls(fail)
        it.ask("StatorCheckTable")
        it.server = Node(await it.server.crash(), clock=it.server.clock)
        await it.start()

        assert faults((await it.until("IDLE"))["LastCheck"]) == {"all Missing": 1}


@in_virtual_time
async def test_a_successor_finishes_a_repair_and_counts_it_once():
    async with cluster(3) as it:
        it.spoil("all", None, song(99), 2**63)
        it.before_calls(lambda verb: asyncio.sleep(DAY * (verb == "rewrite")))
        it.ask("StatorCheckTable")
        await asyncio.sleep(1)
        await it.start()

        assert faults((await it.until("IDLE"))["LastCheck"]) == {"all Ghost": 1}
        await it.assert_right()


@in_virtual_time
async def test_a_person_joins_a_requested_check():
    async with one_process() as it:
        it.before_calls(lambda _: asyncio.sleep(1))
        began = it.ask("StatorCheckTable")["CurrentCheck"]["StartDateTime"]
        await asyncio.sleep(1)

        assert it.ask("StatorCheckTable")["CurrentCheck"]["StartDateTime"] == began


@in_virtual_time
async def test_undecided_and_overdue_are_problems_that_go_with_their_table():
    async with one_process() as it:
        it.before_calls(fail)
        it.ask("StatorCheckTable")
        await asyncio.sleep(20)
        assert it.problems == [] and it.ask()["Reason"] == "it is broken"
        await asyncio.sleep(50)
        assert it.problems == ["CheckUndecided"]
        await it.skip(DAY)
        assert it.problems == ["CheckUndecided", "CheckOverdue"]
        assert it.ask("StatorCheckTable")["Overdue"]

        await it.call("DeleteTable")
        await asyncio.sleep(10)

        assert it.problems == []
        assert it.server.store.cursor("meta", b"check/", b"check0").take(1) == []


@pytest.mark.parametrize("kept_for", [0, 20])
@in_virtual_time
async def test_a_check_goes_on_after_an_undeletion_under_another_name(kept_for):
    async def fail_until_deleted(verb):
        if "Music" in it.server.catalog.tables:
            await fail(verb)

    async with one_process() as it:
        it.spoil("all", song(1), None)
        it.before_calls(fail_until_deleted)
        it.ask("StatorCheckTable")
        it.server.life.kept_seconds = lambda _: DAY
        await it.call("DeleteTable")
        while not it.server.catalog.kept():  # noqa: ASYNC110  # Nothing announces it.
            await asyncio.sleep(0.1)
        await asyncio.sleep(kept_for)

        (kept,) = it.server.catalog.kept()
        back = table_undeleted(kept, "Back", "another id", it.role.clock.now())
        for hook in it.role.before_undeletion:
            hook(kept, back)
        it.server.life.save(back)
        await asyncio.sleep(20)

        assert it.role.last_check(back)[1] == "REPAIRED"


@pytest.mark.parametrize(
    "name, error",
    [
        (None, ValidationException),
        (5, SerializationException),
        ("Nothing", ResourceNotFoundException),
        ("Creating", ResourceInUseException),
    ],
)
@in_virtual_time
async def test_only_an_active_table_can_be_checked(name, error):
    async with one_process(0) as it:
        await it.execute("CreateTable", **BODY | {"TableName": "Creating"})
        with pytest.raises(error):
            it.role.operations["StatorCheckTable"]({"TableName": name}, None)
