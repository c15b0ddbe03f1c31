"""Reads LeadingKeys from an unparsed request, for the authorizer's fast path.

It takes only a value that is one string, which no parser rewrites. It raises one of
`UNUSUAL` for anything else, and the request is then read in full. A property test holds the two
paths together.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from stator_core.model.expressions.key_condition import known_operand

# A request's part for one table, and the name of its or its index's partition key -> LeadingKeys.
type LeadingKeysReader = Callable[[Any, str], tuple[str, ...]]
UNUSUAL: Final = (LookupError, TypeError, ValueError, AttributeError)
_NO_NAMES: Final[dict[str, str]] = {}


def _text(value: Any) -> str:
    text = value["S"]
    if type(text) is not str or len(value) != 1:
        raise ValueError
    return text


def _in(member: str) -> LeadingKeysReader:
    def leading_keys(body: Any, name: str) -> tuple[str, ...]:
        value = body[member][name]
        text = value["S"]
        if type(text) is not str or len(value) != 1:  # `_text`, without its call
            raise ValueError
        return (text,)

    return leading_keys


def _query(body: Any, name: str) -> tuple[str, ...]:
    names = body.get("ExpressionAttributeNames", _NO_NAMES)
    placeholder = known_operand(body["KeyConditionExpression"], names, name)
    return (_text(body["ExpressionAttributeValues"][placeholder]),)


def _gets(wanted: Any, name: str) -> tuple[str, ...]:
    return tuple({_text(key[name]) for key in wanted["Keys"]})


def _writes(writes: Any, name: str) -> tuple[str, ...]:
    texts = set()
    for write in writes:
        ((kind, request),) = write.items()
        texts.add(_text(request["Item" if kind == "PutRequest" else "Key"][name]))
    return tuple(texts)


OF_ONE_TABLE: Final[dict[str, LeadingKeysReader]] = {
    "GetItem": _in("Key"),
    "PutItem": _in("Item"),
    "UpdateItem": _in("Key"),
    "DeleteItem": _in("Key"),
    "Query": _query,
    "Scan": lambda _body, _name: (),
}
OF_BATCHES: Final[dict[str, LeadingKeysReader]] = {"BatchGetItem": _gets, "BatchWriteItem": _writes}
