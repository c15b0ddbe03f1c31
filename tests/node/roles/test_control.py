"""When the control role lets work on tables, and work that needs CloudWatch's minutes, run."""

import asyncio

from stator_node.cli.commands import parse
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.roles.control import ControlRole, NoStorageNodes
from support.one_node import DELAY_SECONDS, Node, table_body
from support.virtual_time import run


def role_of(node):
    parts = node.store, node.catalog, node.life, node.clock
    return ControlRole(parse(["local"]), *parts, NoStorageNodes(), Leadership(node.store))


def test_a_role_that_has_stopped_changes_no_table_and_the_next_takes_the_work_up():
    async def story():
        node = Node()
        await (first := role_of(node)).start()
        await node.call("CreateTable", **table_body())
        await asyncio.sleep(DELAY_SECONDS / 2)
        await first.stop()
        await asyncio.sleep(2 * DELAY_SECONDS)
        assert node.catalog.tables["Music"].status == "CREATING"

        await role_of(node).start()
        await asyncio.sleep(2 * DELAY_SECONDS)
        assert node.catalog.tables["Music"].status == "ACTIVE"

    run(story())


def test_work_waits_for_the_minutes_but_the_start_does_not():
    times = []

    async def note_time():
        times.append(asyncio.get_running_loop().time())

    async def story():
        role = role_of(Node())
        role.leadership.minutes_loaded = lambda: asyncio.sleep(3)
        role.run_with_minutes(note_time)
        await role.start()
        await note_time()
        await asyncio.sleep(4)

    run(story())
    assert times == [0, 3]
