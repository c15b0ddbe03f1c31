"""Both clients' table objects, waiters, pages and errors' details, against a real server."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
from decimal import Decimal

import pytest

from stator_core import errors
from stator_node.client import BlockingClient, Client, to_item
from support import blackbox

KEY = {"Director": "Lang", "Year": 1931}


class Awaited:
    """Lets blocking code use an asynchronous object, so that one test serves both clients."""

    def __init__(self, runner, inner):
        self._runner, self._inner = runner, inner

    def __getattr__(self, name):
        return lambda *args, **options: self._result(getattr(self._inner, name)(*args, **options))

    def __enter__(self):
        self._runner.run(self._inner.__aenter__())
        return self

    def __exit__(self, *error):
        self._runner.run(self._inner.__aexit__(*error))

    def _result(self, result):
        async def listed():
            return [found async for found in result]

        if inspect.isasyncgen(result):
            return self._runner.run(listed())
        if inspect.iscoroutine(result):
            return self._runner.run(result)
        return Awaited(self._runner, result)


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    server = blackbox.Stator(tmp_path_factory.mktemp("stator"), "--table-delay-seconds=0.02")
    yield f"127.0.0.1:{server.start().grpc_port}"
    server.stop()


@pytest.fixture(params=["async", "blocking"])
def ours(request, target):
    with contextlib.closing(asyncio.Runner()) as runner:
        is_async = request.param == "async"
        made = (Client if is_async else BlockingClient)(target, tls=False)
        with Awaited(runner, made) if is_async else made as client:
            yield client


@pytest.fixture
def films(ours):
    ours.create_table(
        TableName="Films",
        AttributeDefinitions=[
            {"AttributeName": "Director", "AttributeType": "S"},
            {"AttributeName": "Year", "AttributeType": "N"},
        ],
        KeySchema=[
            {"AttributeName": "Director", "KeyType": "HASH"},
            {"AttributeName": "Year", "KeyType": "RANGE"},
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    ours.wait_until_table_exists(TableName="Films")
    yield ours.table("Films")
    ours.delete_table(TableName="Films")
    ours.wait_until_table_not_exists(TableName="Films")


def test_what_is_read_is_what_was_put_and_can_be_put_again(films):
    numbers = [10**125, Decimal("1E-130"), Decimal("0." + "9" * 38), -5, {1, Decimal("0.5")}]
    film = KEY | {"B": b"\0", "n": numbers, "m": {"a": [None, True, {"x"}, {b""}, ""]}}

    assert films.get(KEY) is None
    assert films.put(film) == {}
    assert films.put(films.get(KEY), returns="ALL_OLD") == film
    assert films.get(KEY, projection="#b", names={"#b": "B"}, consistent=True) == {"B": b"\0"}
    assert films.delete(KEY, returns="ALL_OLD") == film


def test_a_number_is_never_rounded(films):
    added = films.update(
        KEY, "ADD a :a, b :b", values={":a": 0.1, ":b": 2.0}, returns="UPDATED_NEW"
    )

    assert (repr(added["a"]), repr(added["b"])) == ("Decimal('0.1')", "2")
    with pytest.raises(errors.ValidationException, match="38 significant digits"):
        films.put(KEY | {"a": 10**38 + 1})


def test_errors_have_the_old_item_in_the_form_of_their_call(ours, films):
    film = KEY | {"Poster": b"\xff"}
    films.put(film)
    check = {"TableName": "Films", "Key": to_item(KEY), "ConditionExpression": "Poster = Director"}
    check["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"

    with pytest.raises(errors.ConditionalCheckFailedException) as plain:
        films.delete(KEY, condition="Poster = :p", values={":p": b""}, old_on_failure=True)
    with pytest.raises(errors.ConditionalCheckFailedException) as typed:
        ours.delete_item(**check)
    with pytest.raises(errors.TransactionCanceledException) as cancelled:
        ours.transact_write_items(TransactItems=[{"ConditionCheck": check}])

    assert plain.value.item == film
    assert typed.value.item == cancelled.value.cancellation_reasons[0]["Item"] == to_item(film)


def test_many_items_are_written_and_read_in_batches_and_pages(ours, films):
    items = [{"Director": "Lang", "Year": year} for year in range(130)]
    with films.batch_writer() as writer:
        for item in items:
            writer.put(item)
    with ours.batch_writer("Films") as writer:
        writer.put(to_item(KEY))
        writer.delete({"Director": {"S": "Lang"}, "Year": {"N": "1931.0"}})

    def query(**options):
        return list(films.query("Director = :d", values={":d": "Lang"}, **options))

    assert query(page_size=50) == items
    assert query(descending=True, start_after=items[9], limit=3, page_size=2) == items[8:5:-1]
    late = films.scan(filter="#y > :y", names={"#y": "Year"}, values={":y": 127}, page_size=50)
    assert list(late) == items[128:]
    assert sum(len(list(films.scan(segment=part, total_segments=2))) for part in (0, 1)) == 130
    assert sorted(films.batch_get([*items, KEY]), key=lambda item: item["Year"]) == items
    assert [page["Count"] for page in ours.scan_pages(TableName="Films", Limit=100)] == [100, 30]
