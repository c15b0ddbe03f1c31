"""A leader's side of a write with an invocation id."""

from __future__ import annotations

import copy
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.full_disk import Space
from stator_core.engine.transactions import invocations
from stator_core.engine.transactions.invocations import Invocation
from stator_core.errors import (
    InternalServerError,
    OutcomeUnknown,
    ThrottlingException,
)
from stator_core.model.formats.transaction_format import lock_write, read_memo
from stator_core.requests.items import put_item
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.deduplication import NamedWrite
from stator_node.engine.transactions.remembered_writes import RememberedWrites, message_of
from stator_node.engine.transport.frame_format import Status
from stator_node.pending import as_pending
from support.capacity.metered import OneProcess, on
from support.engine.held_commit import lock_on
from support.engine.lone_pod import HIGH, LOW, TABLE, on_lone_pod, settled, status, stored_key

on_both_forms = pytest.mark.parametrize("members", [{}, {"ReturnValues": "ALL_OLD"}])


def named(name, call=b"a secret call", is_resent=False, **members):
    body = {"TableName": "Music", "Item": {"pk": {"S": name}}, **members}
    return NamedWrite(TABLE, put_item.parse(body), "PutItem", body, Invocation(call, 0, is_resent))


async def sent(pod, write):
    answer = pod.ask(OperationCode.WRITE_ONCE, message_of(write))
    await settled()
    return answer


def test_a_message_names_neither_the_caller_nor_the_call():
    assert b"secret" not in message_of(named(LOW))


@on_both_forms
@on_lone_pod
async def test_a_full_disk_and_a_late_index_refuse_new_writes_but_no_repeat(pod, members):
    await sent(pod, repeated := named(HIGH, **members))
    pod.hosted.commit.space = Space.FULL
    assert status(await sent(pod, named(LOW, **members))) is Status.REFUSED
    assert status(await sent(pod, repeated)) is Status.RESULT

    pod.hosted.commit.space = Space.AMPLE
    pod.node.items.throttled = lambda _: ThrottlingException("an index is behind")
    pod.node.items._operations.clear()
    assert b"an index is behind" in (await sent(pod, named(LOW, **members))).result().body
    assert status(await sent(pod, repeated)) is Status.RESULT
    assert pod.store.get(stored_key(LOW)) is None


@on_both_forms
@on_lone_pod
async def test_a_repeat_is_answered_only_by_the_partition_that_has_its_item_now(pod, members):
    await sent(pod, write := named(HIGH, **members))
    await pod.split()

    assert status(await sent(pod, write)) is Status.REDIRECT


@on_both_forms
@on_lone_pod
async def test_a_repeat_waits_until_its_first_attempt_is_committed(pod, members):
    pod.is_answering, pod.hosted.commit.open.may_have_memos = False, False
    answers = [await sent(pod, named(LOW, **members)) for _ in range(2)]
    assert [*map(status, answers)] == [None, None]

    await pod.answer_again()

    assert [*map(status, answers)] == [Status.RESULT] * 2
    assert pod.hosted.commit.open.may_have_memos  # Or it would never be swept.


@on(OneProcess)
async def test_a_strong_tables_write_is_not_resent_even_once_the_table_is_not_strong(served):
    strong, logged = copy.copy(TABLE), []
    object.__setattr__(strong, "strong", "a log")
    served.executor.strong_items.write = lambda *asked: logged.append(asked) or as_pending(b"{}")
    writes, first, resent = (
        RememberedWrites(served.executor),
        named(LOW),
        named(LOW, is_resent=True),
    )

    assert await writes.write(strong, first.request, first.key, first.invocation) == b"{}"
    for table in (strong, TABLE):
        with pytest.raises(OutcomeUnknown):
            writes.write(table, resent.request, resent.key, resent.invocation)

    assert logged == [(strong, first.request)]


@on(OneProcess)
async def test_a_write_announces_its_reads(served):
    needed, write = [], named(LOW, ReturnValues="ALL_OLD")
    served.executor.disk_reads = SimpleNamespace(is_checking=True, need=needed.extend)

    await RememberedWrites(served.executor).write(TABLE, write.request, write.key, write.invocation)

    assert [family for family, _ in needed] == ["transactions", "items"]


@on_both_forms
@on_lone_pod
async def test_a_write_is_counted_once_and_its_outcome_is_kept_for_ten_minutes(pod, members):
    write, now = named(LOW, **members), pod.host.clock.now()
    for _ in range(2):
        await sent(pod, write)

    key = invocations.memo_key(write.key, write.invocation)
    until = read_memo(key, pod.hosted.commit.record(key)).until
    assert stamp_at(int(now + 599) * 1000) < until < stamp_at(int(now + 601) * 1000)
    assert pod.node.items.writes == {TABLE.identifier: 1}


@on_lone_pod
async def test_a_refusal_waits_for_the_write_that_it_reveals(pod):
    pod.is_answering = False
    pod.put()
    refused = await sent(pod, named(LOW, ConditionExpression="attribute_not_exists(pk)"))
    assert status(refused) is None

    await pod.answer_again()

    assert b"ConditionalCheckFailed" in refused.result().body


@on(OneProcess)
async def test_a_store_that_has_failed_begins_no_write(served):
    write, served.commit.failed = named(LOW), "the disk is gone"
    with pytest.raises(InternalServerError):
        RememberedWrites(served.executor).write(TABLE, write.request, write.key, write.invocation)
    served.commit.failed = None


@on_both_forms
@on_lone_pod
async def test_a_lock_refuses_a_new_write_but_no_repeat(pod, members):
    await sent(pod, repeated := named(LOW, **members))
    pod.store.write([lock_write(lock_on(repeated.key))], sync=True)
    pod.hosted.commit.open.locks[repeated.key] = False
    pod.node.items._lock_resolver.settle = lambda *_, **__: as_pending(True)

    assert b"Conflict" in (await sent(pod, named(LOW, b"another", **members))).result().body
    assert status(await sent(pod, repeated)) is Status.RESULT
