"""Fairness at a gateway: one table's flood does not delay the other tables.

Stands before the router where units are enforced. While several tables are in use, each has a slice
of every iteration of the loop; its further requests wait for later turns, in order. Before that
they pass a window (`window.py`). Refusals cost time too, so a table gets only so many a second, and
the others are held back: that slows its clients. Invariant: a request that is shed was not begun.
"""

from __future__ import annotations

import asyncio
from collections import deque
from functools import partial
from math import inf
from typing import Any, Final, NamedTuple

from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.errors import ThrottlingException, TransactionCanceledException
from stator_node.features.capacity.throttling.window import Window
from stator_node.interfaces import Caller, Clock, Executor
from stator_node.pending import Pending, as_pending, failed, pass_on

SLICE_SECONDS: Final = 0.000_2  # of a turn, for each table; it always has one request
LONE_SLICE_SECONDS: Final = 0.02  # for a table that has no neighbour
NEIGHBOUR_SECONDS: Final = 1.0  # so long ago another table's request may be
# With a gateway's eight seconds for its partition call, clients give up after that.
LATE_SECONDS: Final = 1.0
WAIT_SECONDS_MAX: Final = 2.0
REFUSALS_PER_SECOND: Final = 100
REFUSALS_AT_ONCE: Final = 50
HOLD_SECONDS_MAX: Final = 1.0
HELD_TABLES_MAX: Final = 1_000
WINDOWS_MAX: Final = 1_000
TURN_TABLES_MAX: Final = 100
OVERLOADED: Final = "Too many requests for this table are waiting. Nothing was begun: try again."
THROTTLED_CODES: Final = ("ProvisionedThroughputExceeded", "ThrottlingError")
OF_ITEMS: Final = frozenset({
    "GetItem", "PutItem", "UpdateItem", "DeleteItem", "Query", "Scan", "BatchGetItem",
    "BatchWriteItem", "TransactGetItems", "TransactWriteItems", "SearchVectors",
    "ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction",
})  # fmt: skip


class Waiting(NamedTuple):
    since: float
    operation: str
    body: dict[str, Any]
    caller: Caller
    answer: Pending[bytes]


