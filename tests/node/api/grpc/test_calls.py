"""gRPC's calls: their answers and errors, whom they believe, and their deadlines."""

from __future__ import annotations

import asyncio
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import grpc
import grpc.aio
import pytest

from stator_core import errors
from stator_node.api import admission
from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc import errors as grpc_errors
from stator_node.api.grpc import signature as grpc_signature
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.server import GrpcServer
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from stator_node.pending import Pending
from support.api.grpc_calls import call, item, refusal, serve, until
from support.api.grpc_errors import error_of, unpack
from support.api.small_table import TABLE, SmallTable, running_endpoint
from support.api.unary_json import serialized

# ---------------------------------------------------------------------------------------- answers


def test_an_item_put_by_one_call_is_read_by_another() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        put = item("a", data=data_pb2.AttributeValue(b=b"\x00\xff"))
        await call(channel, "PutItem", data_pb2.PutItemRequest(table_name=TABLE, item=put))
        key = data_pb2.GetItemRequest(table_name=TABLE, key=item("a"))
        assert (await call(channel, "GetItem", key)).item == put

    serve(SmallTable(), scenario)


def test_the_core_is_asked_in_dynamodbs_json() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        await call(
            channel,
            "UpdateItem",
            data_pb2.UpdateItemRequest(
                table_name=TABLE,
                key=item("a"),
                update_expression="SET #c = :c",
                expression_attribute_names={"#c": "c"},
                expression_attribute_values={":c": data_pb2.AttributeValue(b=b"\0")},
                return_values=data_pb2.RETURN_VALUE_ALL_NEW,
            ),
        )

    serve(table, scenario)
    body = {
        "TableName": TABLE,
        "Key": {"pk": {"S": "a"}},
        "UpdateExpression": "SET #c = :c",
        "ExpressionAttributeNames": {"#c": "c"},
        "ExpressionAttributeValues": {":c": {"B": "AA=="}},
        "ReturnValues": "ALL_NEW",
    }
    ((operation, asked, caller),) = table.asked
    assert (operation, asked) == ("UpdateItem", body)
    assert replace(caller, endpoint="") == Caller("anonymous", "000000000000", "us-east-1")


def test_the_caller_reached_the_address_that_the_server_listens_on() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        await call(channel, "DescribeEndpoints")

    serve(table, scenario)
    assert table.asked[0][2].endpoint.startswith("127.0.0.1:")


@pytest.mark.parametrize("name", OPERATIONS)
def test_every_operation_of_the_contract_reaches_the_core(name: str) -> None:
    table = SmallTable()
    table.later.append(resolved(b"{}"))

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        await call(channel, name)

    serve(table, scenario)
    assert [operation for operation, _, _ in table.asked] == [name]


def test_an_empty_body_is_an_answer() -> None:
    """DynamoDB answers TagResource with no body at all."""

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        assert await call(channel, "TagResource") == data_pb2.TagResourceResponse()

    serve(SmallTable(), scenario)


def test_an_answer_that_comes_later_is_waited_for() -> None:
    table = SmallTable()
    pending: Pending[bytes] = Pending()
    table.later.append(pending)

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        waiting = call(channel, "DescribeLimits")
        await until(lambda: table.asked)
        assert endpoint.load_services().calls.requests_under_way == 1
        pending.resolve(b'{"TableMaxReadCapacityUnits": 40000}')
        assert (await waiting).table_max_read_capacity_units == 40_000

    serve(table, scenario)


# ----------------------------------------------------------------------------------------- errors


@pytest.mark.parametrize("cls", grpc_errors.STATUS_OF, ids=lambda cls: cls.__name__)
def test_every_error_has_its_status_and_its_details(cls: type[errors.DynamoDBError]) -> None:
    table = SmallTable()
    table.errors.append(cls("no"))

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "PutItem"))
        assert error.code() is grpc_errors.STATUS_OF[cls]
        assert error.details() == "no"
        details = dict(error.trailing_metadata())[grpc_errors.STATUS_DETAILS]
        returned = unpack(details)
        assert (type(returned), returned.message) == (cls, "no")

    serve(table, scenario)


def test_an_error_that_comes_later_is_an_error_too() -> None:
    table = SmallTable()
    pending: Pending[bytes] = Pending()
    pending.fail(errors.ConditionalCheckFailedException("The conditional request failed"))
    table.later.append(pending)

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "PutItem"))
        assert error.code() is grpc.StatusCode.FAILED_PRECONDITION

    serve(table, scenario)


