"""A page of metrics holds up neither the loop nor the start."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from stator_core.exposition import Family, one
from stator_node.telemetry.metrics import Metrics
from support.monitoring.metrics_page import MetricsPage


def test_the_loop_turns_while_a_page_is_made_and_scrapes_share_it():
    steps = [0]  # in each iteration of the loop

    class Counted(float):
        def __float__(self):
            steps[-1] += 1
            return 1.0

    def samples():
        for number in range(2_000):
            steps[-1] += 1
            yield {"table": str(number)}, Counted()

    async def run():
        metrics = Metrics()
        metrics.tell(lambda: [Family("many", "gauge", "tables", samples())])
        pages = asyncio.gather(metrics.page(), metrics.page())
        while not pages.done():
            steps.append(0)
            await asyncio.sleep(0)
        return await pages

    assert [page.count("many{") for page in asyncio.run(run())] == [2_000, 2_000]
    assert sum(steps) == 4_000
    assert max(steps) < 250


@pytest.mark.long
def test_no_server_loads_the_sdk_to_start():
    commands = ("local", "local_zones", "storage", "gateway", "supervisor")
    program = (
        "import sys, stator_operator.metrics\n"
        f"from stator_node.processes import {', '.join(commands)}\n"
        "print([name for name in sys.modules if name.startswith(('opentel', 'prometheus'))])"
    )

    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "[]\n"


def test_a_page_is_written_while_all_shared_threads_wait_for_a_disk_or_a_store():
    async def run():
        loop, metrics, answers = asyncio.get_running_loop(), Metrics(), threading.Event()
        loop.set_default_executor(ThreadPoolExecutor(1))
        loop.run_in_executor(None, answers.wait)
        metrics.tell(lambda: [Family("hangs", "gauge", "whether", one(1))])
        try:
            return await asyncio.wait_for(metrics.page(), 20)
        finally:
            answers.set()

    assert MetricsPage(asyncio.run(run())).of("hangs") == 1
