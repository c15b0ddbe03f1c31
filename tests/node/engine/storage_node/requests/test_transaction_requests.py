"""Which requests of transactions need the right time, a quorum, or an index that keeps up."""

import asyncio

from stator_core.engine.transactions.messages import ABORTED, step_body
from stator_core.errors import ThrottlingException
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, Attempt
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import LEASE_SECONDS, LOW, on_lone_pod, settled, status, stored_key

ATTEMPT = step_body(Attempt(b"a" * 16, stored_key(LOW)[:ANCHOR_BYTES]))


@on_lone_pod
async def test_a_leader_that_doubts_the_time_takes_no_step(pod):
    pod.host.doubts_time = lambda: True

    for name in ("PREPARE", "DECIDE", "FINISH", "ABORT", "WRITE_ONCE"):
        assert await pod.ask(OperationCode[name], ATTEMPT) == (Status.UNAVAILABLE, b""), name
    assert (await pod.ask(OperationCode.FATE, ATTEMPT)).status is Status.RESULT


@on_lone_pod
async def test_a_leader_without_a_lease_tells_no_outcome_that_a_successor_may_have_changed(pod):
    pod.is_answering = False
    await asyncio.sleep(2 * LEASE_SECONDS)
    asked = [
        pod.ask(OperationCode[name], ATTEMPT)
        for name in ("FATE", "READ_TOGETHER", "AWAITED_TABLES")
    ]
    assert [*map(status, asked)] == [None] * 3

    pod.depose()
    await settled()
    assert [*map(status, asked)] == [Status.REDIRECT] * 3


@on_lone_pod
async def test_a_late_index_throttles_new_writes_but_lets_an_attempt_end(pod):
    pod.node.items.throttled = lambda _: ThrottlingException("an index is behind")

    assert b"an index is behind" in (await pod.ask(OperationCode.PUT_ITEM, {})).body
    assert int((await pod.ask(OperationCode.ABORT, ATTEMPT)).body) == ABORTED