class FairExecutor:
    """An executor that passes requests on to another, giving the tables turns."""

    def __init__(self, executor: Executor, clock: Clock) -> None:
        self.operations = executor.operations
        self._executor = executor
        self._now = clock.monotonic
        self._loop = asyncio.get_running_loop()
        self._used: dict[str, float] = {}  # seconds in this turn, by table
        self._is_turn_ending = False
        self._queues: dict[str, deque[Waiting]] = {}
        self._windows: dict[tuple[str, str], Window] = {}  # by table and operation
        self._last = ""
        self._shared_until = -inf
        self._refused_until: dict[str, float] = {}  # when a table's refusals so far are paid for
        self.shed = self.late = 0

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        """Execute a request in its table's turn. Raises, or fails with, DynamoDBError."""
        if operation not in OF_ITEMS:
            return self._executor.execute(operation, body, caller)
        table, now = table_of(body), self._now()
        if table != self._last:
            self._last, self._shared_until = table, now + NEIGHBOUR_SECONDS
        if now < self._shared_until:
            window = self._windows.get((table, operation)) or self._new_window(table, operation)
            found = window.submit(partial(self._in_turn, table, operation, body, caller))
        elif not self._queues and self._used.get(table, 0.0) < LONE_SLICE_SECONDS:
            found = self._run(table, now, operation, body, caller)  # as `_in_turn` would decide
        else:
            found = self._in_turn(table, operation, body, caller, now)
        if isinstance(found, bytes):
            return found
        answer: Pending[bytes] = Pending()
        found.listen(partial(self._hold_refusal, table, answer))
        return answer

    def _new_window(self, table: str, operation: str) -> Window:
        if len(self._windows) >= WINDOWS_MAX:
            self._windows = {key: each for key, each in self._windows.items() if each.waiting}
        window = self._windows[table, operation] = Window(self._now)
        return window

    def _in_turn(
        self, table: str, operation: str, body: dict[str, Any], caller: Caller, now: float
    ) -> bytes | Pending[bytes]:
        queue = self._queues.get(table)
        if queue is None:
            if self._has_time(table, now):
                return self._run(table, now, operation, body, caller)
            queue = self._queues[table] = deque()
        elif now - queue[0].since > WAIT_SECONDS_MAX:
            return self._overloaded()
        queue.append(Waiting(now, operation, body, caller, Pending()))
        return queue[-1].answer

    def is_shared(self) -> bool:
        """Return whether several tables are in use."""
        return self._now() < self._shared_until

    @property
    def waiting(self) -> int:
        at_windows = sum(len(window.waiting) for window in self._windows.values())
        return at_windows + sum(map(len, self._queues.values()))

    def _has_time(self, table: str, now: float) -> bool:
        most = SLICE_SECONDS if now < self._shared_until else LONE_SLICE_SECONDS
        return self._used.get(table, 0.0) < most

    def _run(
        self, table: str, now: float, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        """Execute a request, and charge its time to its table.

        A turn lasts until a table has used its slice, so most requests schedule nothing.
        """
        used = self._used
        try:
            answer = self._executor.execute(operation, body, caller)
        except Exception as error:  # noqa: BLE001  # Who listens answers it.
            answer = failed(error)
        used[table] = seconds = used.get(table, 0.0) + self._now() - now
        if not self._is_turn_ending and (seconds >= SLICE_SECONDS or len(used) >= TURN_TABLES_MAX):
            self._is_turn_ending = True
            self._loop.call_soon(self._next_turn)
        return answer

    def _next_turn(self) -> None:
        self._used = {}
        self._is_turn_ending = False
        for table, queue in tuple(self._queues.items()):
            while queue and self._has_time(table, now := self._now()):
                since, operation, body, caller, answer = queue.popleft()
                if not queue:  # Before the answer: its listener may send the next request.
                    del self._queues[table]
                if now - since > WAIT_SECONDS_MAX:
                    found = self._overloaded()
                else:
                    if now - since > LATE_SECONDS:
                        self.late += 1
                    found = as_pending(self._run(table, now, operation, body, caller))
                found.listen(partial(pass_on, answer))

    def _overloaded(self) -> Pending[bytes]:
        self.shed += 1
        return failed(ThrottlingException(OVERLOADED))

    def _hold_refusal(self, table: str, answer: Pending[bytes], found: Pending[bytes]) -> None:
        error = found.error
        if error is None:
            answer.resolve(found.result())
        elif is_throttling(error) and (seconds := self._hold_seconds(table)) > 0:
            self._loop.call_later(seconds, answer.fail, error)
        else:
            answer.fail(error)

    def _hold_seconds(self, table: str) -> float:
        now, until = self._now(), self._refused_until
        if len(until) > HELD_TABLES_MAX:
            until = self._refused_until = {name: at for name, at in until.items() if at > now}
        free = REFUSALS_AT_ONCE / REFUSALS_PER_SECOND
        paid = max(now, until.get(table, now)) + 1 / REFUSALS_PER_SECOND
        until[table] = min(paid, now + free + HOLD_SECONDS_MAX)
        return until[table] - free - now


def table_of(body: dict[str, Any]) -> str:
    """Return the table whose turn an unchecked request takes, which is its first.

    All statements share one turn.
    """
    name = body.get("TableName")
    if type(name) is str:
        return name
    if type(tables := body.get("RequestItems")) is dict:
        return str(next(iter(tables), ""))
    actions = body.get("TransactItems")
    if type(actions) is list and actions and type(actions[0]) is dict:
        for action in actions[0].values():
            if type(action) is dict and type(name := action.get("TableName")) is str:
                return name
    return ""


def is_throttling(error: BaseException) -> bool:
    if isinstance(error, TransactionCanceledException):
        return any(each["Code"] in THROTTLED_CODES for each in error.members["CancellationReasons"])
    return isinstance(error, THROTTLED)
