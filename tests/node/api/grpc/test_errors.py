"""Every DynamoDB error has its status, travels whole, and never breaks a call by its size."""

from __future__ import annotations

import base64
import re
from pathlib import Path

import grpc
import pytest
from google.rpc import error_details_pb2, status_pb2
from hypothesis import example, given
from hypothesis import strategies as st

from stator_core import errors
from stator_core.errors import DynamoDBError
from stator_core.requests.transactions.actions import cancelled
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.errors import (
    DETAIL_BYTES_CEILING,
    DETAIL_BYTES_DEFAULT,
    STATUS_OF,
    TEXT_BYTES_MAX,
    pack,
    status_of,
)
from support.api.grpc_errors import detail_of, unpack

NGINX_BYTES_MAX = 4_096  # for the names and values of an answer's headers together
CODES = [
    "None",
    "ConditionalCheckFailed",
    "DuplicateItem",
    "ItemCollectionSizeLimitExceeded",
    "ProvisionedThroughputExceeded",
    "RequestLimitExceeded",
    "ThrottlingError",
    "TransactionConflict",
    "ValidationError",
]


def header_bytes(code: grpc.StatusCode, text: str, details: bytes) -> int:
    """tests/node/api/grpc/test_behind_nginx.py shows that nginx counts no more."""
    headers = {
        ":status": "200",
        "content-type": "application/grpc",
        "grpc-status": str(code.value[0]),
        "grpc-message": re.sub(rb"[^ -$&-~]", b"%00", text.encode()),
        "grpc-status-details-bin": base64.b64encode(details),
        "x-amzn-requestid": "0" * 52,
    }
    return sum(len(name) + len(value) for name, value in headers.items())


def test_every_error_class_has_a_row() -> None:
    """A class without one would be answered UNKNOWN, which no client can act on."""
    classes = {
        cls
        for cls in vars(errors).values()
        if isinstance(cls, type) and issubclass(cls, DynamoDBError) and cls is not DynamoDBError
    }
    assert classes == set(STATUS_OF)


def test_the_contract_has_a_type_for_every_error_class_and_no_other() -> None:
    told = {
        cls: detail_of(pack(cls("no"), "PutItem", DETAIL_BYTES_DEFAULT)[2]).error_type
        for cls in STATUS_OF
    }

    assert sorted([0, *told.values()]) == sorted(data_pb2.ErrorType.values())
    assert told[errors.TransactionCanceledException] == data_pb2.ERROR_TYPE_TRANSACTION_CANCELED


def test_the_contracts_status_reads_what_the_standard_one_does() -> None:
    details = pack(errors.ValidationException("no"), "PutItem", DETAIL_BYTES_DEFAULT)[2]
    ours, standard = data_pb2.ErrorStatus.FromString(details), status_pb2.Status.FromString(details)

    assert (ours.code, ours.message) == (standard.code, standard.message) == (3, "no")
    assert list(ours.details) == list(standard.details)


def test_a_refined_error_has_the_status_of_what_it_refines() -> None:
    class ValueRefused(errors.ValidationException):
        pass

    assert status_of(ValueRefused("no")) is grpc.StatusCode.INVALID_ARGUMENT
    assert status_of(DynamoDBError("?")) is grpc.StatusCode.UNKNOWN


@pytest.mark.parametrize("cls", STATUS_OF, ids=lambda cls: cls.__name__)
def test_an_error_returns_as_itself(cls: type[DynamoDBError]) -> None:
    members = {"Item": {"pk": {"B": "AA=="}}, "ThrottlingReasons": [{"reason": "r"}]}
    error = cls("Grüße", **members)

    code, _, details = pack(error, "PutItem", DETAIL_BYTES_DEFAULT)
    returned = unpack(details)

    assert code is STATUS_OF[cls]
    assert type(returned) is cls
    assert returned.message == "Grüße"
    assert returned.members == {
        "Item": {"pk": {"B": b"\0"}},
        "ThrottlingReasons": [{"reason": "r"}],
    }


def test_the_details_say_the_reason_to_clients_that_know_only_grpc() -> None:
    error = errors.ResourceNotFoundException("Requested resource not found")
    code, text, details = pack(error, "GetItem", DETAIL_BYTES_DEFAULT)
    status = status_pb2.Status.FromString(details)
    info = error_details_pb2.ErrorInfo()

    assert status.details[0].Unpack(info)
    assert (status.code, status.message) == (code.value[0], text)
    assert (info.reason, info.domain) == ("ResourceNotFoundException", "dynamodb.stator.dev")
    assert info.metadata == {"operation": "GetItem", "httpStatus": "400"}
    assert detail_of(details).type == ("com.amazonaws.dynamodb.v20120810#ResourceNotFoundException")


def test_an_error_without_words_has_none_after_the_journey() -> None:
    _, text, details = pack(errors.SerializationException(), "PutItem", DETAIL_BYTES_DEFAULT)
    assert text == "SerializationException"
    assert unpack(details).message is None


def test_throttling_reasons_are_found_in_either_spelling() -> None:
    error = errors.ThrottlingException("slow", throttlingReasons=[{"reason": "r", "resource": "a"}])
    returned = unpack(pack(error, "PutItem", DETAIL_BYTES_DEFAULT)[2])
    assert returned.members == {"ThrottlingReasons": [{"reason": "r", "resource": "a"}]}


