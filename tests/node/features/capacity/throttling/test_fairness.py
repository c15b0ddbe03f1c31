"""Tables take turns at a gateway, and a flood of refusals is slowed."""

import asyncio

import pytest

from stator_core.errors import ThrottlingException, ValidationException
from stator_core.requests.transactions.actions import cancelled
from stator_node.features.capacity.throttling.fairness import (
    TURN_TABLES_MAX,
    FairExecutor,
    table_of,
)
from stator_node.features.capacity.throttling.window import UNDER_WAY
from stator_node.pending import Pending, as_pending
from support import virtual_time
from support.engine.scripted_links import LoopClock
from support.one_node import CALLER


class Work:
    """An executor whose requests keep the loop busy for as long as they say."""

    operations = frozenset({"GetItem"})

    def __init__(self):
        self.begun = []

    def execute(self, operation, body, caller):
        self.begun.append((body["TableName"], body["number"]))
        asyncio.get_running_loop().jumping.now += body.get("seconds", 0.000_1)
        if "error" in body:
            raise body["error"]
        return body.get("answer", b"{}")


def on_fair(test):
    async def run():
        work = Work()
        fair = FairExecutor(work, LoopClock())

        def send(table, number=0, **members):
            body = {"TableName": table, "number": number, **members}
            return as_pending(fair.execute("GetItem", body, CALLER))

        await test(send, work, fair)

    return lambda: virtual_time.run(run())


async def ends_of(answers):
    """When each has ended, from now on."""
    loop = asyncio.get_running_loop()
    began = loop.time()

    async def end(answer):
        await asyncio.gather((answer), return_exceptions=True)
        return loop.time() - began

    return await asyncio.gather(*map(end, answers))


@on_fair
async def test_a_neighbour_passes_a_flood_which_keeps_its_order_and_loses_no_time(send, work, fair):
    await send("Quiet")
    flood = [send("Flood", number) for number in range(100)]
    await asyncio.sleep(0)

    assert send("Quiet", 1).done
    assert work.begun.index(("Quiet", 1)) <= 7
    assert max(await ends_of(flood)) <= 100 * 0.000_1
    assert [number for table, number in work.begun if table == "Flood"] == list(range(100))


@on_fair
async def test_a_table_without_neighbours_waits_for_no_turn(send, work, fair):
    await send("Flood")
    await asyncio.sleep(2)

    assert all(send("Flood", number).done for number in range(100))
    assert not fair.is_shared()
    send("Quiet")
    assert fair.is_shared()


@on_fair
async def test_light_requests_wait_for_no_turn_and_seldom_schedule_one(send, work, fair):
    ready, scheduled = asyncio.get_running_loop()._ready, 0
    for number in range(70):
        assert send(f"Table{number % 2}", seconds=0.000_03).done
        scheduled += len(ready)
        await asyncio.sleep(0.001)

    assert scheduled == 5


@on_fair
async def test_a_turn_remembers_few_tables(send, work, fair):
    for number in range(TURN_TABLES_MAX + 1):
        send(f"Table{number}", seconds=0)
        await asyncio.sleep(0)

    assert len(fair._used) < TURN_TABLES_MAX


@on_fair
async def test_beside_a_neighbour_a_flood_waits_at_its_window(send, work, fair):
    send("Quiet")
    for number in range(100):
        send("Flood", number, seconds=0, answer=Pending())

    assert send("Quiet", 1, answer=b"{}").done
    assert fair.waiting == 100 - UNDER_WAY


@on_fair
async def test_what_would_only_time_out_is_refused_and_not_begun(send, work, fair):
    send("Flood")
    await asyncio.sleep(2)
    flood = [send("Flood", number, seconds=0.3) for number in range(100)]

    assert max(await ends_of(flood)) < 3

    shed = [each for each in flood if isinstance(each.error, ThrottlingException)]
    assert (len(work.begun), len(shed)) == (1 + 8, 92)
    assert (fair.waiting, fair.shed) == (0, 92)


@on_fair
async def test_few_refusals_come_at_once_and_many_are_spread(send, work, fair):
    errors = ThrottlingException(), cancelled([None, {"Code": "ThrottlingError"}])
    flood = [send("Flood", error=errors[number % 2], seconds=0) for number in range(300)]
    others = [send("Other", error=errors[0]), send("Flood", error=ValidationException())]

    assert all(each.done for each in (*flood[:49], *others))
    ends = await ends_of(flood)
    assert [ends[99], ends[149], ends[299]] == pytest.approx([0.5, 1, 1], abs=0.01)
    assert all(each.error in errors for each in flood)


@pytest.mark.parametrize(
    "body,table",
    [
        ({"RequestItems": {"A": [], "B": []}}, "A"),
        ({"TransactItems": [{"Put": {"TableName": "A"}}]}, "A"),
        ({"TableName": [], "RequestItems": {}}, ""),
        ({"TransactItems": [{"Put": 1}]}, ""),
        ({"TransactItems": [None]}, ""),
    ],
)
def test_any_body_has_a_turn(body, table) -> None:
    assert table_of(body) == table
