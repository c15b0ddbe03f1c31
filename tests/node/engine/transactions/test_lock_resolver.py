"""A lock ends only as its primary says, or when the primary's table is gone."""

import asyncio

import pytest

from stator_core.engine.transactions.messages import ABORTED, UNDECIDED, Finish, read_finishes
from stator_core.errors import ServiceUnavailable
from stator_core.model.formats.transaction_format import Attempt
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.lock_resolver import LockResolver
from support.engine.held_commit import lock_on
from support.engine.scripted_calls import ScriptedCalls, key_in
from support.virtual_hosts import in_virtual_time

PRIMARY, OWN, COMMIT_TIME = 1, 2, 77
LOCK = lock_on(key_in(OWN))._replace(attempt=Attempt(bytes(16), key_in(PRIMARY)[:12]))


def calls_with(resolution, silent=None):
    def answer(_code, identifier, _body):
        if identifier == silent:
            raise ServiceUnavailable("no leader")
        return b"%d" % resolution

    return ScriptedCalls(answer)


def finished(calls):
    bodies = (body for code, _, body in calls.sent if code is OperationCode.FINISH)
    return [each.resolution for body in bodies for each in read_finishes(body)]


@pytest.mark.parametrize(
    "resolution, silent, is_settled, ends",
    [
        (COMMIT_TIME, None, True, [COMMIT_TIME]),
        (ABORTED, None, True, [ABORTED]),
        (UNDECIDED, None, True, []),
        (COMMIT_TIME, PRIMARY, False, []),
        (COMMIT_TIME, OWN, False, [COMMIT_TIME]),
    ],
)
@in_virtual_time
async def test_a_lock_is_settled_only_by_its_primarys_answer(resolution, silent, is_settled, ends):
    resolver = LockResolver(calls := calls_with(resolution, silent))

    assert await resolver.settle([LOCK]) is is_settled

    assert (calls.sent[0][:2], finished(calls)) == ((OperationCode.FATE, PRIMARY), ends)
    assert resolver.missed == {silent} - {None}


@in_virtual_time
async def test_a_lock_is_aborted_without_its_primary_only_once_that_table_is_gone():
    resolver = LockResolver(calls := calls_with(COMMIT_TIME, silent=PRIMARY))
    assert not await resolver.settle([LOCK], abort=True)
    assert [code for code, _, _ in calls.sent] == [OperationCode.ABORT]

    resolver.note_gone([PRIMARY])

    assert await resolver.settle([LOCK])
    assert (finished(calls), resolver.missed) == ([ABORTED], set())


@in_virtual_time
async def test_a_silent_table_is_looked_for_and_stays_missed_while_others_answer():
    resolver, polls = LockResolver(calls := calls_with(COMMIT_TIME, silent=PRIMARY)), []
    calls.view.poll = lambda eagerly: asyncio.sleep(0, polls.append(eagerly))

    await resolver.settle([LOCK])
    await resolver.finish([Finish(key_in(OWN)[:12], bytes(16), ABORTED)])

    assert (resolver.missed, polls) == ({PRIMARY}, [True])
