"""A role starts and stops as a whole."""

import asyncio

import pytest

from stator_node.roles.role import CannotStart, Role
from support import virtual_time


def test_what_was_opened_before_the_start_is_closed_after_the_work_has_ended():
    happened, role = [], Role()

    async def work():
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(1)
            happened.append("work")

    async def story():
        role.at_stop(lambda: happened.append("store"))
        role.run(work)
        await role.start()
        role.at_stop(lambda: happened.append("server"))
        await asyncio.sleep(1)
        await role.stop()

    virtual_time.run(story())

    assert happened == ["server", "work", "store"]


def test_a_start_that_fails_begins_no_work_and_closes_what_is_open():
    happened, role = [], Role()

    async def refuse():
        raise CannotStart("the port is taken")

    async def story():
        role.at_stop(lambda: happened.append("closed"))
        role.run(lambda: happened.append("worked"))
        role.at_start(refuse)
        with pytest.raises(CannotStart):
            await role.start()
        await role.stop()

    virtual_time.run(story())

    assert happened == ["closed"]
