"""All attempts of a call have one outcome, in one process and in a cluster."""

from __future__ import annotations

import asyncio
import tracemalloc
from dataclasses import replace

import orjson
import pytest

from stator_core.engine.full_disk import Space
from stator_core.errors import (
    ConditionalCheckFailedException,
    InternalServerError,
    OutcomeUnknown,
    ServiceUnavailable,
    ThrottlingException,
    TransactionConflictException,
    ValidationException,
)
from stator_core.model.formats.transaction_format import MEMO, bounds
from stator_core.model.policies.principal import Principal, PrincipalType
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.deduplication import Deduplication
from stator_node.pending import answer_to, as_pending, failed
from support.capacity.attempts import EXISTS, adding, attempt, create, number_of, numbered
from support.capacity.metered import (
    EXCEEDED,
    TABLE,
    Cluster,
    OneProcess,
    key,
    on,
    on_both,
    sized,
    with_index,
)
from support.engine.scripted_links import music
from support.engine.two_tables import AWAY, BOTH, add, on_two_tables
from support.one_node import CALLER
from support.virtual_hosts import in_virtual_time

RESENT = {"is_resent": True}


def session(user_id):
    return Principal(PrincipalType.ASSUMED_ROLE, "arn", "1", user_id)


def batch(*items, deleted="", **members):
    puts = [{"PutRequest": {"Item": item}} for item in items]
    deletes = [{"DeleteRequest": {"Key": key(name)}} for name in deleted]
    return {"RequestItems": {TABLE: puts + deletes}, **members}


def statements(*names):
    text = f"UPDATE {TABLE} SET n = n + 1 WHERE pk = ?"
    return {"Statements": [{"Statement": text, "Parameters": [{"S": name}]} for name in names]}


@on_two_tables
async def test_a_repeat_is_answered_as_before_by_the_next_leader_and_under_a_lock(cluster):
    async def update(call):
        body = add(AWAY, ReturnValues="ALL_NEW")["Update"]
        return int((await attempt(cluster, "UpdateItem", body, call))["Attributes"]["n"]["N"])

    assert [await update(call) for call in "xy"] == [1, 2]
    await cluster.leader(2).kill()
    await asyncio.sleep(1)
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))

    assert await update("x") == 1
    with pytest.raises(TransactionConflictException):
        await update("z")


@on_both
async def test_a_repeat_outlasts_its_credentials_and_a_split_but_is_nobody_elses(served):
    await create(served)
    await attempt(served, "UpdateItem", adding(), access_key="old", principal=session("R1:old"))
    await served.split(TABLE)

    await attempt(served, "UpdateItem", adding(), access_key="new", principal=session("R1:new"))
    assert await number_of(served) == 1
    await attempt(served, "UpdateItem", adding(), access_key="old", principal=session("R2:old"))
    await attempt(served, "UpdateItem", adding(**EXISTS), principal=session("R1:old"))
    assert await number_of(served) == 3


@on_both
async def test_a_first_attempt_that_was_refused_leaves_its_id_free(served):
    await create(served)
    with pytest.raises(ConditionalCheckFailedException):
        await attempt(served, "UpdateItem", adding(**EXISTS))
    await served.put(numbered("a", 5))

    await attempt(served, "UpdateItem", adding(**EXISTS))

    assert await number_of(served) == 6


@pytest.mark.parametrize(
    "members, error",
    [
        ({"ConditionExpression": "n > :one"}, ConditionalCheckFailedException),
        ({}, ValidationException),
    ],
)
@on_both
async def test_a_late_first_attempt_gets_the_refusal_of_the_resent_one(served, members, error):
    await create(served)
    await served.put(key() | {"n": {"S": "no number"}})
    body = adding(ReturnValuesOnConditionCheckFailure="ALL_OLD", **members)
    with pytest.raises(error) as told:
        await attempt(served, "UpdateItem", body, **RESENT)
    await served.put(numbered("a", 5))

    with pytest.raises(error) as late:
        await attempt(served, "UpdateItem", body)

    assert late.value.body() == told.value.body() and await number_of(served) == 5


@pytest.mark.parametrize("members", [{}, {"ReturnConsumedCapacity": "TOTAL"}])
@on_both
async def test_a_late_put_delete_or_batch_spares_newer_writes(served, members):
    await create(served)
    calls = [
        ("PutItem", {"TableName": TABLE, "Item": numbered("a", 1), **members}),
        ("DeleteItem", {"TableName": TABLE, "Key": key("b"), **members}),
        ("BatchWriteItem", batch(numbered("c", 1), deleted="d", **members)),
    ]
    answers = [await attempt(served, *call, **RESENT) for call in calls]
    assert [await number_of(served, name) for name in "abcd"] == [1, None, 1, None]
    assert answers[2] == await served.call("BatchWriteItem", **calls[2][1])
    for name in "abcd":
        await served.put(numbered(name, 2))

    assert [await attempt(served, *call) for call in calls] == answers
    assert [await number_of(served, name) for name in "abcd"] == [2] * 4


