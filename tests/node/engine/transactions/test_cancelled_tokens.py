"""A transaction whose retry was cancelled does not commit afterwards, and its token stays free."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest

from stator_core.errors import InternalServerError, TransactionInProgressException
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.pending import failed
from support.engine.two_tables import AWAY, HOME, add, codes_of, on_two_tables, put

TOKEN = {"ClientRequestToken": "t"}
GUARDED = add(HOME, ConditionExpression="attribute_exists(pk)")


@pytest.mark.parametrize("earlier_cancellations", [0, 1])
@pytest.mark.parametrize("seconds_ahead", [0, 30])
@on_two_tables
async def test_a_decision_that_arrives_after_its_500_and_a_cancelled_retry_writes_nothing(
    cluster, earlier_cancellations, seconds_ahead
):
    for _ in range(earlier_cancellations):
        await codes_of(cluster.write(GUARDED, **TOKEN))
    calls, delayed = cluster.partition_calls, []
    send, clock = calls.send, calls.clock
    ahead = SimpleNamespace(monotonic=clock.monotonic, now=lambda: clock.now() + seconds_ahead)

    def delay(identifier, places, code, *rest, **options):
        now = partial(send, identifier, places, code, *rest, **options)
        if code is not OperationCode.DECIDE:
            return now()
        delayed.append(now)
        return failed(InternalServerError("no answer"))

    calls.send, calls.clock = delay, ahead
    with pytest.raises(InternalServerError):
        await cluster.write(GUARDED, **TOKEN)
    calls.send, calls.clock = send, clock
    with pytest.raises(TransactionInProgressException):
        await cluster.write(GUARDED, **TOKEN)
    await cluster.until(cluster.is_at_rest)
    assert await codes_of(cluster.write(GUARDED, **TOKEN)) == ["ConditionalCheckFailed"]
    await cluster.write(put(HOME, n={"N": "5"}))
    await cluster.leader().kill()
    await asyncio.sleep(1)

    await delayed[-1]()

    assert await cluster.count(HOME) == 5


@on_two_tables
async def test_a_call_that_its_client_has_given_up_ends_with_the_cancelled_retry(cluster):
    actions = (GUARDED,)
    first = await cluster.stop_before(OperationCode.PREPARE, cluster.write(*actions, **TOKEN))
    await asyncio.sleep(0.5)
    await codes_of(cluster.write(*actions, **TOKEN))
    await cluster.write(put(HOME, n={"N": "5"}))

    cluster.go_on()

    with pytest.raises(TransactionInProgressException):
        await first
    assert await cluster.counts() == (5, 0)


@pytest.mark.parametrize("actions", [(GUARDED,), (GUARDED, add(AWAY))])
@on_two_tables
async def test_a_later_call_with_the_cancelled_token_is_done_once(cluster, actions):
    await codes_of(cluster.write(*actions, **TOKEN))
    await cluster.write(put(HOME, n={"N": "5"}))

    for _ in range(2):
        await cluster.write(*actions, **TOKEN)

    assert await cluster.counts() == (6, len(actions) - 1)
