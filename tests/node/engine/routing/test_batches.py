"""A batch goes out in parts, and its client gets one answer."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import Any

import pytest

from stator_core.errors import (
    InternalServerError,
    ReplicatedWriteConflictException,
    ResourceNotFoundException,
    ServiceUnavailable,
    ThrottlingException,
    TransactionConflictException,
    ValidationException,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import Scattered
from stator_node.engine.routing.batches import merge_batch
from stator_node.pending import Pending, failed
from support import virtual_hosts
from support.small_cluster import SmallCluster

CAPACITY = {"ReturnConsumedCapacity": "TOTAL"}


def item(number: int) -> dict:
    return {"pk": {"S": f"key-{number}"}, "n": {"N": str(number)}}


def intercept(cluster: SmallCluster, error_of=lambda _body: None) -> Counter:
    """Count the gateway's calls by their codes, and fail those for whose body there is an error."""
    send, codes = cluster.partition_calls.send, Counter()

    def sending(identifier, places, code, body, **how):
        codes[code] += 1
        error = error_of(body)
        return failed(error) if error else send(identifier, places, code, body, **how)

    cluster.partition_calls.send = sending
    return codes


async def write(cluster: SmallCluster, numbers: range, **more: str) -> dict:
    puts = [{"PutRequest": {"Item": item(n)}} for n in numbers]
    return await cluster.execute("BatchWriteItem", RequestItems={"Music": puts}, **more)


async def stored(cluster: SmallCluster) -> list[int]:
    page = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
    return sorted(int(each["n"]["N"]) for each in page["Items"])


def test_plain_puts_take_the_plain_path_and_other_writes_go_by_partition() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.create_table("Other")
            await cluster.split_in_two(child_id=9)
            codes = intercept(cluster)
            assert await write(cluster, range(10)) == {"UnprocessedItems": {}}
            assert codes == {OperationCode.PLAIN_PUT: 10}
            codes.clear()
            puts = [{"PutRequest": {"Item": item(n)}} for n in (1, 2)]
            delete = {"DeleteRequest": {"Key": {"pk": {"S": "key-0"}}}}
            mixed = {"Music": [delete], "Other": puts}
            answer = await cluster.execute("BatchWriteItem", RequestItems=mixed)
            assert answer == {"UnprocessedItems": {}}
            assert codes == {OperationCode.PLAIN_PUT: 2, OperationCode.BATCH_WRITE_ITEM: 1}
            codes.clear()
            answer = await write(cluster, range(10, 20), **CAPACITY)
            assert answer["ConsumedCapacity"] == [{"TableName": "Music", "CapacityUnits": 10.0}]
            assert codes == {OperationCode.BATCH_WRITE_ITEM: 2}
            assert await stored(cluster) == list(range(1, 20))

    virtual_hosts.run(run())


@pytest.mark.parametrize("more", [{}, CAPACITY], ids=["plain", "usual"])
def test_only_a_locked_item_goes_back_and_an_unknown_outcome_is_not_sent_again(more: dict) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            errors = {b"key-2": TransactionConflictException(), b"key-7": InternalServerError()}
            codes = intercept(
                cluster, lambda body: next((errors[k] for k in errors if k in body), None)
            )
            answer = await write(cluster, range(4), **more)
            assert answer["UnprocessedItems"] == {"Music": [{"PutRequest": {"Item": item(2)}}]}
            assert await stored(cluster) == [0, 1, 3]
            codes.clear()
            with pytest.raises(InternalServerError):
                await write(cluster, range(7, 8), **more)
            assert codes.total() == 1

    virtual_hosts.run(run())


def test_the_keys_of_an_unavailable_partition_come_back_unprocessed() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.split_in_two()
            await write(cluster, range(10))
            intercept(cluster, lambda body: ServiceUnavailable() if b"key-1" in body else None)
            keys = [{"pk": item(n)["pk"]} for n in range(10)]
            asked = {"Music": {"Keys": keys, "ConsistentRead": True}}
            answer = await cluster.execute("BatchGetItem", RequestItems=asked)

            found, left = answer["Responses"]["Music"], answer["UnprocessedKeys"]["Music"]["Keys"]
            assert found
            assert keys[1] in left
            assert sorted(({"pk": each["pk"]} for each in found + left), key=str) == keys
            with pytest.raises(ServiceUnavailable):
                await cluster.execute("BatchGetItem", RequestItems=answer["UnprocessedKeys"])

    virtual_hosts.run(run())


@pytest.mark.parametrize(
    "error",
    [
        ServiceUnavailable,
        ReplicatedWriteConflictException,
        ResourceNotFoundException,
        ValidationException,
    ],
)
def test_a_batch_that_was_written_in_part_does_not_say_that_nothing_was_begun(error) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            intercept(cluster, lambda body: error() if b"key-1" in body else None)
            answer = await write(cluster, range(3))
            assert answer["UnprocessedItems"] == {"Music": [{"PutRequest": {"Item": item(1)}}]}
            assert await stored(cluster) == [0, 2]
            with pytest.raises(error):
                await write(cluster, range(10, 12))

    virtual_hosts.run(run())


