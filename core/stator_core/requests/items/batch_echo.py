"""RequestItems as DynamoDB shows it in `Value '...' at 'requestItems'`.

In: the map of a refused batch, its JSON types checked and nothing else. Out: JSON for BatchGetItem,
Java's print of the request's objects for BatchWriteItem. That print is up to sixty times as long as
the request, so here, unlike in DynamoDB, a long one ends in `...`.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import orjson

from stator_core.requests.members.constraints import echo, path_name

CHARACTERS_MAX: Final = 65_536
CUT: Final = "..."
# The fields of Java's classes in printing order, each with the class that it holds, if any. A class
# behind `*` stands for a list or a map of it. DeleteRequest is made after PutRequest (UNCONFIRMED).
_FIELDS: Final[dict[str, dict[str, str]]] = {
    "WriteRequest": {"PutRequest": "PutRequest", "DeleteRequest": "DeleteRequest"},
    "PutRequest": {"Item": "*AttributeValue", "WorkloadProfileName": ""},
    "DeleteRequest": {"Key": "*AttributeValue", "WorkloadProfileName": ""},
    "AttributeValue": {
        **dict.fromkeys(("S", "N", "B", "INT", "DECIMAL", "DOUBLE"), ""),
        **dict.fromkeys(("SS", "NS", "BS", "INTSET", "DECIMALSET", "DOUBLESET"), ""),
        **dict.fromkeys(("M", "L"), "*AttributeValue"),
        **dict.fromkeys(("NULL", "BOOL"), ""),
    },
}


def echo_reads(tables: dict[str, Any]) -> str:
    """Print a BatchGetItem's RequestItems, as in `{"T":{"Keys":[...]}}`."""
    try:
        return _cut(orjson.dumps(tables).decode())
    except orjson.JSONEncodeError:
        return CUT  # Nested deeper than any key may be.


def echo_writes(tables: dict[str, Any]) -> str:
    """Print a BatchWriteItem's RequestItems as Java does.

    For example: `{T=[WriteRequest(putRequest=PutRequest(item={...}, ...), deleteRequest=null)]}`.
    """
    pieces: list[str] = []
    characters = 0
    outer = [_pieces(tables, "**WriteRequest")]  # The input may be deeper than Python's stack.
    while outer and characters <= CHARACTERS_MAX:
        piece = next(outer[-1], None)
        if piece is None:
            outer.pop()
        elif isinstance(piece, str):
            pieces.append(piece)
            characters += len(piece)
        else:
            outer.append(_pieces(*piece))
    return _cut("".join(pieces))


def _pieces(value: Any, java_class: str) -> Iterator[str | tuple[Any, str]]:
    """Yield one level of the print: its texts, and between them inner values with their class."""
    inner = java_class.removeprefix("*")
    if isinstance(value, list):
        opening, closing = "[", "]"
        members = (("", each, inner) for each in value)
    elif not isinstance(value, dict):
        yield echo(value)
        return
    elif java_class in _FIELDS:
        opening, closing = f"{java_class}(", ")"
        members = (
            (f"{path_name(name)}=", value.get(name), held)
            for name, held in _FIELDS[java_class].items()
        )
    else:
        opening, closing = "{", "}"
        members = ((f"{name}=", each, inner) for name, each in value.items())
    yield opening
    for position, (label, member, held) in enumerate(members):
        yield f", {label}" if position else label
        yield member, held
    yield closing


def _cut(text: str) -> str:
    return text if len(text) <= CHARACTERS_MAX else text[:CHARACTERS_MAX] + CUT
