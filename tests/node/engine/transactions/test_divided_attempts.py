"""A heavy transaction reaches its partitions in small steps, and is still atomic."""

from __future__ import annotations

import asyncio

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.scheduler import running_scheduler
from support.engine.two_tables import HOME, add, codes_of, on_two_tables, put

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
