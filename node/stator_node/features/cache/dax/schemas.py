"""The key schemas by which keys are read, and which of them each client has been told.

Invariant: a connection gets a table's schema only if core's `told_keys.py` finds that its client
has that one. That is judged once for each connection and table.

Go's and Java's clients at one address look like one pool. When one of them is told changed keys,
the connections that were already in use may be another's. Until those have closed, the pool is
refused and its health checks fail, upon which each client replaces its connections and asks again.

A node without a supervisor treats the keys of a table that is new to it as changed.
"""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final, NamedTuple

import orjson

from stator_core.errors import DynamoDBError, ServiceUnavailable, ValidationException
from stator_core.features.cache.dax.told_keys import (
    KEPT_SECONDS,
    Hearing,
    History,
    knows_keys,
    unknown_keys,
)
from stator_core.model.tables.table import KeySchema, Table
from stator_node.interfaces import ApiOperation, Caller, StorageFailed
from stator_node.pending import answer_to
from stator_node.roles.gateway import KnownTables

TOLD_MAX: Final = 65_536  # pairs of a table and a pool or host
TABLES_MAX: Final = 10_000  # whose histories are kept
TABLES_OF_CONNECTION_MAX: Final = 256
ANSWER_SECONDS_MAX: Final = 1.0  # that a request waits for the control role
PAUSE_SECONDS: Final = 2.0  # until it is asked again about that table
# For so long after a change, a client from before this node's start may not have been renewed.
RECENT_SECONDS: Final = 86_400


@dataclass(slots=True, eq=False)
class Listener:
    """A connection. Its `pool` is its `host` if the client gives its pools no random names."""

    agent: str = ""
    host: int = 0  # the same for all connections of one address and agent
    pool: int = 0
    is_used: bool = False  # whether it has had a request, other than the present one
    # Those that its client is known to have, by table.
    schemas: OrderedDict[str, KeySchema] = field(default_factory=OrderedDict)


class HistoryMissing(ServiceUnavailable):
    """`Schemas.learn` must be awaited for this table first."""

    def __init__(self, table: Table) -> None:
        super().__init__(f"The keys of the table {table.name} are being looked up.")
        self.table = table

    @classmethod
    def name(cls) -> str:
        return "ServiceUnavailable"


class _Learned(NamedTuple):
    schema: KeySchema
    since: float  # monotonic, as the next
    has_changed: bool
    good_until: float  # for ever, if the control role has answered


