"""Converts between Python's dicts and DynamoDB's JSON, which the stream carries.

They differ only in binary, which is bytes here and base64 there, and in times, which are datetimes
here and seconds there. So an answer without either is what orjson has parsed, and is not walked.
"""

from __future__ import annotations

import binascii
import datetime as dt
import functools
import re
import uuid
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import orjson

from stator_core import errors
from stator_core.errors import DynamoDBError
from stator_node.client.checks import checked_request
from stator_node.client.generated.shapes import STRUCTURES, TOKENS
from stator_node.client.wrong_values import TOO_DEEP, NotInContract

# An attribute named B matches too, which costs a walk and no more: that goes by the shapes.
MAY_HAVE_BINARY = re.compile(rb'"BS?"')

Decoder = Callable[[Any], Any]  # takes a part of an answer, which it may change, and returns it


def request_of(operation: str, members: Mapping[str, Any]) -> tuple[dict[str, Any], bytes]:
    """Return a request's checked members, with a token if it takes one, and their JSON."""
    checked = checked_request(operation, members)
    if operation in TOKENS:
        checked.setdefault(TOKENS[operation], str(uuid.uuid4()))
    return checked, json_of(checked)


def json_of(checked: dict[str, Any]) -> bytes:
    """Return the JSON of what `checks.py` has copied."""
    try:
        return orjson.dumps(checked, _encoded, orjson.OPT_PASSTHROUGH_DATETIME)
    except orjson.JSONEncodeError as error:  # It ends at 255 levels, four times what an item has.
        raise NotInContract(TOO_DEEP) from error


def _encoded(value: bytes | dt.datetime) -> str | float:
    if isinstance(value, bytes):
        return binascii.b2a_base64(value, newline=False).decode("ascii")
    return value.timestamp()


def answer_of(operation: str, body: bytes) -> dict[str, Any]:
    """Return the members of an answer."""
    answer: dict[str, Any] = orjson.loads(body) if body else {}  # TagResource answers nothing.
    decode = _decoder(f"{operation}Response", MAY_HAVE_BINARY.search(body) is not None)
    if decode is not None:
        decode(answer)
    return answer


def error_of(body: bytes) -> DynamoDBError:
    """Return the exception for the JSON of an error, with bytes for the binary of its items."""
    members = orjson.loads(body)
    name = members.pop("__type").rpartition("#")[2]
    message = members.pop("message", members.pop("Message", None))
    if "throttlingReasons" in members:  # ThrottlingException alone spells it with a small letter.
        members["ThrottlingReasons"] = members.pop("throttlingReasons")
    for holder in (members, *members.get("CancellationReasons", ())):
        _decode_item(holder.get("Item", {}))
    return _error_class(name)(message, **members)


@functools.cache
def _error_class(name: str) -> type[DynamoDBError]:
    """Return the class of that name, or make one for an error that is newer than this client."""
    known = getattr(errors, name, None)
    if isinstance(known, type) and issubclass(known, DynamoDBError):
        return known
    return type(name, (DynamoDBError,), {})


@functools.cache
def _decoder(kind: str, has_binary: bool) -> Decoder | None:
    """Return the decoder of a kind, or None if nothing in it needs one."""
    if kind == "timestamp":
        return lambda seconds: dt.datetime.fromtimestamp(seconds, dt.UTC)
    if kind == "dict[AttributeValue]":  # Answers have attribute values only in items.
        return _decode_item if has_binary else None
    if kind in STRUCTURES:
        decoders = {
            member: decode
            for member, held in STRUCTURES[kind].items()
            if (decode := _decoder(held, has_binary)) is not None
        }
        return functools.partial(_decode_structure, decoders) if decoders else None
    container, _, held = kind.removesuffix("]").partition("[")
    inner = _decoder(held, has_binary) if held else None
    if inner is None:
        return None
    if container == "list":
        return lambda values: [inner(value) for value in values]
    return lambda values: {name: inner(value) for name, value in values.items()}


def _decode_structure(decoders: dict[str, Decoder], members: dict[str, Any]) -> dict[str, Any]:
    for member, decode in decoders.items():
        if member in members:
            members[member] = decode(members[member])
    return members


def _decode_item(item: dict[str, Any]) -> dict[str, Any]:
    _decode_binary(item.values())
    return item


def _decode_binary(values: Iterable[dict[str, Any]]) -> None:
    """Replace base64 by bytes, in these attribute values and all that they hold."""
    for value in values:
        if "S" in value or "N" in value:
            continue
        if "M" in value:
            _decode_binary(value["M"].values())
        elif "L" in value:
            _decode_binary(value["L"])
        elif "B" in value:
            value["B"] = binascii.a2b_base64(value["B"])
        elif "BS" in value:
            value["BS"] = [binascii.a2b_base64(text) for text in value["BS"]]
