"""Converts between Python's dicts and DynamoDB's JSON, which the stream carries."""

from __future__ import annotations

import binascii
import functools
from typing import Any

import orjson

from stator_core import errors
from stator_core.errors import DynamoDBError


def error_of(body: bytes) -> DynamoDBError:
    """Return the exception for the JSON of an error, with bytes for the binary of its items."""
    members = orjson.loads(body)
    name = members.pop("__type").rpartition("#")[2]
    message = members.pop("message", members.pop("Message", None))
    if "throttlingReasons" in members:  # ThrottlingException alone spells it with a small letter.
        members["ThrottlingReasons"] = members.pop("throttlingReasons")
    for holder in (members, *members.get("CancellationReasons", ())):
        _decode_binary(holder.get("Item", {}).values())
    return _error_class(name)(message, **members)


@functools.cache
def _error_class(name: str) -> type[DynamoDBError]:
    """Return the class of that name, or make one for an error that is newer than this client."""
    known = getattr(errors, name, None)
    if isinstance(known, type) and issubclass(known, DynamoDBError):
        return known
    return type(name, (DynamoDBError,), {})


def _decode_binary(values: Any) -> None:
    """Replace base64 by bytes, in these attribute values and all that they hold."""
    for value in values:
        if "M" in value:
            _decode_binary(value["M"].values())
        elif "L" in value:
            _decode_binary(value["L"])
        elif "B" in value:
            value["B"] = binascii.a2b_base64(value["B"])
        elif "BS" in value:
            value["BS"] = [binascii.a2b_base64(text) for text in value["BS"]]
