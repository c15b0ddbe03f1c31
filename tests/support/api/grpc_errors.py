"""Reads the error of a unary call as a client does, with only the contract's types."""

from __future__ import annotations

from typing import Any

from google.protobuf.json_format import MessageToDict

from stator_core import errors
from stator_node.api.generated.stator.v1 import data_pb2


def detail_of(status: bytes) -> data_pb2.DynamoDBErrorDetail:
    """`status` is the trailing metadata `grpc-status-details-bin`."""
    detail = data_pb2.DynamoDBErrorDetail()
    assert any(packed.Unpack(detail) for packed in data_pb2.ErrorStatus.FromString(status).details)
    return detail


def unpack(status: bytes) -> errors.DynamoDBError:
    """The exception that the server raised, with binary values as bytes."""
    detail = detail_of(status)
    members: dict[str, Any] = {}
    if detail.HasField("item"):
        members["Item"] = _item(detail.item)
    if detail.cancellation_reasons:
        members["CancellationReasons"] = [
            _reason(reason, detail.common_cancellation_code)
            for reason in detail.cancellation_reasons
        ]
    if detail.throttling_reasons:
        members["ThrottlingReasons"] = list(map(MessageToDict, detail.throttling_reasons))
    if detail.items_omitted:
        members["ItemsOmitted"] = True
    message = detail.message if detail.HasField("message") else None
    return getattr(errors, detail.type.partition("#")[2])(message, **members)


def error_of(failed: Any) -> errors.DynamoDBError:
    """The same for a failed call."""
    return unpack(dict(failed.trailing_metadata())["grpc-status-details-bin"])


def _reason(reason: data_pb2.CancellationReason, common_code: str) -> dict[str, Any]:
    told: dict[str, Any] = {"Code": reason.code or common_code}
    if reason.HasField("message"):
        told["Message"] = reason.message
    if reason.HasField("item"):
        told["Item"] = _item(reason.item)
    return told


def _item(item: data_pb2.AttributeMap) -> dict[str, Any]:
    return {name: _value(value) for name, value in item.attributes.items()}


def _value(value: data_pb2.AttributeValue) -> dict[str, Any]:
    kind = value.WhichOneof("value")
    content = getattr(value, kind)
    if kind == "m":
        content = _item(content)
    elif kind == "l":
        content = [_value(element) for element in content.values]
    elif kind in ("ss", "ns", "bs"):
        content = list(content.values)
    return {kind.upper(): content}
