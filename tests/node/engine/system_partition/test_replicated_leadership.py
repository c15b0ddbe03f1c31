"""No client hears an answer before what it reveals is committed by the leading supervisor."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.errors import InternalServerError, ResourceInUseException
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.folder_copy import FolderCopy
from stator_node.engine.system_partition.leadership import Unconfirmed
from stator_node.engine.system_partition.replicated_leadership import (
    LONE_RENEW_SECONDS,
    ReplicatedLeadership,
)
from stator_node.engine.system_partition.replicated_store import RENEW_SECONDS
from stator_node.memory import MemoryItemStore
from stator_node.pending import Pending
from support.engine.scripted_system import ScriptedSystem
from support.virtual_hosts import in_virtual_time


async def leading(*, has_rivals=True):
    system = ScriptedSystem()
    copy = FolderCopy(MemoryItemStore(), system, system.head, PoolKey())
    leadership = ReplicatedLeadership(system.store(), copy, system, has_rivals=has_rivals)
    leadership.start()
    await asyncio.sleep(0.1)
    return system, leadership


def asked(leadership, *, writes=False, error=None):
    def operation(_body, _caller):
        if writes:
            leadership.store.write([("meta", b"job/1", b"value")], sync=True)
        if error is not None:
            raise error
        return b"done"

    return leadership.confirmed(operation)({}, None)


@pytest.mark.parametrize("has_rivals", [True, False])
@in_virtual_time
async def test_a_write_and_a_refusal_that_reveals_it_are_answered_after_its_commit(has_rivals):
    system, leadership = await leading(has_rivals=has_rivals)

    written = asked(leadership, writes=True)
    assert not leadership.is_committed()
    with pytest.raises(ResourceInUseException):
        await asked(leadership, error=ResourceInUseException("it exists"))

    assert leadership.store.is_committed and system.records == {b"job/1": b"value"}
    assert await written == b"done"


@in_virtual_time
async def test_only_an_operation_that_has_written_has_an_unknown_outcome():
    system, leadership = await leading()
    await asked(leadership, writes=True)
    system.let_another_claim()

    read, write = asked(leadership), asked(leadership, writes=True)
    await asyncio.sleep(0.1)

    assert (type(read.error), type(write.error)) == (StoreAway, Unconfirmed)


@in_virtual_time
async def test_without_rivals_a_confirmation_needs_no_answer_of_the_nodes():
    system, leadership = await leading(has_rivals=False)
    system.is_away = True

    await leadership.confirm()


@pytest.mark.parametrize(
    "has_rivals, seconds", [(True, RENEW_SECONDS), (False, LONE_RENEW_SECONDS)]
)
@in_virtual_time
async def test_the_lease_is_renewed_often_only_if_a_rival_waits_for_it(has_rivals, seconds):
    system, _ = await leading(has_rivals=has_rivals)

    await asyncio.sleep(4 * seconds)

    assert system.asked.count("lease") == 4


@in_virtual_time
async def test_it_ends_for_a_later_epoch_and_not_for_its_own():
    system, leadership = await leading()
    await asyncio.sleep(1)
    assert not leadership.ended.is_set()

    system.view.epoch += 1
    await asyncio.sleep(0.3)

    assert leadership.ended.is_set()


@in_virtual_time
async def test_a_stop_commits_the_last_writes_and_then_releases_the_lease():
    system, leadership = await leading()
    leadership.store.write([("meta", b"job/1", b"value")], sync=False)

    await leadership.stop()

    assert system.asked[-2:] == ["write", "release"]
    with pytest.raises(StoreAway):
        leadership.store.sync()


@in_virtual_time
async def test_a_stop_without_an_answer_refuses_writes_at_once():
    system, leadership = await leading()
    system.is_away = True

    await leadership.stop()

    assert leadership.why_away() == "another supervisor leads"


@pytest.mark.parametrize("error, count, logged", [(ValueError, 2, 2), (StoreAway, 12, 0)])
@in_virtual_time
async def test_minutes_that_cannot_be_read_are_tried_again_after_a_pause(
    error, count, logged, caplog
):
    system, tries = ScriptedSystem(), []

    async def load_minutes():
        tries.append(await asyncio.sleep(0.01))
        raise error("not read")

    copy = SimpleNamespace(load_minutes=load_minutes)
    ReplicatedLeadership(system.store(), copy, system, has_rivals=True).start()
    await asyncio.sleep(3)

    assert (len(tries), caplog.text.count("minutes are not loaded yet")) == (count, logged)


@in_virtual_time
async def test_whoever_needs_the_minutes_waits_until_they_are_loaded():
    system, copy = ScriptedSystem(), SimpleNamespace(load_minutes=lambda: asyncio.sleep(1))
    leadership = ReplicatedLeadership(system.store(), copy, system, has_rivals=True)
    leadership.start()

    waiting = asyncio.create_task(leadership.minutes_loaded())
    await asyncio.sleep(0.9)
    assert not waiting.done()
    await asyncio.sleep(0.2)
    assert waiting.done()


@pytest.mark.parametrize("has_failed", [False, True])
@in_virtual_time
async def test_it_ends_with_its_store_and_logs_only_a_failure_as_one(has_failed, caplog):
    system, leadership = await leading()
    if has_failed:
        system.lease = None
    else:
        system.let_another_claim()

    await asyncio.sleep(1)

    assert leadership.ended.is_set()
    assert ("the control store has failed" in caplog.text) is has_failed


@pytest.mark.parametrize("writes, error", [(True, Unconfirmed), (False, StoreAway)])
@in_virtual_time
async def test_a_slow_operations_outcome_is_unknown_only_if_it_has_written(writes, error):
    (system, leadership), slow = await leading(), Pending()
    answer = leadership.confirmed(lambda *_: slow)({}, None)
    await asyncio.sleep(0.1)
    system.let_another_claim()
    if writes:
        leadership.store.sync()
    slow.resolve(b"done")
    with pytest.raises(error):
        await answer
    with pytest.raises(StoreAway):
        asked(leadership)


@in_virtual_time
async def test_without_rivals_reads_go_on_while_the_store_is_away_and_failures_name_it():
    (system, leadership), slow = await leading(has_rivals=False), Pending()
    system.has_majority = lambda: False
    answer = leadership.confirmed(lambda *_: slow)({}, None)
    slow.resolve(b"done")
    assert await answer == b"done"
    with pytest.raises(StoreAway):
        await asked(leadership, error=InternalServerError("it failed"))


@pytest.mark.parametrize("is_away", [True, False])
@in_virtual_time
async def test_nothing_is_sent_after_the_stop(is_away):
    system, leadership = await leading()
    system.is_away = is_away
    await leadership.stop()
    system.asked.clear()
    await asyncio.sleep(2)
    assert system.asked == []


@in_virtual_time
async def test_the_lease_is_not_renewed_while_its_release_waits_for_an_answer():
    system, leadership = await leading()
    lease = system.lease

    async def slow_release(*arguments, releases=False, **more):
        answer = await lease(*arguments, releases=releases, **more)
        await asyncio.sleep(1.5 if releases else 0)
        return answer

    system.lease = slow_release
    await leadership.stop()
    assert system.asked[-1] == "release"