def test_a_part_that_a_split_has_divided_is_sent_again() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.split_in_two()
            errors = iter([Scattered()])
            intercept(cluster, lambda _: next(errors, None))
            assert (await write(cluster, range(10), **CAPACITY))["UnprocessedItems"] == {}
            assert await stored(cluster) == list(range(10))

    virtual_hosts.run(run())


@pytest.mark.parametrize("more", [{}, CAPACITY], ids=["plain", "usual"])
def test_what_a_partition_is_throttled_for_goes_back_unless_it_is_all(
    monkeypatch: pytest.MonkeyPatch, more: dict
) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.split_in_two()
            throttled = {1}
            send = cluster.partition_calls.send

            def slow(identifier: int, places: list[int], *rest: Any, **how: Any) -> Pending[bytes]:
                partition = cluster.view.partition_of(identifier, places[0])
                if partition is None or partition.partition_id not in throttled:
                    return send(identifier, places, *rest, **how)
                refused: Pending[bytes] = Pending()
                refused.fail(ThrottlingException("an index is behind"))
                return refused

            monkeypatch.setattr(cluster.partition_calls, "send", slow)
            puts = [{"PutRequest": {"Item": item(n)}} for n in range(20)]
            answer = await cluster.execute("BatchWriteItem", RequestItems={"Music": puts}, **more)
            left = answer["UnprocessedItems"]["Music"]
            assert 0 < len(left) < len(puts)
            assert all(each in puts for each in left)
            throttled.add(2)
            with pytest.raises(ThrottlingException):
                await cluster.execute("BatchWriteItem", RequestItems={"Music": puts}, **more)
            throttled.clear()
            answer = await cluster.execute("BatchWriteItem", RequestItems={"Music": left})
            assert answer["UnprocessedItems"] == {}
            scanned = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert scanned["Count"] == len(puts)

    virtual_hosts.run(run())


def test_parts_of_a_batch_become_one_answer() -> None:
    capacity = {"TableName": "T", "CapacityUnits": 1.0}
    parts = [
        {
            "Responses": {"T": [1]},
            "UnprocessedKeys": {"T": {"Keys": ["a"], "ConsistentRead": True}},
            "ConsumedCapacity": [capacity],
        },
        {
            "Responses": {"T": [2], "U": [3]},
            "UnprocessedKeys": {"T": {"Keys": ["b"], "ConsistentRead": True}},
            "ConsumedCapacity": [capacity],
        },
    ]

    merged = merge_batch(parts)

    assert merged == (
        b'{"Responses":{"T":[1,2],"U":[3]},'
        b'"UnprocessedKeys":{"T":{"Keys":["a","b"],"ConsistentRead":true}},'
        b'"ConsumedCapacity":[{"TableName":"T","CapacityUnits":2.0}]}'
    )


@pytest.mark.parametrize(
    "operation, wrong",
    [
        ("BatchGetItem", {"Keys": [item(1)]}),
        ("BatchWriteItem", [{"DeleteRequest": {"Key": item(1)}}]),
    ],
)
def test_a_batch_finds_all_its_tables_before_it_looks_at_a_key(operation, wrong) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            with pytest.raises(ResourceNotFoundException):
                await cluster.execute(operation, RequestItems={"Music": wrong, "Nothing": wrong})

    virtual_hosts.run(run())


def test_a_batch_reads_a_number_in_two_spellings_as_one_process_does() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            number = [{"AttributeName": "pk", "AttributeType": "N"}]
            await cluster.create_table(AttributeDefinitions=number)
            one = {"pk": {"N": "1"}}
            await cluster.execute("PutItem", TableName="Music", Item=one)
            wanted = {"Keys": [one, {"pk": {"N": "1.0"}}], "ConsistentRead": True}
            answer = await cluster.execute("BatchGetItem", RequestItems={"Music": wanted})
            assert answer["Responses"] == {"Music": [one, one]}

    virtual_hosts.run(run())


def test_large_items_are_written_in_portions_and_read_whole_through_a_split() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            items = [item(n) | {"text": {"S": "x" * 300_000}} for n in range(6)]
            codes, puts = intercept(cluster), [{"PutRequest": {"Item": each}} for each in items]
            answer = await cluster.execute(
                "BatchWriteItem", RequestItems={"Music": puts}, **CAPACITY
            )
            assert codes == {OperationCode.BATCH_WRITE_ITEM: 6}
            assert answer["ConsumedCapacity"][0]["CapacityUnits"] == 6 * 293
            wanted = {"Keys": [{"pk": each["pk"]} for each in items], "ConsistentRead": True}
            reading = cluster.execute("BatchGetItem", RequestItems={"Music": wanted})
            answer, _ = await asyncio.gather(reading, cluster.split_in_two(child_id=9))
            assert sorted(int(each["n"]["N"]) for each in answer["Responses"]["Music"]) == [
                *range(6)
            ]

    virtual_hosts.run(run())
