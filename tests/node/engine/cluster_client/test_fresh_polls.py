"""Polls on demand are shared and paced, begin after the call, and wait for no silent pod."""

import asyncio

from stator_node.engine.cluster_client.fresh_polls import REPORTS_PER_SECOND_MAX, FreshPolls
from stator_node.pending import Pending
from support.engine.scripted_links import (
    NODES,
    music,
    partition,
    polled_view,
    replica,
    reports,
    result,
)
from support.virtual_hosts import in_virtual_time

HELD = [replica(music(), partition(music()))]


@in_virtual_time
async def test_a_thousand_requests_a_second_cost_a_bounded_number_of_reports():
    view = await polled_view()
    polls, waiting = FreshPolls(view), []
    for _ in range(1000):
        waiting.append(polls.next())
        await asyncio.sleep(0.001)
    await waiting[-1]

    assert all(each.done for each in waiting)
    seconds = asyncio.get_running_loop().time()
    assert len(view.links.asked) <= REPORTS_PER_SECOND_MAX * seconds + len(NODES)


@in_virtual_time
async def test_a_poll_that_has_begun_is_not_shared():
    view = await polled_view()
    polls, view.links.answer = FreshPolls(view), lambda _: None
    polls.next()
    await asyncio.sleep(0.1)
    view.links.answer = reports(dict.fromkeys(NODES, HELD))

    await polls.next()

    assert "Music" in view.tables


@in_virtual_time
async def test_a_pod_that_is_known_to_be_silent_delays_nobody():
    view = await polled_view()
    view.links.answer = lambda it: None if it.node_id == "n1" else result({"partitions": HELD})
    polls = FreshPolls(view)
    await polls.next()

    async with asyncio.timeout(0.1):
        await polls.next()

    assert "Music" in view.tables


@in_virtual_time
async def test_an_answer_that_an_older_report_has_overtaken_is_asked_for_again():
    view, late = await polled_view(), Pending()
    request, view.links.request = view.links.request, lambda *_: late
    polled = FreshPolls(view).next()
    await asyncio.sleep(0.01)
    view.links.request = request
    view.links.answer = lambda _: result({"partitions": [], "book": ["b", 1]})
    await view.poll()

    view.links.answer = lambda _: result({"partitions": HELD, "book": ["b", 2]})
    late.resolve(view.links.answer(None))
    await polled

    assert "Music" in view.tables
