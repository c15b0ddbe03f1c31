"""The pool's page: of one process, of a large pool, and while a storage process is killed."""

import asyncio
import re

import aiohttp
import pytest
from aiohttp import test_utils, web

from cluster.zones import Zones
from stator_node.engine.cluster_client.node_report import NodeReport, ReportedProblem
from stator_node.features.console.views import pool
from stator_node.features.console.web.console import Console
from support.console.closed_console import console_of
from support.console.console_visitor import Shown
from support.monitoring.surveyed_pool import SurveyedPool

WHOLE = "Every partition has a leader and three copies"


def test_one_process_says_so(closed):
    assert "This server is one process" in closed.administrator().get("/pool").text


def shown_of(answer, path="/pool", headers=None):
    """`answer` gives the response to a StatorDescribePool's members."""

    async def gateway(request):
        is_ours = "x-amz-target" in request.headers
        return await answer(await request.json()) if is_ours else web.json_response({})

    async def run():
        async with test_utils.RawTestServer(gateway) as server, aiohttp.ClientSession() as http:
            console = Console(http, f"http://127.0.0.1:{server.port}", "r", ())
            site = test_utils.TestServer(console.application(pool.routes))
            async with test_utils.TestClient(site) as client:
                response = await client.get(path, headers=headers)
                return Shown(response.status, response.headers, await response.text())

    return asyncio.run(run())


@pytest.mark.long
def test_a_large_pool_shows_the_worst_first_and_the_rest_in_pages():
    large = SurveyedPool(tables=60, partitions=3, pods=8)
    large.links.down.add("z2-7")

    async def answer(members):
        return web.Response(body=await large.answer(**members))

    first = shown_of(answer)
    second = shown_of(answer, first.link("Next").partition("#")[0])

    assert "1 pod is silent." in first.text
    assert "z2 pod-z2-7 silent" in first.text
    assert ("pod-z1-7" in first.text, "All 8 pods" in first.text) == (False, True)
    assert "51 to 60 of 60" in second.text
    assert shown_of(answer, second.link("table-59")).text.count("table-59 ") == 2 + 3


def test_a_problem_is_shown_with_its_part_and_the_pool_is_not_called_whole():
    hurt = SurveyedPool(tables=1, partitions=1)
    hurt.view.nodes["z2-0"].report = NodeReport(problems=(ReportedProblem("DiskFull", "<b>3 MB"),))

    async def answer(members):
        return web.Response(body=await hurt.answer(**members))

    shown = shown_of(answer)

    assert "1 problem needs attention." in shown.text and WHOLE not in shown.text
    assert "DiskFull at storage pod pod-z2-0 in z2: <b>3 MB" in shown.text
    assert "<b>3 MB" not in shown.html


def test_copies_that_are_being_made_show_their_bytes_rate_and_time_left():
    healing = SurveyedPool(tables=1, partitions=3)
    figures = {"bytes": 1 << 30, "expected_bytes": 3 << 30, "sender": "z1-0"}
    healing.fill("z3-0", 100, **figures, bytes_per_second=10 << 20)
    healing.fill("z3-0", 101, **figures, bytes_per_second=0)
    healing.fill("z3-0", 102)
    healing.supervisor.lacking_copies.seconds = 3_725.0

    async def answer(members):
        return web.Response(body=await healing.answer(**members))

    text = shown_of(answer).text

    assert "3 partitions lack a copy. Some data has lacked a copy for 1 h 2 min" in text
    assert "100 z1 z3 1.0 GB of 3.0 GB 10.0 MB/s 3 min 25 s" in text
    assert "101 z1 z3 1.0 GB of 3.0 GB 0 bytes/s \N{EN DASH}" in text
    assert text.count("z3 is being filled") >= 3 and "silent" not in text


def test_a_supervisor_that_is_away_is_asked_again():
    async def answer(_):
        return web.json_response({"__type": "ServiceUnavailable", "message": "Away."}, status=503)

    opened, refreshed = shown_of(answer), shown_of(answer, headers={"X-Console": "1"})

    assert ("Away." in opened.text, "data-refresh" in opened.html) == (True, True)
    assert (refreshed.status, refreshed.text) == (502, "ServiceUnavailable Away.")


@pytest.fixture
def zones(tmp_path):
    started = Zones(tmp_path, "--console-port=0")
    started.start()
    yield started
    started.end()


@pytest.mark.thorough
@pytest.mark.long
@pytest.mark.timeout(300)
def test_the_page_shows_a_killed_process_and_that_it_heals(zones, open_tab):
    zones.create_table("Music")
    tab = open_tab(console_of(zones))
    tab.page.goto("/pool")
    tab.shows(WHOLE)
    tab.page.get_by_role("link", name="Music").focus()

    with zones.held_down("zone-2"):
        tab.shows(re.compile(r"1 pod is silent\.\s+\d+ partitions lack a copy"))
        tab.shows("zone-2 is silent")
        tab.judge("pool-troubled")
        with zones.held_down("zone-3"):
            tab.shows("2 pods are silent")  # The control store is away too.

    tab.shows(WHOLE)
    tab.page.get_by_role("link", name="Music").last.focus()
    tab.page.wait_for_function("it => !it.isConnected", arg=tab.page.query_selector("#pool"))
    tab.page.keyboard.press("Enter")
    tab.shows("Partitions, by index and hash")
    tab.judge("pool-table")
