"""TransactWriteItems: up to 100 writes and checks, all done or none.

In: the JSON body. Out: the actions and the token for an engine, and the answer from what it did.
All that refuses the whole call is found before anything that cancels it. AWS: API reference,
TransactWriteItems. The two paths are those of `put_item.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import orjson

from stator_core.errors import DynamoDBError
from stator_core.model.tables.table import Table
from stator_core.requests.members.return_values import NONE
from stator_core.requests.transactions import members, units
from stator_core.requests.transactions.action_parsing import (
    Sent,
    Write,
    read_write,
    refuse_empty_names,
)
from stator_core.requests.transactions.actions import Action, Token, Written
from stator_core.requests.transactions.client_token import token_of
from stator_core.requests.transactions.members import Asked, IsForeign
from stator_core.requests.transactions.together import check_payload, checked_keys
from stator_core.requests.transactions.usual_members import usual_actions


@dataclass(slots=True)
class TransactWriteItems:
    """A request that is right by itself. `sent` has what each of `writes` was made from."""

    writes: list[Write]
    sent: list[Sent]
    client_token: str | None
    return_consumed_capacity: str
    return_item_collection_metrics: str

    def actions(self, serving: Callable[[str], Table]) -> list[Action]:
        """Bind the writes to their tables. Raises what `serving` and `checked_keys` do."""
        writes = self.writes
        tables = [serving(write.table_name) for write in writes]
        return list(map(Action, tables, checked_keys(writes, tables), writes, self.sent))

    def token(self, account: str, call: bytes = b"") -> Token | None:
        asked = self.sent, self.return_consumed_capacity
        return token_of(account, "TransactWriteItems", self.client_token, asked, call)

    def answer(self, written: Written) -> bytes:
        answer: dict[str, Any] = {}
        if (mode := self.return_consumed_capacity) != NONE:
            answer["ConsumedCapacity"] = units.consumed_by_writes(mode, written)
        wanted = self.return_item_collection_metrics != NONE and not written.replayed
        if wanted and (metrics := self._collection_metrics(written)):
            answer["ItemCollectionMetrics"] = metrics
        return orjson.dumps(answer)

    def _collection_metrics(self, written: Written) -> dict[str, list[Any]]:
        """Return the last metrics of each item collection that was written to, by table."""
        tables: dict[str, dict[str, Any]] = {}
        for write, answer in zip(self.writes, written.answers, strict=True):
            if metrics := answer.get("ItemCollectionMetrics"):
                tables.setdefault(write.sent_name, {})[repr(metrics["ItemCollectionKey"])] = metrics
        return {name: list(collections.values()) for name, collections in tables.items()}


def parse(body: dict[str, Any], is_foreign: IsForeign) -> TransactWriteItems:
    """Read and check a body by itself. Raises SerializationException and ValidationException."""
    asked = usual_actions(body, members.WRITES)
    if asked is not None:
        try:
            return _read(body, asked)
        except DynamoDBError:
            pass  # A later action may have a fault that DynamoDB tells first.
    asked = members.writes_in_order(body, is_foreign)
    for _, action in asked:
        refuse_empty_names(action)
    return _read(body, asked)


def _read(body: dict[str, Any], asked: list[Asked]) -> TransactWriteItems:
    mode, metrics = body.get(members.CAPACITY, NONE), body.get(members.METRICS, NONE)
    capacity = units.action_mode(mode)
    writes: list[Write] = []
    sent: list[Sent] = []
    payload = 0
    for kind, action in asked:
        if members.ON_FAILURE in action:
            members.check_on_failure(len(writes) + 1, kind, action)
        write, size = read_write(kind, action, capacity, metrics)
        writes.append(write)
        sent.append((kind, action, capacity, metrics))
        payload += size
    check_payload(payload)
    return TransactWriteItems(writes, sent, body.get(members.TOKEN), mode, metrics)
