"""TransactGetItems: up to 100 items as of one moment.

In: the JSON body. Out: the items that an engine is to read, and the answer from what it found;
without a projection nobody decodes a stored item. AWS: API reference, TransactGetItems. The two
lanes are those of `put_item.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import orjson

from stator_core.errors import DynamoDBError
from stator_core.model.tables.table import Table
from stator_core.model.values.partial_item import parse_for
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.members.return_values import NONE
from stator_core.requests.transactions import members, units
from stator_core.requests.transactions.action_parsing import read_get
from stator_core.requests.transactions.members import Asked, IsForeign
from stator_core.requests.transactions.together import checked_keys
from stator_core.requests.transactions.usual_members import usual_actions


@dataclass(slots=True)
class TransactGetItems:
    """A request that is right by itself."""

    gets: list[GetItem]
    return_consumed_capacity: str

    def items(self, serving: Callable[[str], Table]) -> list[tuple[Table, bytes]]:
        """Return each item's table and stored key. Raises what `serving` and `checked_keys` do."""
        tables = [serving(get.table_name) for get in self.gets]
        return list(zip(tables, checked_keys(self.gets, tables), strict=True))

    def responses(self, found: Sequence[tuple[bytes, int] | None], part: slice) -> list[bytes]:
        """Return a part of the answer's Responses. Only a projection makes that expensive."""
        return list(map(_response, self.gets[part], found[part]))

    def answer(
        self, found: Sequence[tuple[bytes, int] | None], first: Sequence[bytes] = ()
    ) -> bytes:
        """Return the answer.

        `found` has each item's JSON and size, or None. `first` has the `responses` made so far.
        """
        rest = self.responses(found, slice(len(first), None))
        answer = b'{"Responses":[' + b",".join([*first, *rest])
        if self.return_consumed_capacity == NONE:
            return answer + b"]}"
        read = [
            (get.sent_name, 0 if item is None else item[1])
            for get, item in zip(self.gets, found, strict=True)
        ]
        consumed = units.consumed_by_reads(self.return_consumed_capacity, read)
        return answer + b'],"ConsumedCapacity":' + orjson.dumps(consumed) + b"}"


def _response(get: GetItem, found: tuple[bytes, int] | None) -> bytes:
    if found is None:
        return b"{}"
    if get.projection is None:
        return b'{"Item":' + found[0] + b"}"
    item = get.project(parse_for(found[0], get.projection.top_level_names))
    return orjson.dumps({"Item": item} if item else {})


def parse(body: dict[str, Any], is_foreign: IsForeign) -> TransactGetItems:
    """Read and check a body by itself. Raises SerializationException and ValidationException."""
    asked = usual_actions(body, members.GETS)
    if asked is not None:
        try:
            return _read(body, asked)
        except DynamoDBError:
            pass  # A later action may have a fault that DynamoDB tells first.
    return _read(body, members.gets_in_order(body, is_foreign))


def _read(body: dict[str, Any], asked: list[Asked]) -> TransactGetItems:
    return TransactGetItems([read_get(get) for _, get in asked], body.get(members.CAPACITY, NONE))
