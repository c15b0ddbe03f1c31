"""Admission: under more load than it can serve, a gateway begins what it can and refuses the rest.

Asked by HTTP and gRPC before a request's body or signature is looked at, so that a refusal costs
little. Usually there is room and the request begins at once. While too many have begun in one
iteration of the loop, or are under way, new ones wait by table and operation, and these queues take
turns. So the loop goes on reading, and storage nodes get no more than they can take between two
heartbeats. A queue that holds more than two seconds' work is overloaded, and is then kept short
(`Overload`). A refusal takes a good part of a write's time, most of it in system calls. So each
request that begins allows a few refusals, or clients that try again at once would leave no time to
serve. A refusal that has to wait must cost no more than another. Otherwise less would begin, fewer
refusals would be allowed, and they would never catch up.

gRPC hands over one unary call in a few iterations, and HTTP may bring hundreds in each. So while
gRPC has a backlog (`grpc/intake.py`), nothing begins but in proportion to the calls handed over.
That gives gRPC about half of the time, and moves its backlog here, where it can be refused. A
stream's batch needs several iterations to come and go, so beside one HTTP's turns are short.

Invariants: a request that is refused was not begun; requests begin in their queue's order; no
overload begins while fewer than `WAITING_MIN` wait, however slow the machine; time counts in ticks
of a timer, so a pause of the process is one tick.
"""

from __future__ import annotations

import asyncio
import re
from collections import deque
from collections.abc import Callable
from typing import Final, Literal

from stator_core.engine.overload import Overload
from stator_node import periodic

BEGUN_PER_TURN_MAX: Final = 512
UNDER_WAY_MAX: Final = 1_024  # the queues have equal shares
WAITING_MIN: Final = 1_024
WAITING_MAX: Final = 8_192  # with those under way, somewhat fewer than there may be connections
WAITING_BYTES_MAX: Final = 64 * 1_048_576
POLL_SECONDS: Final = 0.001  # while all who wait have their share under way
TICK_SECONDS: Final = 0.1
# With no answer for so long, what is under way waits for an election or a Region, and is no load.
STALL_TICKS: Final = 4
WAIT_TICKS: Final = 20  # A queue is overloaded if it holds more than it has begun in this time.
SECOND_TICKS: Final = 10
REFUSALS_PER_TICK_MIN: Final = 100
REFUSALS_PER_BEGUN: Final = 5  # so they leave about half of the time
REFUSALS_KEPT_PER_TICK: Final = 0.75  # of those allowed and not used, to outlast a short stall
# More than HTTP has connections. A gRPC client can give up on its calls, and send ever more.
REFUSALS_WAITING_MAX: Final = 16_384
TAKEN_BACK_PER_TICK: Final = 500  # more, for the requests that waited when an overload began

# While gRPC has a backlog, a round of so many unary calls lets so many requests begin.
ROUND_CALLS: Final = 12
UNARY_PER_ROUND: Final = 4
OTHERS_PER_ROUND: Final = 96  # A unary call takes the loop about as long as eight by HTTP.
OTHERS_PER_POLL: Final = 8  # if no round comes, so that a slow upload holds up no other protocol
# For so long after a stream's batch of so many calls, an HTTP request takes so much of a turn.
BATCH_SECONDS: Final = 0.05
BATCH_CALLS_MIN: Final = 8
HTTP_WEIGHT_BESIDE_BATCHES: Final = 12

# Unchecked, and not always the table that the request is for: it only chooses the queue.
_TABLE: Final = re.compile(rb'"(?:TableName"\s*:|RequestItems"\s*:\s*\{)\s*"([^"]{1,255})')

Way = Literal["http", "stream", "unary"]
Key = tuple[str, bytes, Way]  # of a queue, with the operation and the table
UnderWay = set[object]  # who begins a request keeps it in here until it is answered
Begin = Callable[[UnderWay], None]
Refuse = Callable[[], None]


class Queue:
    """The requests of one operation that name one table, and come in one way."""

    def __init__(self, way: Way) -> None:
        self.way = way
        self.is_unary = way == "unary"
        self.waiting: deque[tuple[Begin, Refuse, int]] = deque()  # with the bytes of the body
        self.under_way: UnderWay = set()
        self.waiting_max = WAITING_MAX
        self.rate: float | None = None  # at which it began requests while some always waited
        self.overload: Overload | None = None
        self.begun = self.refused = self.ticks = 0  # since `count_anew`
        self.stalled_ticks = 0  # since it began one
        self._since = asyncio.get_running_loop().time()

    def may_begin(self, share: int) -> bool:
        most = share if self.overload is None else min(share, self.overload.under_way_max)
        return bool(self.waiting) and len(self.under_way) < most

    def tick(self) -> None:
        self.ticks += 1
        if self.ticks < (WAIT_TICKS if self.overload is None else SECOND_TICKS):
            return
        seconds = asyncio.get_running_loop().time() - self._since  # A busy loop's ticks are late.
        if self.overload is None:
            self.waiting_max, self.rate = max(WAITING_MIN, self.begun), self.begun / seconds
        else:
            counts = round(self.begun / seconds), round(self.refused / seconds)
            self.limit(self.overload.after_second(*counts))
        self.count_anew()

    def limit(self, overload: Overload | None) -> None:
        self.overload, self.rate = overload, None
        self.waiting_max = WAITING_MAX if overload is None else overload.waiting_max
        self.count_anew()

    def count_anew(self) -> None:
        self.begun = self.refused = self.ticks = 0
        self._since = asyncio.get_running_loop().time()


