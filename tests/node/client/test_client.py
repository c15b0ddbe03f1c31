"""The asynchronous client: DynamoDB's dicts and exceptions."""

from __future__ import annotations

import asyncio
import inspect
import re
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from stator_core import errors
from stator_node.client import BlockingClient, Client, NotInContract
from stator_node.client.generated.shapes import OPERATIONS
from stator_node.pending import Pending
from support.api.small_table import TABLE, SmallTable, running_endpoint

Scenario = Callable[[Client], Awaitable[None]]
ITEM = {"pk": {"S": "a"}, "data": {"B": b"\x00\xff"}, "sizes": {"NS": ["1", "2"]}, "m": {"M": {}}}


def serve(table: SmallTable, scenario: Scenario) -> None:
    """Run the scenario with a client of a server of its own."""

    async def run() -> None:
        async with (
            running_endpoint(table) as (_, address),
            Client(address, tls=False, chance=lambda: 0.0) as client,
        ):
            await scenario(client)

    asyncio.run(run())


def put(client: Client, key: str, **members: Any) -> Awaitable[dict[str, Any]]:
    return client.put_item(TableName=TABLE, Item={"pk": {"S": key}}, **members)


# ---------------------------------------------------------------------------------- dicts in, out


def test_an_item_returns_as_it_was_put() -> None:
    async def scenario(client: Client) -> None:
        assert await client.put_item(TableName=TABLE, Item=ITEM) == {}
        answer = await client.get_item(TableName=TABLE, Key={"pk": {"S": "a"}})
        assert answer == {"Item": ITEM}

    serve(SmallTable(), scenario)


def test_an_absent_item_is_not_an_empty_one() -> None:
    async def scenario(client: Client) -> None:
        await put(client, "a")
        absent = await client.get_item(TableName=TABLE, Key={"pk": {"S": "b"}})
        empty = await client.get_item(
            TableName=TABLE, Key={"pk": {"S": "a"}}, ProjectionExpression="other"
        )
        assert (absent, empty) == ({}, {"Item": {}})

    serve(SmallTable(), scenario)


def test_every_operation_has_a_method_of_its_name() -> None:
    table = SmallTable()
    table.operations = frozenset(OPERATIONS)
    answer: Pending[bytes] = Pending()
    answer.resolve(b"{}")
    table.later.extend([answer] * len(OPERATIONS))

    async def scenario(client: Client) -> None:
        for name in OPERATIONS:
            method = getattr(client, re.sub("(?<!^)(?=[A-Z])", "_", name).lower())
            assert inspect.iscoroutinefunction(method)
            await method()

    serve(table, scenario)
    assert len(OPERATIONS) == 66
    assert [name for name, _, _ in table.asked] == list(OPERATIONS)


def test_both_clients_have_the_same_methods_with_docstrings() -> None:
    public = [name for name in dir(Client) if not name.startswith("_")]

    assert public == [name for name in dir(BlockingClient) if not name.startswith("_")]
    assert [name for name in public if not getattr(Client, name).__doc__] == []


def test_a_count_has_no_items_as_dynamodb_leaves_them_out() -> None:
    async def scenario(client: Client) -> None:
        assert await client.scan(TableName=TABLE) == {"Items": [], "Count": 0, "ScannedCount": 0}
        assert await client.scan(TableName=TABLE, Select="COUNT") == {
            "Count": 0,
            "ScannedCount": 0,
        }

    serve(SmallTable(), scenario)


@pytest.mark.parametrize("pages", [Client.scan_pages, Client.query_pages])
def test_pages_follow_one_another_to_the_end(pages: Any) -> None:
    async def scenario(client: Client) -> None:
        for key in "abcde":
            await put(client, key)
        found = [
            [item["pk"]["S"] for item in page["Items"]]
            async for page in pages(client, TableName=TABLE)
        ]
        assert found == [["a", "b"], ["c", "d"], ["e"]]

    serve(SmallTable(), scenario)


# ----------------------------------------------------------------------------------------- errors


def test_an_error_is_the_exception_that_the_core_raised() -> None:
    table = SmallTable()
    table.errors.append(
        errors.ConditionalCheckFailedException(
            "The conditional request failed", Item={"pk": {"B": "AA=="}}
        )
    )

    async def scenario(client: Client) -> None:
        with pytest.raises(errors.ConditionalCheckFailedException) as failed:
            await put(client, "a", ReturnValuesOnConditionCheckFailure="ALL_OLD")
        assert failed.value.message == "The conditional request failed"
        assert failed.value.members == {"Item": {"pk": {"B": b"\0"}}}

    serve(table, scenario)


@pytest.mark.long
@pytest.mark.parametrize(
    "old",
    [
        {"pk": {"S": "x" * 400_000}},
        {"l": {"L": [{"M": {"a": {"NULL": True}}}] * 80_000}},
    ],
    ids=["one value", "many values"],
)
def test_the_largest_item_of_a_failed_condition_arrives(old: dict[str, Any]) -> None:
    table = SmallTable()
    table.errors.append(errors.ConditionalCheckFailedException("failed", Item=old))

    async def scenario(client: Client) -> None:
        with pytest.raises(errors.ConditionalCheckFailedException) as failed:
            await put(client, "a")
        assert failed.value.members["Item"] == old

    serve(table, scenario)


def test_all_items_of_a_cancellation_arrive() -> None:
    table = SmallTable()
    reasons = [{"Code": "ConditionalCheckFailed", "Item": {"pk": {"S": "x" * 409_598}}}] * 30
    table.errors.append(errors.TransactionCanceledException(CancellationReasons=reasons))

    async def scenario(client: Client) -> None:
        with pytest.raises(errors.TransactionCanceledException) as failed:
            await client.transact_write_items()
        assert failed.value.cancellation_reasons == reasons

    serve(table, scenario)


def test_what_the_contract_cannot_say_is_refused_before_it_is_sent() -> None:
    table = SmallTable()

    async def scenario(client: Client) -> None:
        with pytest.raises(NotInContract, match="'Expect'"):
            await put(client, "a", Expect={})
        with pytest.raises(errors.RequestEntityTooLargeException):
            await put(client, "x" * (16 * 1_048_576))

    serve(table, scenario)
    assert table.asked == []


@pytest.mark.parametrize("operation", ["TransactWriteItems", "ExecuteTransaction"])
def test_the_attempts_of_a_transaction_have_one_token(operation) -> None:
    table = SmallTable()
    table.errors += [errors.ServiceUnavailable(), errors.TransactionInProgressException()]

    async def scenario(client: Client) -> None:
        await client.call(operation, {})

    serve(table, scenario)
    tokens = [body["ClientRequestToken"] for _, body, _ in table.asked]
    assert tokens == [tokens[0]] * 3
