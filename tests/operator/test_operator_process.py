"""`stator-operator` as a process against a fake API: it begins, works, and ends."""

from __future__ import annotations

import asyncio
import signal
import subprocess
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from aiohttp import web

from fake_api import Asked, FakeApi, refusal
from fake_cluster import pool_body, settle
from running_operator import address, process
from stator_operator import operator_process

pytestmark = pytest.mark.long


def test_a_watch_that_cannot_be_closed_logs_no_warning(caplog: pytest.LogCaptureFixture) -> None:
    """At the end of a process, asyncio closes the generators that were left in a step."""

    generators: list[AsyncIterator[int]] = []  # Held, or else Python closes it before asyncio does.

    class Stubborn(Exception):
        pass

    async def left_open() -> AsyncIterator[int]:
        try:
            yield 1
        finally:
            raise Stubborn

    async def main() -> None:
        asyncio.get_running_loop().set_exception_handler(operator_process._complain)
        generators.append(left_open())
        await anext(generators[0])
        task = asyncio.ensure_future(asyncio.sleep(0))
        asyncio.get_running_loop().call_exception_handler({"message": "told", "task": task})
        await task

    asyncio.run(main())
    assert [record.message.split("\n")[0] for record in caplog.records] == ["told"]


def test_it_makes_a_pool_and_ends_when_it_is_told_to(tmp_path: Path) -> None:
    ready = asyncio.Event()

    def happens(asked: Asked) -> None:
        if asked.part == "status" and asked.plural == "storagepools":
            ready.set()

    async def scene() -> None:
        async with FakeApi(happens=happens) as server:
            server.put(pool_body())
            async with process(tmp_path, address(server)) as running:
                await running.until_it_says("holds the Lease ours/stator-operator as one")
                await ready.wait()
                settle(server)
                assert len(server.of("StatefulSet")) == 3

                running.child.send_signal(signal.SIGTERM)
                assert await running.ended() == 0, running.said
                (lease,) = server.of("Lease")
                assert lease["spec"]["holderIdentity"] == ""
                assert "Traceback" not in running.said

    asyncio.run(scene())


@pytest.mark.long
def test_it_ends_at_once_when_another_has_its_lease(tmp_path: Path) -> None:
    async def scene() -> None:
        async with FakeApi() as server, process(tmp_path, address(server)) as running:
            await running.until_it_says("holds the Lease")
            (lease,) = server.of("Lease")
            server.put({**lease, "spec": {**lease["spec"], "holderIdentity": "two"}})

            assert await running.ended() == 3
            assert "the Lease is lost: held by two" in running.said

    asyncio.run(scene())


def test_it_waits_for_the_definitions_and_ends_in_the_middle_of_it(tmp_path: Path) -> None:
    def answers(asked: Asked) -> web.Response | None:
        raise AssertionError(f"nothing is asked of objects yet: {asked}")

    async def scene() -> None:
        async with (
            FakeApi(answers, known=("Pod", "Lease")) as server,
            process(tmp_path, address(server)) as running,
        ):
            await running.until_it_says("no CRD of")
            assert "StoragePool" in running.said and "AccessKey" in running.said
            assert "is installed (crds/): waiting" in running.said
            running.child.send_signal(signal.SIGTERM)
            assert await running.ended() == 0

    asyncio.run(scene())


@pytest.mark.long
def test_it_ends_and_says_so_when_the_definitions_go(tmp_path: Path) -> None:
    async def scene() -> None:
        async with FakeApi() as server:
            server.put(pool_body())
            async with process(tmp_path, address(server)) as running:
                await running.until_it_says("StoragePool music/default")
                gone = ("storagepools", "tables")
                server.answers = lambda asked: (
                    refusal(404, "NotFound") if asked.plural in gone else None
                )
                server.cut_watches()
                assert await running.ended() == 1
                assert "the CRD of StoragePool is gone" in running.said
                assert "install the CRDs again (crds/)" in running.said
                (lease,) = server.of("Lease")
                assert lease["spec"]["holderIdentity"] == ""

    asyncio.run(scene())


def test_what_it_may_not_do_it_says(tmp_path: Path) -> None:
    def answers(asked: Asked) -> web.Response | None:
        if asked.plural == "leases":
            return refusal(403, "Forbidden", "cannot get resource leases")
        return None

    async def scene() -> None:
        async with (
            FakeApi(answers) as server,
            process(tmp_path, address(server)) as running,
        ):
            await running.until_it_says("cannot be taken: 403 Forbidden: cannot get resource")

    asyncio.run(scene())


def test_a_role_that_lacks_a_rule_is_said(tmp_path: Path) -> None:
    """A half-applied chart: what may not be watched is named, with who may not."""

    def answers(asked: Asked) -> web.Response | None:
        if asked.plural == "pods":
            return refusal(403, "Forbidden", "pods is forbidden: operator cannot list pods")
        return None

    async def scene() -> None:
        async with (
            FakeApi(answers) as server,
            process(tmp_path, address(server)) as running,
        ):
            await running.until_it_says("pods is forbidden: operator cannot list pods")

    asyncio.run(scene())


def test_without_a_cluster_it_ends_and_says_what_it_looked_for(tmp_path: Path) -> None:
    async def scene() -> None:
        async with process(tmp_path, None) as running:
            assert await running.ended() == 1
            assert "no ServiceAccount is mounted, and KUBECONFIG names no file" in running.said

    asyncio.run(scene())


def test_a_port_that_is_taken_is_said(tmp_path: Path) -> None:
    async def scene() -> None:
        async with FakeApi() as server:
            port = f"--port={server.port}"
            async with process(tmp_path, address(server), port) as running:
                assert await running.ended() == 1
                assert f"port {server.port} cannot be had (--port names another)" in running.said

    asyncio.run(scene())


def test_without_its_extra_it_says_what_to_install() -> None:
    folder = Path(operator_process.__file__).parents[1]
    command = [sys.executable, "-E", "-S", "-m", "stator_operator"]  # -S: no site-packages

    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)

    (line,) = done.stderr.splitlines()
    assert done.returncode == 1
    assert "kopf, kubernetes" in line
    assert "pip install '.[operator]'" in line