@on_both
async def test_an_attempt_that_has_waited_for_minutes_is_not_begun(served):
    await create(served)
    with pytest.raises(ServiceUnavailable, match="waited for minutes"):
        await attempt(served, "UpdateItem", adding(), invoked_at=served.clock.now() - 181)

    assert await number_of(served) is None


@on(Cluster)
async def test_a_write_that_a_gateway_holds_beyond_its_memo_does_not_count_again(served):
    await create(served)
    first = asyncio.ensure_future(attempt(served, "UpdateItem", adding()))
    await served.stop_before(OperationCode.WRITE_ONCE, first)
    await attempt(served, "UpdateItem", adding(), **RESENT)
    later = served.clock.now() + 601
    served.leader().node.host.clock.now = lambda: later

    served.go_on()

    with pytest.raises(ServiceUnavailable):
        await first
    assert await number_of(served) == 1


@on_both
async def test_a_repeat_is_answered_while_other_writes_are_throttled(served):
    await create(served, write_units=1)
    await attempt(served, "UpdateItem", adding())
    await served.put(sized("big", 390))
    await served.pass_()

    with pytest.raises(EXCEEDED):
        await attempt(served, "UpdateItem", adding(), "other")
    assert await attempt(served, "UpdateItem", adding(), **RESENT) == {}


@on(OneProcess)
async def test_a_resent_batch_gives_back_nothing_that_a_late_attempt_could_still_write(served):
    await create(served, write_units=1)
    body = batch(sized("a", 390), numbered("b", 1))
    left = (await attempt(served, "BatchWriteItem", body))["UnprocessedItems"]
    assert left == batch(numbered("b", 1))["RequestItems"]

    with pytest.raises(EXCEEDED):
        await attempt(served, "BatchWriteItem", body, **RESENT)
    with pytest.raises(EXCEEDED):
        await attempt(served, "BatchWriteItem", body, "other")
    await served.pass_(100)

    assert await attempt(served, "BatchWriteItem", body, **RESENT) == {"UnprocessedItems": {}}
    assert await number_of(served, "b") == 1


@on_both
async def test_a_heavy_batch_is_written_in_portions(served):
    await create(served, write_units=10_000)
    body = batch(*(sized(name, 300, n={"N": "1"}) for name in "abcd"))

    assert await attempt(served, "BatchWriteItem", body) == {"UnprocessedItems": {}}
    assert [await number_of(served, name) for name in "abcd"] == [1] * 4


@on(OneProcess)
async def test_an_unknown_member_of_a_batch_is_not_copied_for_each_write(served):
    await create(served)
    body = batch(deleted="abcdefghij", Unknown="x" * 1_000_000)

    tracemalloc.start()
    try:
        await attempt(served, "BatchWriteItem", body)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()

    assert peak_bytes < 3_000_000


@pytest.mark.parametrize(
    "operation, body, name",
    [
        (
            "PutItem",
            {"TableName": TABLE, "Item": numbered("a", 1)},
            "d4b2fa379406a37d5143faf126fa03e1",
        ),
        ("UpdateItem", adding(), "fc32c909b97802d78b8781ce7ea1a05f"),
        ("BatchWriteItem", batch(deleted="a"), "c1a9148f58383f165c0c7490e5c58008"),
        ("BatchExecuteStatement", statements("a"), "ae4ddcb7b5b271db4ef186de44c13285"),
        (
            "TransactWriteItems",
            {"TransactItems": [{"Update": adding()}]},
            "3c14df52a68f86f0b4b2cbc8b81342cd",
        ),
    ],
)
@on(OneProcess)
async def test_golden_names(served, operation, body, name):
    """Under another name, a write that is resent to the next release would count twice."""
    await create(served)
    await served.put(numbered("a", 0))

    await attempt(served, operation, body, principal=session("R1:any"))

    ((memo_key, _),) = served.store.cursor("transactions", *bounds(MEMO))
    assert memo_key[-16:].hex() == name


@on_both
async def test_a_refusal_by_the_tables_indexes_does_not_settle_a_resent_write(served):
    await served.create(with_index())
    item = key() | {"a": {"N": "1"}}
    for call in (("PutItem", {"TableName": TABLE, "Item": item}), ("BatchWriteItem", batch(item))):
        with pytest.raises(ValidationException):
            await attempt(served, *call)
        with pytest.raises(OutcomeUnknown, match="Type mismatch"):
            await attempt(served, *call, **RESENT)

    await attempt(served, "BatchWriteItem", batch(item, StatorSkipIndexViolations=True))
    assert (await served.get(ConsistentRead=True))["Item"] == item


