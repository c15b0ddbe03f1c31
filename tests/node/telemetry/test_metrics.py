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


def test_the_loop_turns_while_a_page_is_written_and_scrapes_share_it():
    writing, turned, asked = threading.Event(), threading.Event(), []

    class Slow(float):
        def __float__(self):
            writing.set()
            return float(turned.wait(10))

    def figures():
        asked.append(threading.current_thread())
        return [Family("turned", "gauge", "whether", one(Slow()))]

    async def run():
        metrics = Metrics()
        metrics.tell(figures)
        pages = asyncio.gather(metrics.page(), metrics.page())
        await asyncio.to_thread(writing.wait)
        turned.set()
        return await pages

    assert [MetricsPage(page).of("turned") for page in asyncio.run(run())] == [1, 1]
    assert asked == [threading.main_thread()]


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
