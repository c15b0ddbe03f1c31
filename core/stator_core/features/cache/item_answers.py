"""The form in which answers are kept, and the answers that are made of it.

An item is kept as the answer of a plain GetItem. A page is kept as it was answered, but for its
units, which are zero: a hit costs none.
"""

from __future__ import annotations

from typing import Any, Final

import orjson

from stator_core import capacity
from stator_core.requests.items.get_item import GetItem

ABSENT: Final = b"{}"
_OPENING: Final = b'{"Item":'
_UNITS: Final = b'"ConsumedCapacity":'


def answer_of(payload: bytes) -> bytes:
    return b"%b%b}" % (_OPENING, payload)


def payload_in(answer: bytes) -> bytes:
    """Return the item's JSON from a kept answer. It is empty if there is no item."""
    return answer[len(_OPENING) : -1]


def item_and_units(counted: bytes) -> tuple[bytes, float]:
    """Split a GetItem's answer into the form to keep and its units.

    The request must have had ReturnConsumedCapacity TOTAL, whose member comes last in the answer.
    """
    item, _, units = counted.rpartition(_UNITS)
    return item.removesuffix(b",") + b"}", orjson.loads(units[:-1])["CapacityUnits"]


def as_asked(request: GetItem, answer: bytes, units: float) -> bytes:
    """Return a kept answer with the request's projection, and with its units if it wants them."""
    name = request.sent_name or request.table_name
    consumed = capacity.consumed(name, request.return_consumed_capacity, units)
    if request.projection is None and consumed is None:
        return answer
    members: dict[str, Any] = {}
    if payload := payload_in(answer):
        is_whole = request.projection is None
        members["Item"] = (
            orjson.Fragment(payload) if is_whole else request.project(orjson.loads(payload))
        )
    if consumed is not None:
        members["ConsumedCapacity"] = consumed
    return orjson.dumps(members)


def without_units(page: bytes) -> bytes:
    """Return the page of a Query or Scan with its consumed units set to zero."""
    members = orjson.loads(page)
    _zero(members.get("ConsumedCapacity", {}))
    return orjson.dumps(members)


def _zero(consumed: dict[str, Any]) -> None:
    for name, value in consumed.items():
        if isinstance(value, dict):
            _zero(value)
        elif isinstance(value, float):
            consumed[name] = 0.0
