"""Answers the requests of all connections: DAX's own methods here, DynamoDB's through the gateway.

An answer that needs no waiting is made without a task. One is started only to ask for attribute
lists or a table's history, to resolve names, or to finish a batch.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, NamedTuple

import orjson

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    ResourceNotFoundException,
    ServiceUnavailable,
)
from stator_core.features.cache.dax import cbor, keys, requests, results
from stator_core.features.cache.dax.attribute_lists import Lookup
from stator_core.features.cache.dax.cbor import Malformed
from stator_core.features.cache.dax.errors import MayBeWritten, write_error, write_reasons
from stator_core.features.cache.dax.expressions import reach_into_lists
from stator_core.features.cache.dax.requests import Call, Dialect, Shape
from stator_core.features.cache.dax.results import SUCCESS
from stator_core.features.cache.dax.stream import Greeting, Method, Request
from stator_core.features.cache.entries import Entry
from stator_core.features.cache.rules import CacheNode
from stator_node.api.access_keys import AccessKeys
from stator_node.api.origins import USER_AGENT_CHARACTERS_MAX
from stator_node.api.request_ids import RequestIds
from stator_node.features.cache.attribute_lists import DEFINE, RememberedLists
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.dax import batch_writes
from stator_node.features.cache.dax.addresses import Addresses
from stator_node.features.cache.dax.limits import DaxLimits
from stator_node.features.cache.dax.schemas import HistoryMissing, Listener, Schemas
from stator_node.features.cache.told_keys import NOTE
from stator_node.interfaces import Caller
from stator_node.pending import (
    Pending,
    Tasks,
    after,
    answer_to,
    as_pending,
    begun,
    failed,
    pass_on,
)
from stator_node.roles.gateway import GatewayRole
from stator_node.telemetry.slow_requests import SLOW_REQUESTS, Begun

logger = logging.getLogger(__name__)

Answer = bytes | Pending[bytes]
_Complete = Callable[[Lookup, Caller], Awaitable[object]]

MEMO_MAX: Final = 4_096  # reads whose translation is kept
MEMO_REQUEST_BYTES_MAX: Final = 512
WRITTEN: Final = "The write has happened, but its answer cannot be given."
_MEMOIZED: Final = frozenset((Method.GetItem, Method.Query, Method.Scan))
_WRITES: Final = frozenset(
    ("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems")
)


@dataclass(frozen=True, slots=True)
class DaxContext:
    """What the server needs of its gateway.

    Requests go to `role.front`, by a caller whose origin has `cache="dax"`.
    """

    role: GatewayRole
    keys: AccessKeys
    # For DAX's own methods. Raises AccessDeniedException where no `dax:` action is allowed.
    admit: Callable[[Caller], None]
    roster: Callable[[], Sequence[CacheNode]]  # this node first
    keep_encoded: Callable[[Entry, bytes], None]
    counters: Counters


@dataclass(slots=True)
class Client:
    """The other end of a connection. `own_address` is the one that it has connected to."""

    caller: Caller
    own_address: str = ""
    agent: str = ""
    dialect: Dialect = Dialect.PLAIN
    listener: Listener = field(default_factory=Listener)
    # Shared by all of its dialect.
    memo: BoundedCache[bytes, _Memo] = field(default_factory=partial(BoundedCache, MEMO_MAX))


class _Memo(NamedTuple):
    call: Call
    body: bytes  # Stages may change the body that they are given.
    keeps: bool  # whether the body says all that the encoding of its answer depends on


class Methods:
    """Answers DAX's methods. Each public one but `error` raises, or fails with, DynamoDBError."""

    def __init__(self, context: DaxContext, limits: DaxLimits) -> None:
        self._context = context
        self._role = role = context.role
        self._limits = limits
        self._schemas = Schemas(role.known, role.control.operation(NOTE), role.clock.monotonic)
        self._lists = RememberedLists(role.control.operation(DEFINE), role.clock.monotonic)
        self._addresses = Addresses(role.clock.monotonic)
        self._memos: dict[Dialect, BoundedCache[bytes, _Memo]] = {
            dialect: BoundedCache(MEMO_MAX) for dialect in Dialect
        }
        self._request_id = RequestIds(os.urandom).next
        self._tasks = Tasks()

    def greet(self, client: Client, address: str, greeting: Greeting) -> None:
        client.agent = agent = greeting.agent[:USER_AGENT_CHARACTERS_MAX]
        host = hash((address, agent))
        client.listener = Listener(
            agent, host, hash((host, greeting.pool)) if greeting.pool else host
        )
        self._schemas.opened(client.listener)
        client.dialect = Dialect.of(agent)
        client.memo = self._memos[client.dialect]

    def part(self, client: Client) -> None:
        self._schemas.closed(client.listener)

    def close(self) -> None:
        self._tasks.cancel()
        self._lists.close()
        self._addresses.close()

    def usual(self, data: bytes, client: Client) -> Answer | None:
        """Answer one plain GetItem, or a read that was seen before.

        Return None for anything else.
        """
        try:
            if (plain := requests.plain_get(data)) is not None:
                table, key = plain
                schema = self._schemas.of(client.listener, table)
                body, memo = {"TableName": table, "Key": keys.read_key(schema, key)}, None
                operation = "GetItem"
            elif (memo := client.memo.entries.get(data)) is not None:
                (shape,) = memo.call.shapes
                if self._schemas.of(client.listener, shape.table) is not shape.schema:
                    return None
                operation, body = memo.call.operation, orjson.loads(memo.body)
            else:
                return None
        except DynamoDBError:
            return None  # `answer` meets it too, and reports it.
        answer = self._timed(operation, body, client.caller)
        keeps = memo is None or memo.keeps
        if type(answer) is Entry and keeps and answer.encoded is not None:
            return answer.encoded
        call = Call(operation, body, (Shape(table, schema),)) if memo is None else memo.call
        return self._answered(call, client, answer, keeps)

    def answer(
        self, request: Request, data: bytes, client: Client, *, has_read: bool = False
    ) -> Answer:
        """Answer any request. `data` is the request's bytes."""
        if (own := _OWN.get(request.method)) is not None:
            self._context.admit(client.caller)
            return own(self, client, *request.arguments)
        lookup = self._lists.lookup(client.caller)
        try:
            call = self._translated(request, client, lookup)
        except HistoryMissing as missing:
            again = partial(self.answer, request, data, client, has_read=has_read)
            return self._tasks.start(self._after_history(missing, client, again, asks=False))
        except DynamoDBError as error:
            # Another node may have told the client the keys of a table that this one has missed.
            is_unknown = isinstance(error, ResourceNotFoundException | ServiceUnavailable)
            if is_unknown and not has_read and (read := self._role.read_catalog):
                return after(read(), partial(self.answer, request, data, client, has_read=True))
            self._role.turned_away(request.method.name, {}, error, client.caller)
            raise
        if lookup.is_missing:
            return self._tasks.start(self._after_lists(request, client, lookup))
        keeps = not any(each.paths and reach_into_lists(each.paths) for each in call.shapes)
        if request.method in _MEMOIZED and len(data) <= MEMO_REQUEST_BYTES_MAX:
            body = bytes(memoryview(orjson.dumps(call.body)))  # A copy without orjson's spare room.
            client.memo.put(data, _Memo(call, body, keeps))
        return self._execute(call, client, keeps)

    def error(self, error: BaseException, client: Client, reasons: bytes = b"") -> bytes:
        receipt = client.caller.receipt
        request_id = ((receipt and receipt.request_id) or self._request_id()).decode()
        return write_error(_for_clients(error), request_id, client.agent, reasons)

    # ------------------------------------------------------------------ DynamoDB's operations

    def _translated(self, request: Request, client: Client, lookup: Lookup) -> Call:
        schema_of = partial(self._schemas.of, client.listener)
        try:
            call = requests.translate(request, client.dialect, schema_of, lookup)
        except DynamoDBError as error:
            if not isinstance(error, Malformed):
                self._context.admit(client.caller)  # Others learn nothing of tables.
            raise
        if lookup.is_missing:
            self._context.admit(client.caller)
        return call

    async def _after_history(
        self, missing: HistoryMissing, client: Client, again: Callable[[], Answer], *, asks: bool
    ) -> bytes:
        await self._schemas.learn(client.listener, missing.table, client.caller, asks=asks)
        return await answer_to(again())

    async def _after_lists(self, request: Request, client: Client, lookup: Lookup) -> bytes:
        try:
            await self._lists.complete(lookup, client.caller)
            call = self._translated(request, client, lookup)
        except DynamoDBError as error:
            self._role.turned_away(request.method.name, {}, error, client.caller)
            raise
        return await answer_to(self._execute(call, client, keeps=False))

    def _execute(self, call: Call, client: Client, keeps: bool) -> Answer:
        try:
            answer = self._timed(call.operation, call.body, client.caller)
        except Exception as error:  # noqa: BLE001  # `_for_clients` logs it.
            return self._failed(call, client, error)
        return self._answered(call, client, answer, keeps)

    def _timed(self, operation: str, body: dict[str, Any], caller: Caller) -> Answer:
        """Execute an operation, and log it if it is slow."""
        began = SLOW_REQUESTS.begin()
        try:
            answer = self._role.front.execute(operation, body, caller)
        except Exception as error:
            self._ended((operation, body, 0.0, began, None), caller, failed(error))
            raise
        if type(answer) is Entry and answer.encoded is not None:  # a cache hit
            return answer
        waiting_since = SLOW_REQUESTS.now() if isinstance(answer, Pending) else None
        request = operation, body, 0.0, began, waiting_since
        as_pending(answer).listen(partial(self._ended, request, caller))
        return answer

    def _ended(self, request: Begun, caller: Caller, done: Pending[bytes]) -> None:
        SLOW_REQUESTS.end("dax", request, done.error, caller.receipt, self._request_id)

    def _answered(self, call: Call, client: Client, answer: Answer, keeps: bool) -> Answer:
        if not isinstance(answer, Pending):
            return self._encoded(call, client, answer, keeps)
        encoded: Pending[bytes] = Pending()

        def settled() -> Answer:
            if answer.error is not None:
                return self._failed(call, client, answer.error)
            return self._encoded(call, client, answer.result(), keeps)

        answer.listen(lambda _: begun(settled).listen(partial(pass_on, encoded)))
        return encoded

    def _encoded(self, call: Call, client: Client, answer: bytes, keeps: bool) -> Answer:
        entry = answer if keeps and type(answer) is Entry else None
        if entry is not None and entry.encoded is not None:
            return entry.encoded
        lookup = self._lists.lookup(client.caller)
        try:
            members = orjson.loads(memoryview(answer))
            if not members.get("UnprocessedItems"):
                encoded = results.write_result(call, members, lookup)
                if not lookup.is_missing:
                    return self._kept(entry, encoded)
        except Exception as error:  # noqa: BLE001  # `_for_clients` logs it.
            raise _unanswered(call, error) from None
        return self._tasks.start(self._encoded_later(call, client, members, lookup, entry))

    async def _encoded_later(
        self, call: Call, client: Client, members: Any, lookup: Lookup, entry: Entry | None
    ) -> bytes:
        execute = partial(self._timed, call.operation, caller=client.caller)
        try:
            seconds = self._limits.batch_seconds_max
            members = await batch_writes.finished(call.body, members, execute, seconds)
            if lookup.is_missing and not await self._lists.complete_answer(lookup, client.caller):
                entry = None
            return self._kept(entry, results.write_result(call, members, lookup))
        except Exception as error:  # noqa: BLE001  # `_for_clients` logs it.
            raise _unanswered(call, error) from None

    def _kept(self, entry: Entry | None, encoded: bytes) -> bytes:
        if entry is not None:
            self._context.keep_encoded(entry, encoded)
        return encoded

    def _failed(self, call: Call, client: Client, cause: BaseException) -> Answer:
        """Answer a failed call.

        A 503 means that nothing was begun, but any other server error leaves a write's outcome
        unknown.
        """
        error = _for_clients(cause)
        is_unknown = error.http_status >= 500 and not isinstance(error, ServiceUnavailable)
        if is_unknown and call.operation in _WRITES:
            raise MayBeWritten(error)

        def write(lookup: Lookup) -> bytes:
            reasons = write_reasons(call, error, lookup)
            return self.error(error, client, reasons)

        return self._with_lists(write, client, self._lists.complete_answer)

    def _with_lists(
        self, write: Callable[[Lookup], bytes], client: Client, complete: _Complete
    ) -> Answer:
        async def later() -> bytes:
            await complete(lookup, client.caller)
            return write(lookup)

        written = write(lookup := self._lists.lookup(client.caller))
        return self._tasks.start(later()) if lookup.is_missing else written

    # ------------------------------------------------------------------------ DAX's own methods

    def _endpoints(self, client: Client) -> Answer:
        async def located() -> bytes:
            nodes = await self._addresses.of(self._context.roster(), client.own_address)
            return SUCCESS + results.write_endpoints(nodes)

        self._schemas.check_health(client.listener)
        return self._tasks.start(located())

    def _key_schema(self, client: Client, table: Any) -> Answer:
        def write() -> Answer:
            try:
                return SUCCESS + keys.write_schema(self._schemas.tell(client.listener, name))
            except HistoryMissing as missing:
                return self._tasks.start(self._after_history(missing, client, write, asks=True))

        name, refresh = cbor.utf8(table), self._role.read_catalog
        if refresh is None or name in self._role.known.tables:
            return write()
        return after(refresh(), write)

    def _list_id(self, client: Client, sent: Any) -> Answer:
        def write(lookup: Lookup) -> bytes:
            return SUCCESS + cbor.integer(lookup.id_of(names))

        names = requests.read_names(sent)
        return self._with_lists(write, client, self._lists.complete)

    def _list(self, client: Client, sent: Any) -> Answer:
        def write(lookup: Lookup) -> bytes:
            names = self._lists.unstored.names.get(list_id) or lookup.names_of(list_id) or ()
            return SUCCESS + cbor.array([cbor.text(name) for name in names])

        list_id = requests.read_list_id(sent)
        return self._with_lists(write, client, self._lists.complete)


_OWN: Final[dict[Method, Callable[..., Answer]]] = {
    Method.ENDPOINTS: Methods._endpoints,
    Method.DEFINE_KEY_SCHEMA: Methods._key_schema,
    Method.DEFINE_ATTRIBUTE_LIST_ID: Methods._list_id,
    Method.DEFINE_ATTRIBUTE_LIST: Methods._list,
}


def _for_clients(error: BaseException) -> DynamoDBError:
    if isinstance(error, DynamoDBError):
        return error
    logger.error("a request of DAX's protocol failed", exc_info=error)
    return InternalServerError("Internal server error")


def _unanswered(call: Call, cause: Exception) -> DynamoDBError:
    """Return the error for a request that was carried out, but could not be answered."""
    error = _for_clients(cause)
    is_said = isinstance(error, MayBeWritten) or call.operation not in _WRITES
    return error if is_said else MayBeWritten(error, WRITTEN)
