"""Admission: under more load than it can serve, a gateway begins what it can, and the rest waits.

Asked by HTTP and gRPC before a request is parsed or its signature is looked at. Usually there is
room and the request begins at once. While too many have begun in one iteration of the loop, or too
many or too heavy ones are under way (`weights.py`), new ones wait by table and operation, and these
queues take turns. So the loop goes on reading, a light client passes a flood, and storage nodes get
no more than they can take between two heartbeats.

A refusal takes a good part of a write's time, and its client is back at once. So none comes before
its request has waited for `WAIT_TICKS`, which bounds their rate by the number of connections.
Requests begin in their order. But a client that gives up shows that the wait is too long to be of
use, so then the newest begin first, and fewer are under way.

gRPC hands over one unary call in a few iterations, and HTTP may bring hundreds in each. So while
gRPC has a backlog (`grpc/intake.py`), nothing begins but in proportion to the calls handed over.
That gives gRPC about half of the time, and moves its backlog here, where tables take turns. A
stream's batch needs several iterations to come and go, so beside one HTTP's turns are short.

Invariants: a request that is refused was not begun; none is refused for its wait while its queue
has fewer than `WAITING_MIN`, however slow the machine, unless it is large and its queue is stuck;
time counts in ticks of a timer, so a pause of the process is one tick.

The newest are not always first, because patient clients would be refused although all could be
served. Latency alone refuses nothing, because a pause would refuse clients that could be served. A
small limit on requests under way would throttle tables on slow disks and across Regions.
"""

from __future__ import annotations

import asyncio
import re
from collections import OrderedDict
from collections.abc import Callable
from typing import Final, Literal

from stator_node import periodic
from stator_node.api.arrivals import LARGE_BYTES, Arrivals
from stator_node.api.weights import LIGHT, PAGE, Load, Weight

SPARE_BYTES_DEFAULT: Final = 384 * 1_048_576
BEGUN_PER_TURN_MAX: Final = 512
UNDER_WAY_MAX: Final = 1_024  # the queues have equal shares
WAITING_MIN: Final = 1_024
WAITING_MAX: Final = 16_384  # more than HTTP has connections
POLL_SECONDS: Final = 0.001  # while all who wait have their share under way
TICK_SECONDS: Final = 0.1
# With no answer for so long, what is under way waits for an election or a Region, and is no load.
STALL_TICKS: Final = 4
STUCK_TICKS: Final = 20  # Then a queue's large requests give way to those that wait to be read.
WAIT_TICKS: Final = 50
LATE_TICKS: Final = 10
HURRY_TICKS: Final = 10  # after a client has given up
HURRIED_SHARE_DIVISOR: Final = 4

# While gRPC has a backlog, a round of so many unary calls lets so many requests begin.
ROUND_CALLS: Final = 12
UNARY_PER_ROUND: Final = 4
OTHERS_PER_ROUND: Final = 96  # A unary call takes the loop about as long as eight by HTTP.
OTHERS_PER_POLL: Final = 8  # if no round comes, so that a slow upload holds up no other protocol
# For so long after a stream's batch of so many calls, an HTTP request takes so much of a turn.
BATCH_SECONDS: Final = 0.05
BATCH_CALLS_MIN: Final = 8
HTTP_COST_BESIDE_BATCHES: Final = 12

# Unchecked, and not always the table that the request is for: it only chooses the queue.
_TABLE: Final = re.compile(rb'"(?:TableName"\s*:|RequestItems"\s*:\s*\{)\s*"([^"]{1,255})')

Way = Literal["http", "stream", "unary"]
Key = tuple[str, bytes, Way]  # of a queue, with the operation and the table


class UnderWay:
    """Begun requests. Who begins one keeps it in here until it is answered."""

    def __init__(self, load: Load) -> None:
        self.counted: set[object] = set()
        self.weights: dict[object, Weight] = {}  # of those that are not light
        self.stuck: dict[object, int] = {}  # reads at a stall, with their part of `stuck_bytes`
        self._load = load

    def add(self, request: object, weight: Weight) -> None:
        self.counted.add(request)
        if weight is not LIGHT and not (self.stuck and weight is PAGE):
            self.weights[request] = weight
            self._load.add(weight)

    def discard(self, request: object) -> None:
        self.counted.discard(request)
        if self.weights and (weight := self.weights.pop(request, None)) is not None:
            self._load.remove(weight)
        if self.stuck:
            self._load.stuck_bytes -= self.stuck.pop(request, 0)

    def note_stall(self) -> None:
        """Count no request any more. Writes weigh on, and so do batches of reads.

        Pages weigh nothing until the outage has ended, or those of other partitions would wait too.
        """
        self.counted.clear()
        for request, weight in list(self.weights.items()):
            if weight.answer_bytes and request not in self.stuck:
                self.stuck[request] = weight.answer_bytes if weight.is_heavy else 0
                self._load.stuck_bytes += self.stuck[request]
                if not weight.is_heavy:
                    self._load.remove(self.weights.pop(request))

    def is_empty(self) -> bool:
        return not (self.counted or self.weights or self.stuck)


