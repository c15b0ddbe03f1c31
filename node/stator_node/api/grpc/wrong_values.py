"""Says where a request has a wrong value, and what form the value must have.

protobuf's own errors name neither. The converter checks nothing in advance: each of its loops
catches a refusal, and adds its own step to the path. So a right request pays nothing for this.
"""

from __future__ import annotations

import datetime as dt
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from stator_node.api.grpc.contract import NotInContract

# What protobuf and Python raise for a value that has a wrong type, or is too large or too deep.
# NotInContract is a ValueError, so it is caught with them.
REFUSALS = (TypeError, ValueError, AttributeError, OverflowError, RecursionError)


@dataclass(frozen=True, slots=True)
class Form:
    """What a value must be, in words. A list or dict of strings has its elements' form too."""

    words: str
    of_strings: Form | None = None


STRING = Form("a str")
NUMBER = Form('a number in a str, such as "1"')
LIST = Form("a list")
DICT = Form("a dict")
STRINGS = Form("a list of str", STRING)
STRINGS_BY_NAME = Form("a dict of str", STRING)
BOOLEAN = Form("True or False")
MOMENT = Form("a datetime with a time zone")

OF_ATTRIBUTE_TYPE = {
    "S": STRING,
    "N": NUMBER,
    "B": Form("bytes"),
    "SS": STRINGS,
    "NS": Form('a list of numbers in str, such as ["1"]', NUMBER),
    "BS": Form("a list of bytes"),
    "M": DICT,
    "L": LIST,
    "BOOL": BOOLEAN,
    "NULL": Form("True"),
}

# How to write a plain Python value as an attribute value. A bool is an int too, so it comes first.
_EXAMPLES: tuple[tuple[Any, str], ...] = (
    (bool, '{"BOOL": True}'),
    (str, '{"S": "text"}'),
    (bytes | bytearray, '{"B": b"bytes"}'),
    (list | tuple, '{"L": [{"S": "text"}]}'),
    (set | frozenset, '{"SS": ["text"]}'),
    (type(None), '{"NULL": True}'),
)


def untyped(value: object) -> NotInContract:
    """Return the error for a plain value that stands where an attribute value must."""
    example = next((text for kind, text in _EXAMPLES if isinstance(value, kind)), '{"N": "1"}')
    return NotInContract(
        f"an attribute value must be a dict, not {_kind(value)}. Name its type, as in {example}"
    )


def at_member(error: Exception, name: str, value: object, form: Form) -> NotInContract:
    """Return the error for a member whose value, or something in that value, was refused."""
    return _explained(error, value, form).under(f".{name}")


def at_key(error: Exception, key: object, value: object, form: Form = DICT) -> NotInContract:
    """Return the error for an entry of a dict, such as an attribute, that was refused."""
    if not isinstance(key, str | bytes):
        error = NotInContract(f"a name must be a str, not {_kind(key)}")
    return _explained(error, value, form).under(f"[{key!r}]")


def at_index(error: Exception, index: int, value: object) -> NotInContract:
    """Return the error for an element of a list that was refused."""
    return _explained(error, value, DICT).under(f"[{index}]")


def _explained(error: Exception, value: object, form: Form) -> NotInContract:
    if isinstance(error, NotInContract):
        return error
    if isinstance(error, RecursionError):
        return NotInContract("the value is nested too deeply, or contains itself")
    if isinstance(error, UnicodeError):
        return NotInContract(f"text must be valid in UTF-8, but here {error}")
    if isinstance(error, ValueError | OverflowError) and isinstance(value, int):
        return NotInContract(f"is out of range, and must be {form.words}")
    if form.of_strings is not None and (wrong := _wrong_string(error, value, form)) is not None:
        return wrong
    return NotInContract(f"must be {form.words}, not {_kind(value)}")


def _wrong_string(error: Exception, values: object, form: Form) -> NotInContract | None:
    """Find the element to blame, since protobuf takes a whole list or dict of strings at once."""
    assert form.of_strings is not None
    if form is STRINGS_BY_NAME:
        entries = list(values.items()) if isinstance(values, Mapping) else []
        for key, value in entries:
            if not isinstance(key, str) or not isinstance(value, str):
                return at_key(_explained(error, value, form.of_strings), key, value)
    elif isinstance(values, Collection):
        for index, value in enumerate(values):
            if not isinstance(value, str):
                return at_index(_explained(error, value, form.of_strings), index, value)
    return None


def _kind(value: object) -> str:
    if isinstance(value, dt.datetime) and value.utcoffset() is None:
        return "a datetime without a time zone"
    return "None" if value is None else type(value).__name__
