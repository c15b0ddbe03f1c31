"""Eventual reads through the cache: a hit, a share of a read under way, or a read that fills it.

A miss first waits for the leases of its hashes, which may bring its entry back. Without them it is
read all the same, and not kept. Strong reads are passed on.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Final

import orjson

from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.features.cache import item_answers
from stator_core.features.cache.contents import Contents, Fill
from stator_core.json_types import Body
from stator_core.model.expressions.translated import Translated
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE, IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item
from stator_core.requests.items import batch_get_item, get_item
from stator_core.requests.items.batch_get_item import BatchGetAnswer, BatchGetItem
from stator_core.requests.members.return_values import NONE
from stator_core.requests.ranges import query, scan
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.statements import Execute
from stator_node.engine.routing.index_waits import IndexWaits
from stator_node.engine.routing.page_calls import holder_of
from stator_node.features.cache.counters import Counters, Lookups
from stator_node.features.cache.freshness import Freshness, Hashes, hashes_of
from stator_node.interfaces import Caller, Clock
from stator_node.pending import Pending, after, all_ended, as_pending, begun, then

# What is kept, and the answer of a read that this request has paid for.
Found = tuple[bytes, bytes | None]
# No table has this identifier, so the key of a page is no item's.
_PAGE: Final = b"\xff" * IDENTIFIER_BYTES


@dataclass(slots=True)
class Miss:
    """A read that the cache lacks. `read` asks the leaders; `kept` makes an entry of the answer."""

    key: bytes
    group: bytes | None
    table: Table
    hashes: Hashes
    lookups: Lookups
    read: Callable[[], Answer]
    kept: Callable[[bytes], bytes]


class Reads:
    """Answers reads from the cache.

    `at_leaders` executes reads where they are up to date, and charges them as they were asked.
    """

    def __init__(
        self,
        contents: Contents,
        freshness: Freshness,
        serving: Callable[[str], Table],
        at_leaders: Execute,
        counters: Counters,
        clock: Clock,
        index_waits: IndexWaits | None = None,
    ) -> None:
        self._index_waits = index_waits
        self._contents = contents
        self._freshness = freshness
        self._serving = serving
        self._at_leaders = at_leaders
        self._counters = counters
        self._monotonic = clock.monotonic
        self._sharing: dict[Fill, list[Pending[Found]]] = {}

    def by_name(self) -> dict[str, Callable[[Body, Caller], Answer]]:
        return {
            "GetItem": self._get_item,
            "BatchGetItem": self._batch_get_item,
            "Query": partial(self._page, "Query", self._counters.queries),
            "Scan": partial(self._page, "Scan", self._counters.scans),
        }

    # Items.

    def _get_item(self, body: Body, caller: Caller) -> Answer:
        if body.get("ConsistentRead"):
            return self._at_leaders("GetItem", body, caller)
        request = get_item.parse(body)
        table = self._serving(request.table_name)
        request.check(table)
        found = self._item(table, request.key, caller)
        if isinstance(found, bytes):
            return item_answers.as_asked(request, found, 0.0)
        return _at_once(then(found, lambda it: item_answers.as_asked(request, it[0], _units(it))))

    def _item(self, table: Table, key_item: Item, caller: Caller) -> bytes | Pending[Found]:
        key = keys.item_key(table, key_item)
        entry = self._contents.hit(key, self._monotonic())
        if entry is not None and entry.table is table:
            self._counters.items.hits += 1
            return entry
        read = partial(self._at_leaders, "GetItem", _whole(table, key_item), caller)
        return self._miss(Miss(key, None, table, hashes_of(key), self._counters.items, read, _item))

    def _batch_get_item(self, body: Body, caller: Caller) -> Answer:
        """Answer a batch key by key. A throttled key is returned as unprocessed, unless all are."""
        request = batch_get_item.parse(body)
        tables = [self._serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
        reads: dict[tuple[int, int], Pending[Found]] = {}
        for number, (wanted, table) in enumerate(zip(request.tables, tables, strict=True)):
            for place, key in enumerate(wanted.keys):
                if wanted.consistent_read:
                    body = _whole(table, key) | {"ConsistentRead": True}
                    read = begun(partial(self._at_leaders, "GetItem", body, caller))
                    reads[number, place] = then(read, lambda paid: (_item(paid), paid))
                elif isinstance(found := self._item(table, key, caller), bytes):
                    reads[number, place] = as_pending((found, None))
                else:
                    reads[number, place] = found
        return _at_once(then(all_ended([*reads.values()]), lambda _: _batch(request, reads)))

    # Pages.

    def _page(self, operation: str, lookups: Lookups, body: Body, caller: Caller) -> Answer:
        """Answer a Query or Scan.

        A hit is not parsed, because the same body was valid before and the table is unchanged.
        """
        if body.get("ConsistentRead") or not self._contents.rules.query_ttl_seconds:
            return self._at_leaders(operation, body, caller)
        try:
            mark = operation.lower() if type(body) is Translated else operation
            key = _PAGE + mark.encode() + orjson.dumps(body)
        except orjson.JSONEncodeError:  # It is deeper than any request may be.
            return self._at_leaders(operation, body, caller)
        entry = self._contents.hit(key, self._monotonic())
        if entry is not None and entry.table is self._serving(entry.table.name):
            if not self._is_outdated(entry.group):
                lookups.hits += 1
                return entry
        request = query.parse(body) if operation == "Query" else scan.parse(body)
        table = self._serving(request.table_name)
        bound = request.bind(table)
        identifier = holder_of(bound)
        if operation == "Query":
            group = bound.partition_key()[:PREFIX_BYTES]
            hashes = hashes_of(group)
        else:
            group = identifier.to_bytes(IDENTIFIER_BYTES, "big")
            hashes = Hashes(identifier, 0, HASH_SPACE)
        if self._is_outdated(group):
            lookups.misses += 1
            return self._at_leaders(operation, body, caller)
        kept = bytes if bound.return_consumed_capacity == NONE else item_answers.without_units
        read = partial(self._at_leaders, operation, body, caller)
        found = self._miss(Miss(key, group, table, hashes, lookups, read, kept))
        return _at_once(then(found, lambda it: it[1] if it[1] and kept is not bytes else it[0]))

    def _is_outdated(self, group: bytes) -> bool:
        """Return whether this gateway has just changed an index's key. No lease shows that yet."""
        waits = self._index_waits
        return waits is not None and self._contents.rules.is_fresh and waits.is_changed(group)

    # Misses.

    def _miss(self, miss: Miss, *, has_asked: bool = False) -> Pending[Found]:
        contents, now = self._contents, self._monotonic()
        leases = self._freshness.leases(miss.hashes)
        if has_asked:
            entry = contents.hit(miss.key, now)
            if entry is not None and entry.table is miss.table:
                miss.lookups.hits += 1
                return as_pending((entry, None))
        elif leases is None and (asking := self._freshness.acquire(miss.hashes)) is not None:
            return after(asking, partial(self._miss, miss, has_asked=True))
        miss.lookups.misses += 1
        found: Pending[Found] = Pending()
        if (fill := contents.shared(miss.key, miss.table, now)) is not None:
            self._sharing[fill].append(found)
            return found
        fill = Fill(miss.key, miss.group, miss.table, leases, now)
        contents.begin(fill)
        self._sharing[fill] = [found]
        begun(miss.read).listen(partial(self._filled, miss, fill))
        return found

    def _filled(self, miss: Miss, fill: Fill, done: Pending[bytes]) -> None:
        waiting = self._sharing.pop(fill)
        kept = None if done.value is None else miss.kept(done.value)
        kept = self._contents.end(fill, kept, self._monotonic()) or kept
        for each in waiting:
            if kept is None:
                assert done.error is not None
                each.fail(done.error)
            else:
                each.resolve((kept, done.value if each is waiting[0] else None))


def _whole(table: Table, key: Item) -> Body:
    """Return a GetItem of the whole item.

    Asking for its units also makes it take the path on which a leader charges what the request
    says.
    """
    return {"TableName": table.name, "Key": key, "ReturnConsumedCapacity": "TOTAL"}


def _item(paid: bytes) -> bytes:
    return item_answers.item_and_units(paid)[0]


def _units(found: Found) -> float:
    return 0.0 if found[1] is None else item_answers.item_and_units(found[1])[1]


def _batch(request: BatchGetItem, reads: dict[tuple[int, int], Pending[Found]]) -> bytes:
    answer = BatchGetAnswer(request)
    is_any_read = any(read.error is None for read in reads.values())
    for place, read in reads.items():
        if is_any_read and isinstance(read.error, THROTTLED):
            answer.leave(*place)
        else:
            payload = item_answers.payload_in(read.result()[0])
            answer.feed(*place, payload or None, len(payload), _units(read.result()))
    return answer.response()


def _at_once(answer: Pending[bytes]) -> Answer:
    return answer.result() if answer.done else answer
