"""Partition calls: send one request to the partition that holds a hash, with retries.

In: an operation's code and body, and hashes of a table or of a global index. It is sent to the
leader of the partition that holds them, or, where an eventual read will do, to the nearest replica,
and if that is slow to a second one as well: the first answer counts. A replica that may be out of
date says so, and is read only if no other in reach serves. Out: the answer. A wrong
guess costs one redirect, which teaches the view (`view.py`); an unavailable replica costs a
short wait. Called by `routing/router.py` and `index_feeder.py`. Invariants: a write whose outcome
is unknown is never sent again; tries are bounded in time, and second requests in number; what is
for several hashes is sent only where all of them seem to be.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING

import orjson

from stator_core import errors
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_core.services import ServiceError
from stator_node.engine.cluster.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import CURRENT, EVENTUAL, RESULT, Status
from stator_node.engine.transport.links import Answered
from stator_node.interfaces import Clock
from stator_node.pending import Pending

if TYPE_CHECKING:
    from stator_node.engine.cluster.view import ClusterView

REQUEST_SECONDS_MAX = 5.0  # for one try
TOTAL_SECONDS_MAX = 8.0  # for all tries together; clients give up after ten and more
TRY_SECONDS_MIN = 0.05
HEDGE_SECONDS = 0.05  # so long an eventual read waits for the nearest replica alone
HEDGE_LOOK_SECONDS = 0.01
# Second requests for each eventual read, saved up to so many: where everybody is slow, twice the
# load would not help.
HEDGES_PER_READ = 0.05
HEDGES_SAVED_MAX = 20.0
RETRY_SECONDS_MIN = 0.005
RETRY_SECONDS_MAX = 0.1
UNKNOWN_OUTCOME = "The request may or may not have taken effect: its partition did not answer."
NO_LEADER = "The partition that holds this key has no leader at this moment."
_OF_A_CURRENT_REPLICA = EVENTUAL | CURRENT


class Scattered(Exception):
    """The hashes of a call are held by several partitions by now; nothing was begun."""


class PartitionCall(Pending[bytes]):
    """One request on its way, and its result.

    Every request of a gateway is one, and nearly all end with their first answer. So it is the only
    object that is made: it is what the link calls back, and what the server listens to.
    """

    __slots__ = (
        "_ages",
        "_body",
        "_calls",
        "_deadline",
        "_eventual",
        "_flags",
        "_hedged",
        "_identifier",
        "_is_write",
        "_node_id",
        "_operation",
        "_partition",
        "_places",
        "_refusal",
        "_refusers",
        "_tries",
    )  # fmt: skip

    # Of the latest try. The next begins only when all who were asked have answered.
    _partition: PartitionDescriptor
    _node_id: str
    # Who has not served an eventual read since a replica said its age, and the age of each that
    # said one. Not set until then.
    _ages: dict[str, int | None]
    _refusers: frozenset[str]  # who lacks the key of the table; not set until one does
    _refusal: DynamoDBError  # the latest of a search; not set until there is one

    def __init__(
        self,
        partition_calls: PartitionCalls,
        identifier: int,
        places: Sequence[int],
        operation: OperationCode,
        body: bytes,
        eventual: bool,
        is_write: bool,
        deadline: float,
    ) -> None:
        Pending.__init__(self)
        self._calls = partition_calls
        self._identifier = identifier
        self._places = places
        self._operation = operation
        self._body = body
        self._eventual = eventual
        self._flags = _OF_A_CURRENT_REPLICA if eventual else 0
        self._is_write = is_write
        self._deadline = deadline
        self._tries = 0
        self._hedged = False  # two replicas have been asked, and neither has answered yet

    def attempt(self, now: float) -> None:
        """Ask the node that seems right; go on by what it answers."""
        view, places = self._calls.view, self._places
        partition = view.partition_of(self._identifier, places[0])
        if partition is None:
            self._again()
            return
        if len(places) > 1 and not _holds_all(partition, places):
            self.fail(Scattered())
            return
        if self._eventual:
            node_id = self._next_to_read(partition) if self._tries else view.nearest(partition)
            self._calls.hedges.watch(self, now)
        else:
            node_id = view.leader(partition)
        if node_id is None or (self._tries and not view.links.is_up(node_id)):
            nodes = view.nearest_first(partition)
            nodes = [each for each in nodes if view.links.is_up(each)] or nodes
            node_id = nodes[self._tries % len(nodes)]
        self._tries += 1
        self._partition = partition
        self._node_id = node_id
        self._ask(node_id, now, self._answered)

    def _next_to_read(self, partition: PartitionDescriptor) -> str | None:
        """After a replica has said its age: each other in reach, and then the least old one."""
        view, ages = self._calls.view, getattr(self, "_ages", {})
        self._flags = _OF_A_CURRENT_REPLICA
        if not ages:
            return None
        in_reach = [each for each in view.nearest_first(partition) if view.links.is_up(each)]
        if untried := [each for each in in_reach if each not in ages]:
            leader = view.leader(partition)
            return leader if leader in untried else untried[0]
        self._ages = {}
        old = [each for each in in_reach if ages[each] is not None]
        if old:
            self._flags = EVENTUAL
        return min(old, key=ages.__getitem__, default=None)

    def hedge(self, now: float) -> bool:
        """Ask a second replica as well. False: none can be reached, or the others are older."""
        view = self._calls.view
        asked = {self._node_id, *getattr(self, "_ages", ())}
        others = [each for each in view.nearest_first(self._partition) if each not in asked]
        if not others or not view.links.is_up(others[0]) or self._flags == EVENTUAL:
            return False
        self._hedged = True
        self._ask(others[0], now, partial(self._answered, second=others[0]))
        return True

    def _ask(self, node_id: str, now: float, answered: Answered) -> None:
        seconds = self._deadline - now
        if seconds > REQUEST_SECONDS_MAX:
            seconds = REQUEST_SECONDS_MAX
        elif seconds < TRY_SECONDS_MIN:
            seconds = TRY_SECONDS_MIN
        self._calls.view.links.ask(
            node_id,
            self._partition.partition_id,
            self._operation,
            self._flags,
            self._body,
            seconds,
            answered,
        )

    def _answered(self, status: Status, body: bytes, second: str | None = None) -> None:
        """`second` is the node that answers, if it is the one that `hedge` asked."""
        if self._eventual:
            self._calls.hedges.forget(self)
            if self.done:
                return  # The other replica was faster.
            if status is RESULT and self._flags == EVENTUAL:
                self._calls.view.old_reads += 1
        if status is RESULT:
            self.resolve(body)
        elif self._hedged:
            self._hedged = False  # The other one may still answer, and decides.
        elif status is Status.REFUSED:
            self.fail(refused_error(body))
        else:
            self._missed(second or self._node_id, status, body)

    def _missed(self, node_id: str, status: Status, body: bytes) -> None:
        """This node has not served: another may, unless a write was begun there."""
        view = self._calls.view
        ages = getattr(self, "_ages", {})
        if body.startswith(b'{"age"'):
            self._ages = ages | {node_id: orjson.loads(body)["age"]}
            self._calls.loop.call_soon(self._retry)  # Also after the deadline: an answer is near.
            return
        if ages:
            ages[node_id] = None
        view.forget_leader(self._partition.partition_id, node_id)
        if status is Status.REDIRECT:
            view.learn(body)
            self._again(at_once=self._tries <= 2)
        elif status is Status.UNKNOWN and self._is_write:
            self.fail(InternalServerError(UNKNOWN_OUTCOME))
        elif body.startswith(b'{"name"') and self._is_refused(node_id, body):
            self.fail(refused_error(body))
        else:
            self._again()

    def _is_refused(self, node_id: str, body: bytes) -> bool:
        """By most replicas. But one is enough for a search, and one that is loading may yet do."""
        is_search = self._operation is OperationCode.SEARCH_VECTORS
        error = refused_error(body)
        is_passing = isinstance(error, ServiceUnavailable)
        if is_search or is_passing:  # The client is told this cause if the time runs out.
            self._refusal = error
        if is_search and is_passing:
            return False
        self._refusers = getattr(self, "_refusers", frozenset()) | {node_id}
        voters, is_up = self._partition.voters, self._calls.view.links.is_up
        if is_search:
            return all(each.node_id in self._refusers or not is_up(each.node_id) for each in voters)
        return 2 * len(self._refusers) > len(voters)

    def _again(self, *, at_once: bool = False) -> None:
        """Try once more, a little later each time, until the time is up."""
        partition_calls = self._calls
        if partition_calls.clock.monotonic() >= self._deadline:
            self.fail(getattr(self, "_refusal", None) or ServiceUnavailable(NO_LEADER))
        elif at_once:
            partition_calls.loop.call_soon(self._retry)
        else:
            partition_calls.look()
            pause = min(RETRY_SECONDS_MAX, RETRY_SECONDS_MIN * 2 ** min(self._tries, 6))
            partition_calls.loop.call_later(pause * (0.5 + partition_calls.chance()), self._retry)

    def _retry(self) -> None:
        self.attempt(self._calls.clock.monotonic())


class Hedges:
    """Eventual reads that wait for their first answer, and which may ask a second replica."""

    def __init__(self, clock: Clock, loop: asyncio.AbstractEventLoop) -> None:
        self._clock = clock
        self._loop = loop
        self._due: dict[PartitionCall, float] = {}  # the oldest first
        self._looking = False
        self._saved = HEDGES_SAVED_MAX

    def watch(self, call: PartitionCall, now: float) -> None:
        """Have it ask a second replica unless it is forgotten soon."""
        if self._saved < HEDGES_SAVED_MAX:
            self._saved = min(HEDGES_SAVED_MAX, self._saved + HEDGES_PER_READ)
        self._due[call] = now + HEDGE_SECONDS
        if not self._looking:
            self._looking = True
            self._loop.call_later(HEDGE_LOOK_SECONDS, self._look)

    def forget(self, call: PartitionCall) -> None:
        self._due.pop(call, None)

    def _look(self) -> None:
        """One timer for all: most reads are answered long before it looks at them."""
        now = self._clock.monotonic()
        while self._due:
            call, at = next(iter(self._due.items()))
            if at > now:
                self._loop.call_later(HEDGE_LOOK_SECONDS, self._look)
                return
            del self._due[call]
            if self._saved >= 1 and call.hedge(now):
                self._saved -= 1
        self._looking = False


class PartitionCalls:
    """Begins partition calls, and holds what they share. One per gateway."""

    def __init__(
        self,
        view: ClusterView,
        clock: Clock,
        chance: Callable[[], float],
        look: Callable[[], None] = lambda: None,
    ) -> None:
        """`chance` gives numbers in [0, 1) that spread retries.

        `look` is called when a call has to wait: it freshens a view that nobody polls.
        """
        self.look = look
        self.view = view
        self.clock = clock
        self.chance = chance
        self.loop = asyncio.get_running_loop()
        self.hedges = Hedges(clock, self.loop)
        self.make: Callable[..., PartitionCall] = PartitionCall  # or that of `traced_call.py`

    def send(
        self,
        identifier: int,
        places: Sequence[int],
        operation: OperationCode,
        body: bytes,
        *,
        eventual: bool = False,
        is_write: bool = False,
        seconds: float = TOTAL_SECONDS_MAX,
    ) -> Pending[bytes]:
        """Have an operation executed by the partition of a table, or of a global index.

        It is the one that holds all these hashes. `is_write`: it must not be executed twice.

        Fails with DynamoDBError, or with Scattered where several partitions hold them.
        """
        now = self.clock.monotonic()
        deadline = now + seconds
        call = self.make(self, identifier, places, operation, body, eventual, is_write, deadline)
        call.attempt(now)
        return call


def _holds_all(partition: PartitionDescriptor, places: Sequence[int]) -> bool:
    return all(place in partition.range for place in places)


def refusal(error: DynamoDBError) -> bytes:
    """What a REFUSED carries: enough to raise the same error at the gateway."""
    told: dict[str, object] = {"name": error.name(), "message": error.message}
    told["members"] = error.members
    if isinstance(error, ServiceError):
        told |= {"code": error.code, "status": error.status}
    return orjson.dumps(told)


def refused_error(body: bytes) -> DynamoDBError:
    """The error that a partition answered with."""
    members = orjson.loads(body)
    if "code" in members:
        return ServiceError(members["name"], members["message"], members["code"], members["status"])
    kind = getattr(errors, members["name"], None)
    if not isinstance(kind, type) or not issubclass(kind, DynamoDBError):
        kind = InternalServerError
    error: DynamoDBError = kind(members["message"], **members["members"])
    return error
