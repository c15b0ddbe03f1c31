"""Says where a request has a wrong value, and what form the value must have.

Each loop over a request catches a refusal, and adds its own step to the path. So a right request
pays nothing for this.
"""

from __future__ import annotations

import datetime as dt
from typing import Any

# A value that contains itself has a path of hundreds of steps.
PATH_CHARACTERS_MAX = 300
TOO_DEEP = "the value is nested too deeply, or contains itself"


class NotInContract(ValueError):
    """A request has a member or a value that its operation has no place for. Nothing was sent.

    The text begins with the path of that value, such as `PutItemRequest.Item['Year'].N`.
    """

    _path = ""

    def under(self, step: str) -> NotInContract:
        """Put the step that led to the wrong value in front of its path, and return this error."""
        self._path = step + self._path
        return self

    def __str__(self) -> str:
        path = self._path
        if len(path) > PATH_CHARACTERS_MAX:
            path = f"{path[: PATH_CHARACTERS_MAX // 2]}…{path[-PATH_CHARACTERS_MAX // 2 :]}"
        return f"{path}: {super().__str__()}" if path else super().__str__()


REFUSALS = (NotInContract, RecursionError)

# How to write a plain Python value as an attribute value. A bool is an int too, so it comes first.
_EXAMPLES: tuple[tuple[Any, str], ...] = (
    (bool, '{"BOOL": True}'),
    (str, '{"S": "text"}'),
    (bytes | bytearray, '{"B": b"bytes"}'),
    (list | tuple, '{"L": [{"S": "text"}]}'),
    (set | frozenset, '{"SS": ["text"]}'),
    (type(None), '{"NULL": True}'),
)


def at(step: str, refusal: NotInContract | RecursionError) -> NotInContract:
    """Return the error for a value in which the part at this step was refused."""
    if isinstance(refusal, RecursionError):
        return NotInContract(TOO_DEEP).under(step)
    return refusal.under(step)


def must_be(form: str, value: object) -> NotInContract:
    """Return the error for a value of a wrong type."""
    return NotInContract(f"must be {form}, not {type_of(value)}")


def untyped(value: object) -> NotInContract:
    """Return the error for a plain value that stands where an attribute value must."""
    example = next((text for kind, text in _EXAMPLES if isinstance(value, kind)), '{"N": "1"}')
    return NotInContract(
        f"an attribute value must be a dict, not {type_of(value)}. Name its type, as in {example}"
    )


def type_of(value: object) -> str:
    if isinstance(value, dt.datetime) and value.utcoffset() is None:
        return "a datetime without a time zone"
    return "None" if value is None else type(value).__name__