class Schemas:
    """`note` is the control role's operation."""

    def __init__(
        self, known: KnownTables, note: ApiOperation, monotonic: Callable[[], float]
    ) -> None:
        self._known = known
        self._note = note
        self._monotonic = monotonic
        self._started_at = monotonic()
        self._told: OrderedDict[tuple[int, str], KeySchema] = OrderedDict()
        self._hosts_told: OrderedDict[tuple[int, str], KeySchema] = OrderedDict()
        self._learned: OrderedDict[str, _Learned] = OrderedDict()
        self._open: dict[int, set[Listener]] = {}  # by pool, of those without random names
        # By pool: the connections that may have a table's old keys, and since when.
        self._outdated: dict[int, dict[tuple[Listener, str], float]] = {}

    def opened(self, listener: Listener) -> None:
        if listener.pool == listener.host:
            self._open.setdefault(listener.pool, set()).add(listener)

    def closed(self, listener: Listener) -> None:
        if (others := self._open.get(listener.pool)) is not None:
            others.discard(listener)
            outdated = self._outdated.get(listener.pool, {})
            for pair in [pair for pair in outdated if pair[0] is listener]:
                del outdated[pair]
            if not others:
                del self._open[listener.pool]
                self._outdated.pop(listener.pool, None)

    def check_health(self, listener: Listener) -> None:
        """Raise ValidationException to renew a client. A search for the nodes is spared."""
        if listener.is_used and self._doubted(listener):
            raise ValidationException("A table has other keys now: this client must connect anew.")

    def tell(self, listener: Listener, name: str) -> KeySchema:
        """Return a table's key schema, and note that this client knows it. Raises DynamoDBError."""
        table = self._table(name)
        schema, history = table.key_schema, self._history(table)
        former = self._told.get((listener.pool, table.name))
        if (
            history.has_changed
            and former != schema
            and (former or history.seconds < RECENT_SECONDS)
        ):
            for other in self._open.get(listener.pool, ()):
                if other.is_used:
                    self._outdate(other, table)
        self._outdated.get(listener.pool, {}).pop((listener, table.name), None)
        _keep(listener.schemas, table.name, schema, TABLES_OF_CONNECTION_MAX)
        _keep(self._told, (listener.pool, table.name), schema, TOLD_MAX)
        _keep(self._hosts_told, (listener.host, table.name), schema, TOLD_MAX)
        return schema

    def of(self, listener: Listener, name: str) -> KeySchema:
        """Return a table's key schema. Raises DynamoDBError, also if the client may lack it."""
        table = self._known.tables.get(name) or self._table(name)
        schema = table.key_schema
        if listener.schemas.get(table.name) is not schema:
            if listener.schemas.get(table.name) != schema:
                self._judge(listener, table)
            _keep(listener.schemas, table.name, schema, TABLES_OF_CONNECTION_MAX)
        return schema

    async def learn(self, listener: Listener, table: Table, caller: Caller, *, asks: bool) -> None:
        """Get a name's history. While no supervisor answers, its keys count as changed.

        `asks` says whether the client is asking for the keys.
        """
        schema = table.key_schema
        body = {
            "table": table.name,
            "keys": [[each.name, each.type] for each in schema.attributes],
            "was_asked": asks or (listener.host, table.name) in self._hosts_told,
        }
        history = None
        with suppress(DynamoDBError, StorageFailed, TimeoutError):
            async with asyncio.timeout(ANSWER_SECONDS_MAX):
                history = History(*orjson.loads(await answer_to(self._note(body, caller))))
        now, former = self._monotonic(), self._learned.get(table.name)
        if history is not None:
            learned = _Learned(schema, now - history.seconds, history.has_changed, float("inf"))
        else:
            since = former.since if former and former.schema == schema else now
            learned = _Learned(schema, since, True, now + PAUSE_SECONDS)
        _keep(self._learned, table.name, learned, TABLES_MAX)

    def _judge(self, listener: Listener, table: Table) -> None:
        told = Hearing(
            self._told.get((listener.pool, table.name)),
            self._hosts_told.get((listener.host, table.name)),
            table.name in self._doubted(listener),
        )
        uptime = self._monotonic() - self._started_at
        if not knows_keys(table.key_schema, listener.agent, told, self._history(table), uptime):
            if told.pool != table.key_schema:
                self._outdate(listener, table)
            raise unknown_keys(table.name)

    def _outdate(self, listener: Listener, table: Table) -> None:
        if listener in self._open.get(listener.pool, ()):
            outdated = self._outdated.setdefault(listener.pool, {})
            outdated.setdefault((listener, table.name), self._monotonic())

    def _doubted(self, listener: Listener) -> set[str]:
        """Return the tables whose old keys this connection's client may have.

        An outdated connection that stays open has no live client, and then harms no other.
        """
        outdated, recent = self._outdated.get(listener.pool, {}), self._monotonic() - KEPT_SECONDS
        return {name for (each, name), at in outdated.items() if each is listener or at > recent}

    def _history(self, table: Table) -> History:
        learned, now = self._learned.get(table.name), self._monotonic()
        if learned is None or learned.schema != table.key_schema or now >= learned.good_until:
            raise HistoryMissing(table)
        return History(now - learned.since, learned.has_changed)

    def _table(self, name: str) -> Table:
        """Return the table of a name or ARN. The request's own checks validate the ARN."""
        name = name.rpartition(":table/")[2]
        return self._known.tables.get(name) or self._known.serving(name)


def _keep[Key, Value](kept: OrderedDict[Key, Value], key: Key, value: Value, most: int) -> None:
    kept[key] = value
    kept.move_to_end(key)
    if len(kept) > most:
        kept.popitem(last=False)
