"""The control role of one process stops when it is told to, and not before."""

import asyncio

from stator_node.engine.system_partition.leadership import Leadership, Unconfirmed
from stator_node.memory import MemoryItemStore
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_background_work_runs_until_the_stop():
    leadership = Leadership(MemoryItemStore())
    leadership.run(asyncio.sleep(60))
    await asyncio.sleep(1)
    (work,) = asyncio.all_tasks() - {asyncio.current_task()}
    await leadership.stop()
    await asyncio.sleep(1)
    assert work.done()


def test_in_one_process_no_answer_waits_for_the_store():
    leadership = Leadership(MemoryItemStore())

    assert leadership.is_committed() and leadership.why_away() is None
    assert leadership.confirmed(print) is print
    assert (leadership.epoch, leadership.gateway_requests) == (0, 0)


def test_clients_get_an_unconfirmed_write_as_an_error_that_they_know():
    assert Unconfirmed.name() == "InternalServerError"