def test_an_item_too_large_for_headers_is_left_out_and_that_is_said() -> None:
    item = {"pk": {"S": "x" * 10_000}}
    error = errors.ConditionalCheckFailedException("The conditional request failed", Item=item)

    small = detail_of(pack(error, "PutItem", DETAIL_BYTES_DEFAULT)[2])
    large = detail_of(pack(error, "PutItem", DETAIL_BYTES_CEILING)[2])

    assert small.items_omitted
    assert not small.HasField("item")
    assert not large.items_omitted
    assert large.item.attributes["pk"].s == item["pk"]["S"]


def test_items_of_cancelled_transactions_are_left_out_too() -> None:
    reasons = [
        {"Code": "ConditionalCheckFailed", "Item": {"pk": {"S": "x" * 10_000}}},
        {"Code": "None"},
    ]
    error = DynamoDBError("Transaction cancelled", CancellationReasons=reasons)
    detail = detail_of(pack(error, "TransactWriteItems", DETAIL_BYTES_DEFAULT)[2])

    assert [reason.code for reason in detail.cancellation_reasons] == [
        "ConditionalCheckFailed",
        "None",
    ]
    assert not detail.cancellation_reasons[0].HasField("item")
    assert detail.items_omitted


def test_items_are_kept_in_their_order_as_far_as_they_fit() -> None:
    failed = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
    whole = failed | {"Item": {"pk": {"S": "x" * 800}}}
    error = cancelled([whole, None, whole, whole])

    returned = unpack(pack(error, "TransactWriteItems", DETAIL_BYTES_DEFAULT)[2])

    assert returned.message == error.message
    assert returned.members == {
        "CancellationReasons": [whole, {"Code": "None"}, whole, failed],
        "ItemsOmitted": True,
    }


@pytest.mark.parametrize("code", CODES)
@pytest.mark.parametrize("text", ["The conditional request failed", "é" * 5_000], ids=len)
def test_a_hundred_reasons_fit_a_proxys_headers_with_all_their_codes(code, text) -> None:
    error = cancelled([{"Code": code, "Message": text, "Item": {"pk": {"S": "a"}}}] * 100)

    packed = pack(error, "TransactWriteItems", DETAIL_BYTES_DEFAULT)

    assert header_bytes(*packed) <= NGINX_BYTES_MAX
    detail = detail_of(packed[2])
    reasons = detail.cancellation_reasons
    if len(code) <= len("ConditionalCheckFailed"):
        assert [reason.code for reason in reasons] == [code] * 100
    else:
        assert [reason.code for reason in reasons] == [""] * 100
        assert detail.common_cancellation_code == code
    if code == "ValidationError":
        assert reasons[0].message[:30] == text[:30]


@given(st.lists(st.sampled_from(CODES), min_size=1, max_size=9), st.integers(1, 100))
@example(CODES[3:5], 100)
@example([CODES[1], *CODES[3:6], CODES[7]], 100)
def test_any_mixture_of_codes_arrives(mixed: list[str], count: int) -> None:
    codes = (mixed * count)[:count]
    error = cancelled([{"Code": code, "Message": "no"} for code in codes])

    packed = pack(error, "TransactWriteItems", DETAIL_BYTES_DEFAULT)

    assert header_bytes(*packed) <= NGINX_BYTES_MAX
    assert [reason["Code"] for reason in unpack(packed[2]).members["CancellationReasons"]] == codes


def test_an_item_of_any_size_fits_or_is_left_out() -> None:
    for size in range(2_300, 2_700):
        error = errors.ConditionalCheckFailedException("failed", Item={"pk": {"S": "x" * size}})
        packed = pack(error, "PutItem", DETAIL_BYTES_DEFAULT)

        assert header_bytes(*packed) <= NGINX_BYTES_MAX
        assert size > 2_500 or detail_of(packed[2]).HasField("item")


def test_throttling_reasons_arrive_as_far_as_they_fit() -> None:
    reasons = [{"reason": str(number), "resource": "a" * 600} for number in range(20)]
    error = errors.ThrottlingException("slow", throttlingReasons=reasons)

    returned = unpack(pack(error, "BatchWriteItem", DETAIL_BYTES_DEFAULT)[2])

    assert (returned.message, returned.members) == ("slow", {"ThrottlingReasons": reasons[:4]})


@given(
    st.text(st.characters(codec="utf-8", exclude_characters="…"), min_size=1), st.integers(1, 2_000)
)
def test_no_message_makes_the_headers_too_large(text: str, times: int) -> None:
    message = text * times
    code, short, details = pack(errors.ValidationException(message), "Query", DETAIL_BYTES_DEFAULT)

    assert len(short.encode()) <= TEXT_BYTES_MAX
    assert header_bytes(code, short, details) <= NGINX_BYTES_MAX
    beginning, _, end = detail_of(details).message.partition("…")
    assert message.startswith(beginning)
    assert message.endswith(end)


def test_a_text_that_is_cut_keeps_the_rule_at_its_end() -> None:
    error = errors.ValidationException(f"Value '{'x' * 9_000}' is too long")
    _, short, details = pack(error, "BatchWriteItem", DETAIL_BYTES_DEFAULT)

    for text in (short, detail_of(details).message):
        assert text.replace("x", "") == "Value '…' is too long"


def test_the_how_to_tells_the_same_table() -> None:
    page = Path(__file__).resolve().parents[4] / "docs" / "develop" / "grpc.md"
    rows = dict(re.findall(r"^\| ([A-Z_]+) \| (.*) \|$", page.read_text(), re.MULTILINE))
    told = {
        (code, name) for code, names in rows.items() for name in names.split(", ") if name.isalpha()
    }
    assert {(code, name.removesuffix("Exception")) for code, name in told} == {
        (code.name, cls.name().removesuffix("Exception")) for cls, code in STATUS_OF.items()
    }