class Waiter:
    """A request of `size` bytes that may not begin yet. One of its callbacks is called."""

    def __init__(
        self,
        size: int,
        weight: Weight,
        begin: Callable[[UnderWay], None],
        refuse: Callable[[], None],
    ) -> None:
        self.size = size
        self.weight = weight
        self.begin = begin
        self.refuse = refuse
        self.tick = 0  # of its arrival
        self.queue: Queue | None = None  # in which it stands


class Queue:
    """The requests of one operation that name one table, and come in one way."""

    def __init__(self, way: Way, load: Load) -> None:
        self.way = way
        self.is_unary = way == "unary"
        self.waiting: OrderedDict[Waiter, None] = OrderedDict()
        self.waiting_bytes = 0
        self.under_way = UnderWay(load)
        self.turn = 0  # in which it last began a request
        self.stalled_ticks = 0  # since it began one
        self.hurried_ticks = 0  # that are left
        self._load = load

    def oldest(self) -> Waiter:
        return next(iter(self.waiting))

    def next(self) -> Waiter:
        return next(reversed(self.waiting)) if self.hurried_ticks else self.oldest()

    def may_begin(self, share: int) -> bool:
        most = max(1, share // HURRIED_SHARE_DIVISOR) if self.hurried_ticks else share
        if not self.waiting or len(self.under_way.counted) >= most:
            return False
        return self._load.has_room(self.next().weight, not self.under_way.weights)


class Admission:
    """Decides when a gateway's requests begin, whether they come by HTTP or by gRPC.

    `spare_bytes` is the memory for all requests and answers.
    """

    def __init__(self, spare_bytes: int = SPARE_BYTES_DEFAULT) -> None:
        self.waiting = 0
        self.shed = 0  # refused, or left by their clients
        self.late = 0  # begun after `LATE_TICKS`
        self.load = Load(spare_bytes // 4)
        self.arrivals = Arrivals(spare_bytes // 8)
        self._waiting_bytes = 0  # of those that are not large
        self._waiting_bytes_max = spare_bytes // 4
        self._under_way = UnderWay(self.load)  # begun without waiting
        self._begun = 0
        self._queues: dict[Key, Queue] = {}
        self._turns = 0
        self._turned_away = Queue("http", self.load)  # of all ways; they wait to be refused
        self._timer: asyncio.TimerHandle | None = None  # None: requests may begin at once
        self._ticks = 0
        self._stalled_ticks = 0  # since one of `_under_way` was answered
        self._poll: asyncio.TimerHandle | None = None  # of the next turn, unless that comes at once
        self._backlog_calls = 0  # handed over since gRPC last had no backlog
        self._allowed = {True: 0, False: 0}  # to begin in this round, by `Queue.is_unary`
        self._http_cost = 1

    def room(self, way: Way = "http", weight: Weight = LIGHT) -> UnderWay | None:
        """Return where to keep a request that begins now, or None if it must go to `enqueue`."""
        begun = self._begun
        if begun >= BEGUN_PER_TURN_MAX or len(self._under_way.counted) >= UNDER_WAY_MAX:
            return None
        if self._timer or self._backlog_calls or not self.load.has_room(weight):
            return None
        self._begun = begun + self._cost(way)
        if begun <= BEGUN_PER_TURN_MAX // 2 < self._begun:  # Most turns have fewer requests.
            asyncio.get_running_loop().call_soon(self._count_anew)
        return self._under_way

    def enqueue(self, key: Key, waiter: Waiter) -> None:
        """Have a request begun or refused later, unless it is withdrawn."""
        if self._timer is None:
            loop = asyncio.get_running_loop()
            self._timer = loop.call_later(TICK_SECONDS, self._tick, len(self._under_way.counted))
            self._stalled_ticks = 0
            loop.call_soon(self._turn)
        queue = self._queues.get(key)
        if queue is None:
            queue = self._queues[key] = Queue(key[2], self.load)
        if self._is_full(queue, waiter):
            waiter.size, waiter.begin, queue = 0, _never, self._turned_away  # Its body goes now.
            if len(queue.waiting) >= WAITING_MAX:
                self._refuse(queue.oldest())
        waiter.tick, waiter.queue = self._ticks, queue
        queue.waiting[waiter] = None
        self._count(queue, waiter, 1)
        if len(queue.waiting) == 1:  # A light client does not wait for the next poll.
            self._turn_soon()

    def withdraw(self, waiter: Waiter) -> None:
        """Note that a client has given up. Nothing happens if its request waits no more."""
        if (queue := waiter.queue) is not None:
            if self.has_waited(waiter):
                queue.hurried_ticks = HURRY_TICKS
                self.shed += 1
            self._take(waiter)

    def has_waited(self, waiter: Waiter) -> bool:
        """Return whether it has been here for a whole tick."""
        return self._ticks - waiter.tick > 1

    def refuse_oldest(self, way: Way) -> None:
        """Refuse the oldest request of the longest queue of this way now, if any waits."""
        queues = [queue for queue in self._queues.values() if queue.way == way and queue.waiting]
        if queues:
            self._refuse(max(queues, key=lambda queue: len(queue.waiting)).oldest())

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
        if calls >= BATCH_CALLS_MIN and self._http_cost == 1:
            self._http_cost = HTTP_COST_BESIDE_BATCHES
            asyncio.get_running_loop().call_later(BATCH_SECONDS, self._forget_batch)

    def _forget_batch(self) -> None:
        self._http_cost = 1

    def _cost(self, way: Way) -> int:
        return self._http_cost if way == "http" else 1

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

    def _is_full(self, queue: Queue, waiter: Waiter) -> bool:
        """Return whether all queues together are full, and this one has its share."""
        queues = len(self._queues)
        if self.waiting - len(self._turned_away.waiting) >= WAITING_MAX:
            return len(queue.waiting) * queues >= WAITING_MAX
        if waiter.size <= LARGE_BYTES and self._waiting_bytes >= self._waiting_bytes_max:
            return queue.waiting_bytes * queues >= self._waiting_bytes_max
        return False

    def _count_anew(self) -> None:
        self._begun = 0

    @periodic.timer
    def _turn(self) -> None:
        """Begin a turn's requests, one of each queue in the order of their last turns."""
        self._poll = None
        loop, queues = asyncio.get_running_loop(), self._queues
        share = max(1, UNDER_WAY_MAX // max(1, len(queues)))
        ready, begun = sorted(queues.values(), key=lambda queue: queue.turn), 0
        while ready and begun < BEGUN_PER_TURN_MAX:
            asked, ready = ready, []
            for queue in asked:
                if queue.may_begin(share) and self._is_allowed(queue):
                    begun += self._cost(queue.way)
                    self._begin(queue)
                    ready.append(queue)
        under_way = len(self._under_way.counted)
        for key, queue in tuple(queues.items()):
            under_way += len(queue.under_way.counted)
            if not queue.waiting and queue.under_way.is_empty():
                del queues[key]
        if begun >= BEGUN_PER_TURN_MAX:
            loop.call_soon(self._turn)
        elif self.waiting or under_way > UNDER_WAY_MAX // 2:
            self._poll = loop.call_later(POLL_SECONDS, self._polled)
        else:
            assert self._timer is not None
            self._timer.cancel()
            self._timer = None

    def _count(self, queue: Queue, waiter: Waiter, sign: int) -> None:
        self.waiting += sign
        if waiter.size > LARGE_BYTES:
            self.arrivals.add(sign * waiter.size)
        else:
            queue.waiting_bytes += sign * waiter.size
            self._waiting_bytes += sign * waiter.size

    def _take(self, waiter: Waiter) -> None:
        queue, waiter.queue = waiter.queue, None
        assert queue is not None
        del queue.waiting[waiter]
        self._count(queue, waiter, -1)

    def _begin(self, queue: Queue) -> None:
        waiter = queue.next()
        self._take(waiter)
        if self._backlog_calls:
            self._allowed[queue.is_unary] -= 1
        if self._ticks - waiter.tick > LATE_TICKS:
            self.late += 1
        self._turns += 1
        queue.turn, queue.stalled_ticks = self._turns, 0
        waiter.begin(queue.under_way)

    def _refuse(self, waiter: Waiter) -> None:
        self._take(waiter)
        self.shed += 1
        waiter.refuse()

    def _refuse_overdue(self, queue: Queue, kept: int) -> None:
        while len(queue.waiting) > kept and self._ticks - queue.oldest().tick > WAIT_TICKS:
            self._refuse(queue.oldest())

    def _refuse_large(self, queue: Queue) -> None:
        for waiter in [waiter for waiter in queue.waiting if waiter.size > LARGE_BYTES]:
            if self.arrivals.waiting and waiter.queue is queue:
                self._refuse(waiter)

    def _tick(self, were_under_way: int) -> None:
        """Notice stalls, and refuse what has waited for too long.

        A queue counts as stalled only if the requests that began without waiting do not move, since
        its own may stand behind those.
        """
        self._ticks += 1
        has_moved = len(self._under_way.counted) < were_under_way
        self._stalled_ticks = 0 if has_moved else self._stalled_ticks + 1
        if self._stalled_ticks == STALL_TICKS:
            self._under_way.note_stall()
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(TICK_SECONDS, self._tick, len(self._under_way.counted))
        for queue in tuple(self._queues.values()):
            queue.stalled_ticks = 0 if has_moved else queue.stalled_ticks + 1
            if queue.stalled_ticks == STALL_TICKS:
                queue.under_way.note_stall()
            if queue.stalled_ticks >= STUCK_TICKS and self.arrivals.waiting:
                self._refuse_large(queue)
            queue.hurried_ticks = max(0, queue.hurried_ticks - 1)
            self._refuse_overdue(queue, WAITING_MIN)
        self._refuse_overdue(self._turned_away, 0)


def queue_key(operation: str, body: bytes | bytearray, way: Way) -> Key:
    named = _TABLE.search(body)
    return operation, bytes(named[1]) if named else b"", way


def _never(_: UnderWay) -> None:
    raise AssertionError("a request that was turned away has begun")