def test_a_bug_is_logged_and_answered_without_its_text(caplog: pytest.LogCaptureFixture) -> None:
    table = SmallTable()
    table.errors.append(RuntimeError("a secret of ours"))

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "PutItem"))
        assert (error.code(), error.details()) == (
            grpc.StatusCode.INTERNAL,
            "Internal server error",
        )

    serve(table, scenario)
    assert "a secret of ours" in caplog.text


@pytest.mark.parametrize(
    "asked,omitted",
    [
        (None, True),
        ("nonsense", True),
        ("-1", True),
        ("9" * 99, True),
        ("65536", False),
    ],
)
def test_an_error_is_as_large_as_the_client_can_receive(asked: str | None, omitted: bool) -> None:
    table = SmallTable()
    old = {"pk": {"S": "x" * 6_000}}
    table.errors.append(errors.ConditionalCheckFailedException("failed", Item=old))
    metadata = ((grpc_errors.ERROR_BYTES_MAX, asked),) if asked else ()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "PutItem", metadata=metadata))
        details = dict(error.trailing_metadata())[grpc_errors.STATUS_DETAILS]
        returned = unpack(details)
        assert returned.members.get("Item") == (None if omitted else old)

    serve(table, scenario)


def test_bytes_that_are_no_message_are_a_serialization_error() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(channel.unary_unary(OPERATIONS["PutItem"].method)(b"\xff\xff"))
        assert error.code() is grpc.StatusCode.INVALID_ARGUMENT

    serve(SmallTable(), scenario)


def test_an_item_too_deep_for_protobuf_is_refused_in_dynamodbs_words() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        value: dict[str, Any] = {"S": "x"}
        for _ in range(60):
            value = {"M": {"a": value}}
        deep = serialized(data_pb2.PutItemRequest, {"TableName": TABLE, "Item": {"deep": value}})
        error = await refusal(channel.unary_unary(OPERATIONS["PutItem"].method)(deep))
        assert error.code() is grpc.StatusCode.INVALID_ARGUMENT
        assert (error.details() or "").startswith("Nesting Levels have exceeded supported limits")

    serve(SmallTable(), scenario)


def test_an_operation_that_the_core_lacks_is_unimplemented() -> None:
    table = SmallTable()
    table.operations = frozenset({"GetItem"})

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "PutItem"))
        assert error.code() is grpc.StatusCode.UNIMPLEMENTED

    serve(table, scenario)
    assert table.asked == []


# --------------------------------------------------------------------------------- authentication


def test_with_access_keys_only_signed_calls_are_believed() -> None:
    table = SmallTable()
    key = AccessKey("AKID", "secret")
    clock = ManualClock()
    signed = grpc_signature.sign(key, OPERATIONS["DescribeLimits"].method, b"", clock.now())

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        await call(channel, "DescribeLimits", metadata=signed)
        unsigned = await refusal(call(channel, "DescribeLimits"))
        assert type(error_of(unsigned)) is errors.MissingAuthenticationTokenException
        clock.advance(1_000)
        late = await refusal(call(channel, "DescribeLimits", metadata=signed))
        assert type(error_of(late)) is errors.InvalidSignatureException

    serve(table, scenario, AccessKeys({"AKID": key}), clock=clock)
    ((_, _, caller),) = table.asked  # A refused request is not executed.
    assert replace(caller, endpoint="") == Caller("AKID", "000000000000", "us-east-1")


def test_an_unauthenticated_client_is_refused_before_the_request_is_read() -> None:
    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(channel.unary_unary(OPERATIONS["PutItem"].method)(b"\xff\xff"))
        assert error.code() is grpc.StatusCode.UNAUTHENTICATED

    serve(SmallTable(), scenario, AccessKeys({"AKID": AccessKey("AKID", "secret")}))


def test_where_any_key_is_accepted_the_claimed_one_is_the_callers() -> None:
    table = SmallTable()

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        await call(channel, "DescribeLimits", metadata=((grpc_signature.ACCESS_KEY, "mine"),))

    serve(table, scenario)
    assert table.asked[0][2].access_key == "mine"


def test_a_changed_file_of_access_keys_is_taken_over(tmp_path: Path) -> None:
    path = tmp_path / "keys"
    path.touch(mode=0o600)
    path.write_text("AKIAOTHER other\n")
    clock = ManualClock()
    table = SmallTable()
    method = OPERATIONS["DescribeLimits"].method
    signed = grpc_signature.sign(AccessKey("AKID", "secret"), method, b"", clock.now())

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "DescribeLimits", metadata=signed))
        assert type(error_of(error)) is errors.UnrecognizedClientException
        path.write_text("AKID secret\n")
        clock.advance(2)
        await call(channel, "DescribeLimits", metadata=signed)

    serve(table, scenario, AccessKeys.from_file(path), clock=clock)
    assert len(table.asked) == 1


