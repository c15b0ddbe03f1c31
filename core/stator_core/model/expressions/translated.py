"""The body of a request that a PartiQL statement has become.

A statement has been checked by its own rules, and some are wider than those of expressions: the
length, the operators in SET, a test as an operand, the depth and size of values. So the expressions
of such a body are not held against these again. The mark is a Python type, which no client can
send. It is lost on the way to a storage node, which restores it by the placeholders.
"""

from __future__ import annotations

from typing import Any, Final

NAME_PREFIX: Final = "#_"
VALUE_PREFIX: Final = ":_"
PAGE_BYTES: Final = "StatorPageBytes"  # of a Query or Scan that fills the rest of a page
# A gateway adds these where a page may have several partitions. The first two are the bounds
# between which this one is to read, since it may hold more after a merge. The third is for a global
# index: the bytes that the page has read before.
START_PLACE: Final = "StatorStartPlace"
END_PLACE: Final = "StatorEndPlace"
BYTES_BEFORE: Final = "StatorBytesBefore"
_PREFIXES: Final = (NAME_PREFIX, VALUE_PREFIX)


class Translated(dict[str, Any]):
    """A request body made from a statement, so its names are legal and its values canonical."""

    __slots__ = ()


def from_gateway(body: dict[str, Any]) -> dict[str, Any]:
    """Return the body as a storage node reads it.

    A client gains nothing by such placeholders: the gateway has checked its request in full.
    """
    placeholders = body.get("ExpressionAttributeNames") or body.get("ExpressionAttributeValues")
    if type(placeholders) is dict and next(iter(placeholders), "").startswith(_PREFIXES):
        return Translated(body)
    return body
