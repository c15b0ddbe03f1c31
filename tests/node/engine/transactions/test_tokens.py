"""A client token belongs to the account, whatever items and tables its requests name."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.full_disk import Space
from stator_core.engine.placement.types import SplitPartition
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, TOKENS_START
from stator_core.engine.transactions import steps, tokens
from stator_core.errors import (
    IdempotentParameterMismatchException,
    TransactionCanceledException,
    TransactionInProgressException,
)
from stator_core.model.formats.transaction_format import LOCK, MEMO
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.supervisor import status
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transactions.recovery import CLAIM_SECONDS, ROUND_SECONDS
from support.engine.two_tables import AWAY, BOTH, HOME, add, at, on_two_tables, put
from support.small_cluster import CALLER

TOKEN = {"ClientRequestToken": "t"}


async def recreate(cluster, table):
    await cluster.execute("DeleteTable", TableName=table)
    await cluster.until(lambda: table not in cluster.catalog.tables)
    await cluster.create_table(table)
    await asyncio.sleep(1)


def statements(*tables):
    inserts = [{"Statement": f"INSERT INTO {table} VALUE {{'pk': 'a'}}"} for table in tables]
    return {"TransactStatements": inserts, **TOKEN}


async def split_home(cluster, place=TOKENS_START):
    old, child = cluster.view.partition_of(0, place), cluster.supervisor.next_partition_id
    split = SplitPartition(old.partition_id, SYSTEM_IDENTIFIER, old.epochs, place, child)
    assert await cluster.supervisor.carry_out(split)


async def commits_in_a_row(cluster, *actions, **members):
    """Count the steps that the client waits for one after the other. Each takes one commit."""
    send, answered = cluster.partition_calls.send, [0]

    def counted(identifier, places, code, *rest, **options):
        sent, depth = send(identifier, places, code, *rest, **options), max(answered) + 1
        if code in (OperationCode.PREPARE, OperationCode.DECIDE, OperationCode.FINISH):
            sent.listen(lambda _: answered.append(depth))
        return sent

    await cluster.until(cluster.is_at_rest)
    cluster.partition_calls.send = counted
    await cluster.write(*actions, **members)
    cluster.partition_calls.send = send
    return max(answered)


async def resent(cluster, *actions, is_resent=True):
    caller = replace(CALLER, invocation="call", is_resent=is_resent)
    await cluster.router.execute("TransactWriteItems", {"TransactItems": list(actions)}, caller)


@on_two_tables
async def test_a_used_token_refuses_a_request_for_other_items_and_tables(cluster):
    await cluster.write(add(HOME), **TOKEN)
    await cluster.execute("ExecuteTransaction", **statements(AWAY))

    with pytest.raises(IdempotentParameterMismatchException):
        await cluster.write(add(AWAY, "b"), **TOKEN)
    with pytest.raises(IdempotentParameterMismatchException):
        await cluster.execute("ExecuteTransaction", **statements(HOME))

    assert await cluster.count(AWAY, "b") == 0
    await cluster.until(cluster.is_at_rest)


@on_two_tables
async def test_of_requests_that_race_for_a_token_exactly_one_writes(cluster):
    calls = [cluster.write(add(table), **TOKEN) for table in (HOME, AWAY)]

    await asyncio.wait(calls)

    assert sum(call.exception() is None for call in calls) == sum(await cluster.counts()) == 1


@pytest.mark.parametrize("table, counts", [(HOME, (0, 1)), (AWAY, (1, 0))])
@on_two_tables
async def test_a_repeat_writes_nothing_after_a_table_was_recreated(cluster, table, counts):
    asked = {"ReturnConsumedCapacity": "TOTAL", **TOKEN}
    await cluster.write(*BOTH, **asked)
    await recreate(cluster, table)

    answer = await cluster.write(*BOTH, **asked)

    assert [each["ReadCapacityUnits"] for each in answer["ConsumedCapacity"]] == [2.0, 2.0]
    assert await cluster.counts() == counts


@on_two_tables
async def test_a_resent_call_without_a_token_is_known_after_a_table_was_recreated(cluster):
    await resent(cluster, *BOTH, is_resent=False)
    await recreate(cluster, HOME)

    await resent(cluster, *BOTH)

    assert await cluster.counts() == (0, 1)


@on_two_tables
async def test_a_cancelled_call_stays_cancelled_after_a_table_was_recreated(cluster):
    actions = add(HOME, ConditionExpression="attribute_not_exists(pk)"), add(AWAY)
    await cluster.write(put(HOME))
    with pytest.raises(TransactionCanceledException):
        await resent(cluster, *actions)
    await recreate(cluster, HOME)

    with pytest.raises(TransactionCanceledException):
        await resent(cluster, *actions, is_resent=False)

    assert await cluster.counts() == (0, 0)


@on_two_tables
async def test_a_replay_costs_reads_of_the_sizes_that_the_first_call_wrote(cluster):
    large, asked = put(HOME, text={"S": "x" * 9_000}), {"ReturnConsumedCapacity": "TOTAL", **TOKEN}
    await cluster.write(large, **asked)

    (consumed,) = (await cluster.write(large, **asked))["ConsumedCapacity"]

    assert consumed["ReadCapacityUnits"] == 6.0


@on_two_tables
async def test_a_token_that_only_its_primary_knows_still_counts(cluster, monkeypatch):
    """So it is with the tokens of 0.5.0, and after the loss of their home."""
    end_claim = tokens.end_claim
    with monkeypatch.context() as patch:
        patch.setattr(tokens, "end_claim", lambda lock, _, now: end_claim(lock, steps.ABORTED, now))
        await cluster.write(*BOTH, **TOKEN)
        await cluster.until(cluster.is_at_rest)

    await cluster.write(*BOTH, **TOKEN)
    with pytest.raises(IdempotentParameterMismatchException):
        await cluster.write(add(HOME), **TOKEN)

    assert await cluster.counts() == (1, 1)


@on_two_tables
async def test_tokens_outlast_the_split_of_their_home_which_no_table_shows(cluster):
    names = [str(number) for number in range(8)]
    for name in names:
        await cluster.write(add(HOME, name), ClientRequestToken=name)
    held = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH, **TOKEN))

    for place in (TOKENS_START, 3 << 62):
        await split_home(cluster, place)
    cluster.go_on()
    await held
    await cluster.begin_supervisor_anew()

    for name in (*names, "t"):
        with pytest.raises(IdempotentParameterMismatchException):
            await cluster.write(add(AWAY, "b"), ClientRequestToken=name)
    assert len(status.system_of(cluster.view, 0)) == 3
    assert [line["table"] for line in status.partitions_of(cluster.view, 0)] == [AWAY, HOME]
    assert sorted(cluster.view.tables) == [AWAY, HOME]


@on_two_tables
async def test_tokens_need_no_supervisor(cluster):
    cluster.supervising.cancel()
    await cluster.leadership.stop()

    for _ in range(2):
        await cluster.write(*BOTH, **TOKEN)

    assert await cluster.counts() == (1, 1)
    await cluster.until(cluster.is_at_rest)


@on_two_tables
async def test_an_abandoned_claim_ends_by_itself(cluster):
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(add(HOME), **TOKEN))

    await asyncio.sleep(CLAIM_SECONDS - 0.5)
    assert cluster.records(LOCK), "its attempt may be waiting for a contended item"
    await asyncio.sleep(1)

    assert cluster.is_at_rest()


@on_two_tables
async def test_a_retry_ends_an_abandoned_claim_after_a_second(cluster):
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(add(HOME), **TOKEN))
    await asyncio.sleep(1.1)

    with pytest.raises(TransactionInProgressException):
        await cluster.write(add(HOME), **TOKEN)
    await asyncio.sleep(2 * ROUND_SECONDS)
    await cluster.write(add(HOME), **TOKEN)

    assert await cluster.count(HOME) == 1


@pytest.mark.parametrize("tables, commits", [(1, [1, 2]), (3, [2, 2])])
@on_two_tables
async def test_a_token_adds_a_commit_only_within_one_partition(cluster, tables, commits):
    await cluster.create_table("Third")
    actions = [add(table) for table in (HOME, AWAY, "Third")[:tables]]

    assert [await commits_in_a_row(cluster, *actions, **it) for it in ({}, TOKEN)] == commits


@on_two_tables
async def test_a_transaction_deletes_from_exhausted_disks_also_with_a_token(cluster):
    await cluster.write(*BOTH)
    await split_home(cluster)
    await asyncio.sleep(1)
    for hosted in (each for pod in cluster.pods for each in pod.partitions.values()):
        hosted.commit.space = Space.EXHAUSTED

    await cluster.write({"Delete": at(HOME)}, {"Delete": at(AWAY)}, **TOKEN)

    assert await cluster.counts() == (0, 0)


@pytest.fixture
def short_lived(monkeypatch):
    monkeypatch.setattr(tokens, "TOKEN_SPAN", stamp_at(1_000))
    monkeypatch.setattr(steps, "TOKEN_SPAN", stamp_at(1_000))
    monkeypatch.setattr(memo_sweep, "ROUND_SECONDS", 8.0)


@pytest.mark.usefixtures("short_lived")
@on_two_tables
async def test_an_expired_token_is_free_and_leaves_its_home(cluster):
    await split_home(cluster)
    for table in (HOME, AWAY):
        await cluster.write(add(table), **TOKEN)
        await asyncio.sleep(1.5)
    assert await cluster.counts() == (1, 1) and len(cluster.records(MEMO)) == 3

    await cluster.until(lambda: not cluster.records(MEMO))