@on(OneProcess)
async def test_a_full_disk_repeats_answers_and_takes_only_deletes_that_free_room(served):
    await create(served)
    await attempt(served, "UpdateItem", adding())
    served.commit.space, delete = Space.EXHAUSTED, {"TableName": TABLE, "Key": key()}

    assert await attempt(served, "UpdateItem", adding(), **RESENT) == {}
    for call in (
        ("UpdateItem", adding()),
        ("BatchExecuteStatement", statements("a")),
        ("DeleteItem", delete | {"ReturnValues": "ALL_OLD"}),
    ):
        with pytest.raises(ServiceUnavailable):
            await attempt(served, *call, "other")
    assert await attempt(served, "DeleteItem", delete) == {}


@pytest.mark.parametrize(
    "call",
    [("BatchExecuteStatement", statements("a")), ("BatchWriteItem", batch(numbered("a", 2)))],
)
@on(Cluster)
async def test_a_leaders_death_fails_a_whole_batch_and_its_repeat_counts_once(served, call):
    await create(served)
    await served.put(numbered("a", 1))
    leader = served.leader()
    commit = leader.partitions[1].commit
    commit.applied = lambda _: asyncio.ensure_future(leader.kill())
    with pytest.raises(InternalServerError):
        await attempt(served, *call)
    await served.until(served.has_leader)

    assert "Error" not in str(await attempt(served, *call, **RESENT))
    assert await number_of(served) == 2


@on(OneProcess)
async def test_a_resent_batch_of_statements_reports_only_their_outcomes(served):
    await create(served, write_units=1)
    await served.put(numbered("a", 1))
    told = await attempt(served, "BatchExecuteStatement", statements("a", "b"), **RESENT)
    assert told["Responses"][1]["Error"]["Code"] == "ConditionalCheckFailed"
    await served.put(sized("b", 390, n={"N": "1"}))

    assert await attempt(served, "BatchExecuteStatement", statements("a", "b")) == told
    throttled = await attempt(served, "BatchExecuteStatement", statements("a"), "other")
    assert "Error" in throttled["Responses"][0]
    with pytest.raises(EXCEEDED):
        await attempt(served, "BatchExecuteStatement", statements("a"), "other", **RESENT)
    assert [await number_of(served, name) for name in "ab"] == [2, 1]


@on(OneProcess)
async def test_answers_go_with_their_table(served):
    await create(served)
    await attempt(served, "UpdateItem", adding(ReturnValues="ALL_NEW"))

    await served.call("DeleteTable", TableName=TABLE)
    await served.rest()

    assert not served.store.cursor("transactions", *bounds(MEMO)).take(1)


CONFLICT, THROTTLED = TransactionConflictException("locked"), ThrottlingException("too fast")
LOST, AWAY_FOR_NOW = InternalServerError("no answer"), ServiceUnavailable("no leader")
INVALID = ValidationException("the collection is full")


async def batch_with(outcomes, kilobytes=1, is_resent=False, table=None):
    """Send a batch whose writes get these errors or None in turn. Return the unprocessed names."""
    left, names = list(outcomes), "abcd"[: len(outcomes)]

    def write(_):
        error = left.pop(0)
        return as_pending(b"{}") if error is None else failed(error)

    operations = Deduplication(lambda _: table or music(), write, float).operations()
    body = batch(*(sized(name, kilobytes) for name in names))
    caller = replace(CALLER, invocation="x", is_resent=is_resent)
    told = orjson.loads(await answer_to(operations["BatchWriteItem"](body, caller)))
    return "".join(
        it["PutRequest"]["Item"]["pk"]["S"] for it in told["UnprocessedItems"].get(TABLE, ())
    )


@pytest.mark.parametrize(
    "outcomes, unprocessed",
    [
        ([None, THROTTLED], "b"),
        ([CONFLICT, CONFLICT], "ab"),
        ([CONFLICT, THROTTLED], "ab"),
        ([INVALID, None], "a"),
    ],
)
@in_virtual_time
async def test_a_batch_gives_back_what_was_surely_not_written(outcomes, unprocessed):
    assert await batch_with(outcomes) == unprocessed


@pytest.mark.parametrize(
    "outcomes, is_resent",
    [
        ([THROTTLED, THROTTLED], False),
        ([None, THROTTLED, LOST], False),
        ([None, LOST, OutcomeUnknown("it may be written")], False),
        ([None, LOST, RuntimeError("a bug")], False),
        ([None, ConditionalCheckFailedException("no")], False),
        ([None, CONFLICT], True),
    ],
)
@in_virtual_time
async def test_otherwise_a_batch_fails_with_its_gravest_error(outcomes, is_resent):
    with pytest.raises(type(outcomes[-1])):
        await batch_with(outcomes, is_resent=is_resent)


@pytest.mark.parametrize("error, unprocessed", [(AWAY_FOR_NOW, "bcd"), (THROTTLED, "b")])
@in_virtual_time
async def test_a_heavy_batch_tries_no_further_portion_once_a_partition_is_away(error, unprocessed):
    assert await batch_with([None, error, None, None], kilobytes=200) == unprocessed
