"""Every error of a unary call passes nginx with its default limits, beside a request id."""

from __future__ import annotations

import contextlib

import grpc
import pytest

from stator_node.api.generated.stator.v1 import data_pb2
from support.api.grpc_calls import call, item
from support.api.grpc_errors import detail_of
from support.api.nginx import running_nginx
from support.blackbox import Connection, Stator, boto3_client, wait_until_active
from support.table_bodies import attributes, keys

pytestmark = pytest.mark.long

FALSE_CONDITION = {
    "table_name": "Music",
    "condition_expression": "attribute_not_exists(pk)",
    "return_values_on_condition_check_failure": (
        data_pb2.RETURN_VALUES_ON_CONDITION_CHECK_FAILURE_ALL_OLD
    ),
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Its audit gives each of these calls a request id."""
    audit = "--audit=stdout", "--audit-data=writes,refusals"
    server = Stator(tmp_path_factory.mktemp("server"), *audit).start()
    with contextlib.closing(boto3_client(server.url)) as client:
        client.create_table(
            TableName="Music",
            AttributeDefinitions=attributes(pk="S"),
            KeySchema=keys("pk"),
            BillingMode="PAY_PER_REQUEST",
        )
        wait_until_active(client, "Music")
    yield server
    server.kill()


@contextlib.contextmanager
def channel_through_nginx(server, folder, directives="", options=()):
    with (
        running_nginx(folder, server.grpc_port, directives=directives) as nginx,
        grpc.secure_channel(nginx.address, nginx.credentials, options) as channel,
    ):
        yield channel


@pytest.fixture
def channel(server, tmp_path):
    with channel_through_nginx(server, tmp_path) as channel:
        yield channel


def store(server, key, size):
    stored = {"pk": {"S": key}, "text": {"S": "x" * size}}
    with contextlib.closing(Connection(server.url)) as connection:
        assert connection.call("PutItem", {"TableName": "Music", "Item": stored}).error is None


def refusal(channel, operation, request, **options) -> data_pb2.DynamoDBErrorDetail:
    with pytest.raises(grpc.RpcError) as refused:
        call(channel, operation, request, **options)
    trailing = dict(refused.value.trailing_metadata())
    assert "x-amzn-requestid" in trailing, refused.value.details()
    return detail_of(trailing["grpc-status-details-bin"])


def test_a_failed_condition_has_its_old_item_or_says_that_it_is_left_out(server, channel):
    has_item = {}
    for size in (10, *range(2_400, 2_600, 3), 3_500, 20_000, 400_000):
        store(server, "a", size)
        put = data_pb2.PutItemRequest(item=item("a"), **FALSE_CONDITION)

        detail = refusal(channel, "PutItem", put)

        assert detail.error_type == data_pb2.ERROR_TYPE_CONDITIONAL_CHECK_FAILED
        assert detail.HasField("item") != detail.items_omitted
        has_item[size] = detail.HasField("item")
    assert has_item[2_400] and not has_item[2_598]  # So the sizes between have filled the headers.


@pytest.mark.parametrize("failing", [1, 60, 100])
def test_a_hundred_cancellation_codes_arrive(server, channel, failing):
    names = [f"{failing}-{number}" for number in range(100)]
    for name in names[:failing]:
        store(server, name, 100)
    puts = [{"put": {"item": item(name), **FALSE_CONDITION}} for name in names]
    transaction = data_pb2.TransactWriteItemsRequest(transact_items=puts)

    detail = refusal(channel, "TransactWriteItems", transaction)

    assert detail.error_type == data_pb2.ERROR_TYPE_TRANSACTION_CANCELED
    codes = ["ConditionalCheckFailed"] * failing + ["None"] * (100 - failing)
    assert [reason.code for reason in detail.cancellation_reasons] == codes
    assert detail.cancellation_reasons[0].HasField("item") == (failing == 1)


@pytest.mark.parametrize("letter", ["x", "%", "é", "😀", "\n", "~"], ids=ascii)
@pytest.mark.parametrize("count", [200, 1_000])
def test_a_text_that_shows_a_long_value_arrives(channel, letter, count):
    put = data_pb2.PutItemRequest(table_name="!" + letter * count, item=item("a"))

    detail = refusal(channel, "PutItem", put)

    assert detail.error_type == data_pb2.ERROR_TYPE_VALIDATION
    assert letter * 30 in detail.message


def test_a_client_gets_a_large_item_if_it_and_the_proxy_allow_it(server, tmp_path):
    store(server, "large", 400_000)
    put = data_pb2.PutItemRequest(item=item("large"), **FALSE_CONDITION)
    options = [("grpc.max_metadata_size", 1_000_000)]

    with channel_through_nginx(server, tmp_path, "grpc_buffer_size 1m;", options) as channel:
        detail = refusal(channel, "PutItem", put, metadata=[("x-stator-error-bytes-max", "500000")])

    assert len(detail.item.attributes["text"].s) == 400_000
