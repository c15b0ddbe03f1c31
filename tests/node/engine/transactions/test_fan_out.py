"""Which steps may be sent twice, and which parts count as done."""

from types import SimpleNamespace

from stator_core.engine.partitions.state import place_key
from stator_core.engine.transactions.messages import Finish
from stator_core.errors import ServiceUnavailable
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import Scattered
from stator_node.engine.transactions import fan_out
from support.engine.scripted_calls import ScriptedCalls, key_in
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_step_that_locks_or_commits_is_never_sent_twice():
    calls = ScriptedCalls(lambda *_: b"")
    once = {OperationCode.PREPARE, OperationCode.DECIDE}

    for code in (*once, OperationCode.FINISH, OperationCode.ABORT):
        fan_out.send(calls, code, [key_in(1)], b"", 1.0)

    assert calls.once == once


@in_virtual_time
async def test_a_part_is_sent_again_after_a_split_and_one_that_fails_is_returned():
    errors = {2: Scattered(), 3: ServiceUnavailable("no leader")}

    def answer(_code, identifier, _body):
        if identifier in errors:
            raise errors.pop(identifier)
        return b""

    calls = ScriptedCalls(answer)
    finishes = [Finish(key_in(each)[:12], bytes(16), 5) for each in (1, 2, 3)]

    assert await fan_out.finish(calls, finishes, 1.0) == finishes[2:]
    assert [identifier for _, identifier, _ in calls.sent] == [1, 2, 3, 2]


@in_virtual_time
async def test_every_part_whose_partition_has_split_is_divided_and_sent_again():
    def answer(*_):
        if len(calls.sent) <= 2:
            calls.view.partition_of = lambda of, at: SimpleNamespace(
                partition_id=of, range_epoch=at
            )
            raise Scattered
        return b"done"

    calls, keys = ScriptedCalls(answer), [place_key(of, at) for of in (1, 2) for at in (1, 2)]
    answers = await fan_out.send_parts(calls, OperationCode.FINISH, keys, bytes, b"".join, 1.0)
    assert answers == [([key], b"done") for key in keys]
