"""The control role, with every feature, starts and stops again and again in one process."""

import asyncio
import random
import socket

import orjson
import pytest

from stator_core.engine.placement.types import Configuration
from stator_core.services import ServiceError
from stator_node.cli.commands import parse
from stator_node.clock import SystemClock
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.lifecycle import OPERATIONS
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.interfaces import Caller
from stator_node.memory import MemoryItemStore
from stator_node.pending import as_pending
from stator_node.processes.control import cluster_control
from stator_node.processes.features import Features
from stator_node.processes.local import local_control
from support.blackbox import free_port
from support.cache.dax_clusters import NEW
from support.table_bodies import create_body

CALLER = Caller("key", "111122223333", "eu-west-1")
ROUNDS = 3


async def call(role, operation, **body):
    return orjson.loads(await as_pending(role.operations[operation](body, CALLER)))


async def add_a_user(role, number):
    """Returns how many there are."""
    await call(role, "iam:CreateUser", UserName=f"user-{number}")
    return len((await call(role, "iam:ListUsers"))["Users"])


async def assert_nothing_runs(but):
    await asyncio.sleep(0.01)
    assert [task.get_coro() for task in asyncio.all_tasks() - but] == []


def test_over_local_items(tmp_path):
    regions = f"--regions=eu-west-1=127.0.0.1:{free_port()},us-east-1=127.0.0.1:{free_port()}"
    settings = parse(["local", f"--folder={tmp_path}", "--region=eu-west-1", regions])

    async def story():
        features, store = Features(settings), MemoryItemStore()
        for number in range(1, ROUNDS + 1):
            role, data = local_control(settings, features, store)
            await role.start()
            await call(role, "CreateTable", **create_body(TableName=f"table-{number}"))
            await call(role, "CreateBackup", TableName=f"table-{number}", BackupName="one")

            assert await add_a_user(role, number) == number
            assert len((await call(role, "ListTables"))["TableNames"]) == number
            assert len((await call(role, "ListBackups"))["BackupSummaries"]) == number
            assert len(features.access.directory.account().users) == number
            assert role.operations.keys() == {*OPERATIONS, *features.names()}

            await role.stop()
            await data.commit.drain()
            data.commit.close()
            await assert_nothing_runs(but={asyncio.current_task()})

    asyncio.run(story())


def test_as_a_supervisor_with_its_ports(tmp_path):
    port, operator_port = free_port(), free_port()
    settings = parse(
        [
            *("supervisor", f"--folder={tmp_path}", "--cluster-id=c", "--seeds=127.0.0.1:1"),
            *("--own-region=eu-west-1", "--tables-by-operator", f"--operator-port={operator_port}"),
        ]
    )

    async def story():
        features, store, clock = Features(settings), MemoryItemStore(), SystemClock()
        links = Links(Hello("c", "supervisor", "gateway", ""), clock, random.random)
        view, of_the_process = ClusterView(links, clock, ""), asyncio.all_tasks()
        for number in range(1, ROUNDS + 1):
            control = cluster_control(
                settings, features, Leadership(store), view, Configuration(), clock
            )
            await control.server.start("127.0.0.1", port)
            await control.role.start()

            assert await add_a_user(control.role, number) == number
            socket.create_connection(("127.0.0.1", operator_port)).close()

            await control.role.stop()
            await assert_nothing_runs(but=of_the_process)
            for each in (port, operator_port):
                with pytest.raises(ConnectionRefusedError):
                    socket.create_connection(("127.0.0.1", each))

    asyncio.run(story())


@pytest.mark.parametrize(
    "words, said",
    [
        ("local --zones=3", "start Stator with --dax-port"),
        ("supervisor --cluster-id=c --seeds=127.0.0.1:1", "This pool has no operator"),
    ],
)
def test_each_command_says_how_it_gets_a_cache(words, said, tmp_path):
    settings, clock = parse([*words.split(), f"--folder={tmp_path}"]), SystemClock()

    async def story():
        links = Links(Hello("c", "supervisor", "gateway", ""), clock, random.random)
        parts = Leadership(MemoryItemStore()), ClusterView(links, clock, ""), Configuration()
        role = cluster_control(settings, Features(settings), *parts, clock).role

        with pytest.raises(ServiceError, match=said):
            await call(role, "dax:CreateCluster", **NEW)

    asyncio.run(story())
