"""A heavy transaction reaches its partitions in small steps, and is still atomic."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.transactions.messages import Outcome, Verdict
from stator_core.errors import TransactionCanceledException
from stator_core.model.formats.transaction_format import DIVIDED_LOCK_SECONDS, QUICK_LOCK_SECONDS
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.operations.write_portions import UNDIVIDED_BYTES
from stator_node.engine.transactions import coordinator
from stator_node.engine.transactions.coordinator import FINISH_SECONDS, Coordinator
from stator_node.scheduler import running_scheduler
from support.engine.held_executor import put_action
from support.engine.scripted_calls import VotingPartitions
from support.engine.scripted_links import music
from support.engine.two_tables import HOME, add, codes_of, on_two_tables, put
from support.virtual_hosts import in_virtual_time

LARGE = [put(HOME, name, n={"N": "1"}, text={"S": "x" * 300_000}) for name in "abcd"]


async def counts(cluster):
    return [await cluster.count(HOME, name) for name in "abcd"]


@on_two_tables
async def test_large_items_are_locked_and_written_in_a_log_entry_each(cluster):
    log = cluster.leader().partitions[1].log
    before = log.applied

    await cluster.write(*LARGE)

    assert log.applied - before >= 2 * len(LARGE)
    assert await counts(cluster) == [1] * 4
    await cluster.until(cluster.is_at_rest)


@on_two_tables
async def test_a_false_condition_in_the_last_round_undoes_the_others(cluster):
    call = cluster.write(*LARGE, add(HOME, "e", ConditionExpression="attribute_exists(pk)"))

    assert await codes_of(call) == ["None"] * 4 + ["ConditionalCheckFailed"]
    assert await counts(cluster) == [0] * 4
    await cluster.until(cluster.is_at_rest)


@on_two_tables
async def test_it_commits_once_although_its_first_locks_expire_and_the_partition_splits(cluster):
    call = cluster.write(add(HOME, "e"), *LARGE)
    await cluster.stop_before(OperationCode.PREPARE, call, skip=2)
    await cluster.split(HOME)
    await cluster.until(cluster.is_at_rest)
    cluster.go_on()
    await call

    assert [*await counts(cluster), await cluster.count(HOME, "e")] == [1] * 5


@on_two_tables
async def test_many_index_entries_are_evaluated_over_many_iterations(cluster):
    schema = {"KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}]}
    index = schema | {"Projection": {"ProjectionType": "KEYS_ONLY"}}
    indexes = [index | {"IndexName": f"by{each}"} for each in range(4)]
    await cluster.create_table("Indexed", GlobalSecondaryIndexes=indexes)
    identifier = cluster.catalog.tables["Indexed"].identifier
    partition = cluster.view.partition_of(identifier, 0).partition_id
    commit, loop = (
        cluster.leader(partition).partitions[partition].commit,
        asyncio.get_running_loop(),
    )
    stage, in_iteration, sizes = commit.stage_together, [], []

    def count(operations):
        in_iteration.extend(key for family, key, _ in operations if family != "changes")
        sizes.append(len(in_iteration))
        loop.call_soon(in_iteration.clear)
        return stage(operations)

    commit.stage_together, running_scheduler().cpu_time = count, lambda: len(sizes) / 5_000
    await cluster.write(*(put("Indexed", str(each)) for each in range(60)))
    await asyncio.sleep(1)

    assert max(sizes) < 30
    assert (await cluster.execute("Scan", TableName="Indexed", IndexName="by3"))["Count"] == 60


def puts(names, size=10, table=1):
    """Actions for items of exactly this size."""
    items = {name: {"pk": {"S": name}, "v": {"S": "x" * (size - 4)}} for name in names}
    return [put_action(music(table), name, Item=item) for name, item in items.items()]


QUARTER = UNDIVIDED_BYTES // 4
HEAVY = puts("abcd", QUARTER + 1)
TOKEN = b"t" * 16, b"f" * 16


@in_virtual_time
async def test_a_divided_attempt_locks_in_rounds_of_small_requests_and_ends_before_it_answers():
    calls, noted = (
        VotingPartitions(
            ("prepare c", Verdict(Outcome.DONE, 5, [{}], index_keys=["01"])), takes=0.5
        ),
        [],
    )
    calls.recent = SimpleNamespace(index_keys=SimpleNamespace(note=lambda *it: noted.append(it[0])))

    await Coordinator(calls).write(HEAVY, TOKEN)

    assert calls.names == ["claim", *(f"prepare {each}" for each in "abcd"), "decide", "commit 1"]
    assert [each.at for each in calls.steps] == [0, 0, 0, 0.5, 0.5, 1, 1.5]
    assert (calls.steps[-1].seconds, noted) == (FINISH_SECONDS, [[b"\1"]])


@pytest.mark.parametrize("others", [[], puts("e", QUARTER, table=2)])
@in_virtual_time
async def test_an_attempt_is_not_divided_unless_one_partition_has_too_much_work(others):
    calls = VotingPartitions()
    await Coordinator(calls).write(puts("abcd", QUARTER) + others, None)
    assert calls.names == ["prepare e"] * len(others) + ["decide abcd"]


@in_virtual_time
async def test_a_divided_attempt_whose_locks_expire_is_followed_by_a_quick_one():
    calls = VotingPartitions(takes=DIVIDED_LOCK_SECONDS)
    written = Coordinator(calls).write(HEAVY, None)
    await asyncio.sleep(1)
    calls.takes = 0

    await written

    assert calls.names == ["prepare a", "prepare b", "abort 1", "decide abcd"]
    assert calls.steps[-1].attempt.lock_seconds == QUICK_LOCK_SECONDS


@in_virtual_time
async def test_a_replay_locks_no_further_round():
    calls = VotingPartitions(("claim", Outcome.REPLAYED), ("decide", Outcome.REPLAYED))
    assert (await Coordinator(calls).write(HEAVY, TOKEN)).replayed
    assert calls.names == ["claim", "prepare a", "prepare b", "decide", "abort 1"]


@pytest.mark.parametrize("excess, lock_seconds, seconds", [(0, 1, 8), (1, 50, 50)])
@in_virtual_time
async def test_a_long_request_is_slow_from_the_start_but_ends_within_its_span(
    monkeypatch, excess, lock_seconds, seconds
):
    actions, calls = puts("abcdefghijkl"), VotingPartitions()
    length = sum(len(orjson.dumps(each.sent)) for each in actions)
    monkeypatch.setattr(coordinator, "STEP_BYTES_MAX", length - excess)

    await Coordinator(calls).write(actions, None)

    first = calls.steps[0]
    assert (first.attempt.lock_seconds, first.seconds) == (lock_seconds, pytest.approx(seconds))


OLD = {"Code": "ConditionalCheckFailed", "Item": {"pk": {"S": "a"}}}


@pytest.mark.parametrize("room, kept", [(0, 1), (2, 2)])
@pytest.mark.parametrize("is_slow", [False, True])
@in_virtual_time
async def test_old_items_from_many_answers_are_kept_while_they_fit_and_the_first_always(
    monkeypatch, is_slow, room, kept
):
    monkeypatch.setattr(coordinator, "OLD_ITEMS_BYTES_MAX", room * len(orjson.dumps(OLD)))
    if is_slow:
        monkeypatch.setattr(coordinator, "STEP_BYTES_MAX", 0)
    reasons = zip("abcd", [{"Code": "TransactionConflict"}, OLD, OLD, OLD], strict=True)
    script = [(f"prepare {name}", Verdict(Outcome.CANCELLED, 5, [], [it])) for name, it in reasons]
    calls = VotingPartitions(*script, ("decide", Outcome.CANCELLED))

    with pytest.raises(TransactionCanceledException) as raised:
        await Coordinator(calls).write(HEAVY, None)

    has_item = ["Item" in each for each in raised.value.members["CancellationReasons"]]
    assert has_item == [False] + [True] * kept + [False] * (3 - kept)