# --------------------------------------------------------------------------------------- deadlines


def test_a_request_whose_deadline_passed_is_not_begun() -> None:
    table = SmallTable()

    class Frozen(ManualClock):
        def monotonic(self):
            time.sleep(0.15)  # while the caller is identified
            return super().monotonic()

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        await channel.channel_ready()
        error = await refusal(call(channel, "DescribeLimits", timeout=0.2))
        assert error.code() is grpc.StatusCode.DEADLINE_EXCEEDED
        await until(lambda: endpoint.load_services().calls.requests_under_way == 0)

    serve(table, scenario, clock=Frozen())
    assert table.asked == []


def test_a_wait_ends_at_the_callers_deadline() -> None:
    table = SmallTable()
    table.later.append(Pending())

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "DescribeLimits", timeout=0.05))
        assert error.code() is grpc.StatusCode.DEADLINE_EXCEEDED
        await until(lambda: endpoint.load_services().calls.requests_under_way == 0)

    serve(table, scenario)


def test_a_wait_without_a_deadline_ends_too() -> None:
    table = SmallTable()
    table.later.append(Pending())

    async def scenario(_: GrpcServer, channel: grpc.aio.Channel) -> None:
        error = await refusal(call(channel, "DescribeLimits"))
        assert error.code() is grpc.StatusCode.DEADLINE_EXCEEDED
        assert "a write may have happened" in (error.details() or "")

    serve(table, scenario, limits=GrpcLimits(wait_seconds_max=0.05))


# --------------------------------------------------------------------------------------- admission


def get(table_name: str) -> data_pb2.GetItemRequest:
    return data_pb2.GetItemRequest(table_name=table_name, key=item("a"))


def test_calls_wait_by_table_and_those_beyond_get_https_refusal(monkeypatch) -> None:
    monkeypatch.setattr(admission, "UNDER_WAY_MAX", 1)
    monkeypatch.setattr(admission, "WAITING_MAX", 1)
    monkeypatch.setattr(admission, "STALL_TICKS", -1)
    monkeypatch.setattr(admission, "TICK_SECONDS", 0.002)
    table, stuck = SmallTable(), Pending()
    table.later += [stuck, stuck]

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        queues, taken = endpoint.load_services().calls.admission, []
        for count in (1, 2, 3):  # at once, from the queue, and not yet
            taken.append(call(channel, "GetItem", get("Flood")))
            await until(lambda count=count: len(table.asked) == min(count, 2))
        await until(lambda: queues.waiting == 1)
        error = await refusal(call(channel, "GetItem", get("Flood")))
        assert error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        assert type(error_of(error)) is errors.ThrottlingException
        assert (queues.waiting, queues.shed, len(table.asked)) == (1, 1, 2)
        await call(channel, "GetItem", get("Other"))
        stuck.resolve(b"{}")
        await asyncio.gather(*taken)

    serve(table, scenario)


def test_a_cancelled_call_counts_as_a_load_until_the_executor_has_ended() -> None:
    table, stuck = SmallTable(), Pending()
    table.later.append(stuck)

    async def scenario(endpoint: GrpcServer, channel: grpc.aio.Channel) -> None:
        calls, waiting = endpoint.load_services().calls, call(channel, "DescribeLimits")
        await until(lambda: table.asked)
        waiting.cancel()
        await until(lambda: calls.requests_under_way == 0)
        assert len(calls.admission.room().counted) == 1
        stuck.resolve(b"{}")
        assert len(calls.admission.room().counted) == 0

    serve(table, scenario)


@pytest.mark.long
def test_four_thousand_calls_at_once_are_all_served(monkeypatch) -> None:
    # A machine that needs seconds to hand them over would rightly count as overloaded.
    monkeypatch.setattr(admission, "WAIT_TICKS", 1_000)
    table, stuck = SmallTable(), Pending()
    table.later += [stuck] * 4_000

    async def run() -> None:
        async with running_endpoint(table) as (endpoint, address):
            own = [("grpc.use_local_subchannel_pool", 1)]
            channels = [grpc.aio.insecure_channel(address, own) for _ in range(4)]
            answers = [call(channel, "DescribeLimits") for channel in channels * 1_000]
            calls = endpoint.load_services().calls
            await until(lambda: calls.requests_under_way == 4_000 or answers[-1].done())
            stuck.resolve(b"{}")
            await asyncio.gather(*answers)
            await asyncio.gather(*(channel.close() for channel in channels))

    asyncio.run(run())
    assert len(table.asked) == 4_000


def resolved(value: bytes) -> Pending[bytes]:
    pending: Pending[bytes] = Pending()
    pending.resolve(value)
    return pending