class Admission:
    """Decides when a gateway's requests begin, whether they come by HTTP or by gRPC."""

    def __init__(self) -> None:
        self.waiting = 0
        self.shed = 0
        self.is_refusing = False  # since the last turn, so `full_queue` is worth asking
        self._waiting_bytes = 0
        self._under_way: UnderWay = set()  # begun without waiting
        self._begun = 0
        self._queues: dict[Key, Queue] = {}
        self._timer: asyncio.TimerHandle | None = None  # None: there are no queues
        self._stalled_ticks = 0  # since one of `_under_way` was answered
        self._refusals: deque[Refuse] = deque()  # that are not allowed yet
        self._refusals_allowed = float(REFUSALS_PER_TICK_MIN)
        self._begun_in_tick = 0
        self._taken_back = 0  # of `_refusals`
        self._poll: asyncio.TimerHandle | None = None  # of the next turn, unless that comes at once
        self._backlog_calls = 0  # handed over since gRPC last had no backlog
        self._allowed = {True: 0, False: 0}  # to begin in this round, by `Queue.is_unary`
        self._http_weight = 1

    def room(self, way: Way = "http") -> UnderWay | None:
        """Return where to keep a request that begins now, or None if it must go to `enqueue`."""
        begun = self._begun
        if begun >= BEGUN_PER_TURN_MAX or len(self._under_way) >= UNDER_WAY_MAX:
            return None
        if self._timer or self._backlog_calls:
            return None
        self._begun = begun + self._weight(way)
        if begun <= BEGUN_PER_TURN_MAX // 2 < self._begun:  # Most turns have fewer requests.
            asyncio.get_running_loop().call_soon(self._count_anew)
        return self._under_way

    def enqueue(
        self,
        operation: str,
        body: bytes | bytearray,
        begin: Begin,
        refuse: Refuse,
        way: Way = "http",
    ) -> None:
        """Have one of the two called: `begin` later, or `refuse`, maybe at once."""
        self.enqueue_by(_queue_key(operation, body, way), len(body), begin, refuse)

    def enqueue_by(self, key: Key, size: int, begin: Begin, refuse: Refuse) -> None:
        """The same for a request of `size` bytes that is no JSON."""
        if self._timer is None:
            loop = asyncio.get_running_loop()
            self._timer = loop.call_later(TICK_SECONDS, self._tick, len(self._under_way))
            self._stalled_ticks = self._begun_in_tick = 0
            self._refusals_allowed = float(REFUSALS_PER_TICK_MIN)
            loop.call_soon(self._turn)
        queue = self._queues.get(key)
        if queue is None:
            queue = self._queues[key] = Queue(key[2])
        own, is_heavy = len(queue.waiting), self._waiting_bytes > WAITING_BYTES_MAX
        is_full = self.waiting >= (WAITING_MIN if is_heavy else WAITING_MAX)
        if own >= queue.waiting_max or (is_full and own * len(self._queues) >= self.waiting):
            if queue.rate is not None:
                self._overload(queue, queue.rate)
            self.is_refusing = True
            self.turn_away(queue, refuse)
            return
        if is_heavy and own:  # Few and large: rather than hold more, the oldest goes ahead.
            self._begin(queue)
        queue.waiting.append((begin, refuse, size))
        self.waiting += 1
        self._waiting_bytes += size

    def full_queue(self, operation: str, body: bytes) -> Queue | None:
        """Return the request's queue if that is sure to refuse it. None: it needs `enqueue`."""
        queue = self._queues.get(_queue_key(operation, body, "http"))
        if queue is None or len(queue.waiting) < queue.waiting_max or queue.rate is not None:
            return None
        return queue

    def turn_away(self, queue: Queue, refuse: Refuse) -> None:
        """Have `refuse` called: at once, or when the next refusal is allowed."""
        self.shed += 1
        queue.refused += 1
        if self._refusals_allowed >= 1:  # Then no earlier one waits.
            self._refusals_allowed -= 1
            refuse()
        else:
            self._refusals.append(refuse)
            if len(self._refusals) > REFUSALS_WAITING_MAX:
                self._refusals.popleft()()

    def note_backlog(self) -> None:
        """Note that gRPC has handed over a unary call right after another."""
        self._backlog_calls += 1
        if self._backlog_calls % ROUND_CALLS == 0:
            self._allowed[True] = min(0, self._allowed[True]) + UNARY_PER_ROUND
            self._allowed[False] = min(0, self._allowed[False]) + OTHERS_PER_ROUND
            self._turn_soon()

    def end_backlog(self) -> None:
        """Note that gRPC has no further call to hand over."""
        if self._backlog_calls:
            self._backlog_calls = self._allowed[True] = self._allowed[False] = 0
            self._turn_soon()

    def note_batch(self, calls: int) -> None:
        """Note that a stream has brought so many calls in one message."""
        if calls >= BATCH_CALLS_MIN and self._http_weight == 1:
            self._http_weight = HTTP_WEIGHT_BESIDE_BATCHES
            asyncio.get_running_loop().call_later(BATCH_SECONDS, self._forget_batch)

    def _forget_batch(self) -> None:
        self._http_weight = 1

    def _weight(self, way: Way) -> int:
        return self._http_weight if way == "http" else 1

    def _polled(self) -> None:
        self._allowed[False] = max(self._allowed[False], OTHERS_PER_POLL)
        self._turn()

    def _turn_soon(self) -> None:
        if self._poll is not None:
            self._poll.cancel()
            self._poll = None
            asyncio.get_running_loop().call_soon(self._turn)

    def _is_allowed(self, queue: Queue) -> bool:
        return not self._backlog_calls or self._allowed[queue.is_unary] > 0

    def _overload(self, queue: Queue, rate: float) -> None:
        """Shorten an overloaded queue.

        Those who have waited longest are refused, because they are the likeliest to have given up.
        """
        queue.limit(Overload.at(rate))
        while len(queue.waiting) > queue.waiting_max:
            self._refusals.append(self._take(queue)[1])
            self.shed += 1
            self._taken_back += 1
        self._refuse_some()

    def _refuse_some(self) -> None:
        while self._refusals and self._refusals_allowed >= 1:
            self._refusals_allowed -= 1
            self._refusals.popleft()()

    def _count_anew(self) -> None:
        self._begun = 0

    @periodic.timer
    def _turn(self) -> None:
        """Begin a turn's requests, one of each queue after the other."""
        self.is_refusing, self._poll = False, None
        loop, queues = asyncio.get_running_loop(), self._queues
        share = max(1, UNDER_WAY_MAX // max(1, len(queues)))
        ready, begun = list(queues.values()), 0
        while begun < BEGUN_PER_TURN_MAX and (
            ready := [each for each in ready if each.may_begin(share) and self._is_allowed(each)]
        ):
            for queue in ready:
                begun += self._weight(queue.way)
                self._begin(queue)
        under_way = len(self._under_way)
        for key, queue in tuple(queues.items()):
            under_way += len(queue.under_way)
            if not queue.waiting and queue.overload is None:
                queue.limit(None)
                if not queue.under_way:
                    del queues[key]
        is_overloaded = any(each.overload for each in queues.values())
        if ready:
            loop.call_soon(self._turn)
        elif self.waiting or self._refusals or under_way > UNDER_WAY_MAX // 2 or is_overloaded:
            self._poll = loop.call_later(POLL_SECONDS, self._polled)
        else:
            assert self._timer is not None
            self._timer.cancel()
            self._timer = None
            queues.clear()

    def _take(self, queue: Queue) -> tuple[Begin, Refuse]:
        begin, refuse, size = queue.waiting.popleft()
        self.waiting -= 1
        self._waiting_bytes -= size
        return begin, refuse

    def _begin(self, queue: Queue) -> None:
        begin, _ = self._take(queue)
        self._begun_in_tick += 1
        if self._backlog_calls:
            self._allowed[queue.is_unary] -= 1
        queue.begun += 1
        queue.stalled_ticks = 0
        begin(queue.under_way)
        self._refusals_allowed += REFUSALS_PER_BEGUN
        self._refuse_some()

    def _tick(self, were_under_way: int) -> None:
        """Notice stalls, and renew the allowance of refusals.

        A queue counts as stalled only if the requests that began without waiting do not move, since
        its own may stand behind those.
        """
        has_moved = len(self._under_way) < were_under_way
        self._stalled_ticks = 0 if has_moved else self._stalled_ticks + 1
        if self._stalled_ticks == STALL_TICKS:
            self._under_way.clear()
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(TICK_SECONDS, self._tick, len(self._under_way))
        for queue in self._queues.values():
            queue.stalled_ticks = 0 if has_moved else queue.stalled_ticks + 1
            if queue.stalled_ticks == STALL_TICKS:
                queue.under_way.clear()
            queue.tick()
        earned, self._begun_in_tick = self._begun_in_tick * REFUSALS_PER_BEGUN, 0
        taken_back = min(self._taken_back, TAKEN_BACK_PER_TICK)
        self._taken_back -= taken_back
        self._refusals_allowed *= REFUSALS_KEPT_PER_TICK
        self._refusals_allowed += max(0, REFUSALS_PER_TICK_MIN - earned) + taken_back
        self._refuse_some()


def _queue_key(operation: str, body: bytes | bytearray, way: Way) -> Key:
    named = _TABLE.search(body)
    return operation, bytes(named[1]) if named else b"", way
