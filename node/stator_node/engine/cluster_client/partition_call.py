"""Partition calls: send one request to the partition that holds some hashes, with retries.

A call goes to the partition's leader. An eventual read goes to the nearest replica, and to a second
one if that is slow (a hedge). A replica that may be out of date answers with its age, and is read
only if no other reachable one serves. Retries are bounded in time, and hedges in number.
What a gateway has just written is read at the leader instead (`recent_keys.py`).

The promise: a write is executed at most once. The status of a try says whether it was begun:

- REDIRECT and UNAVAILABLE mean that it was not, so any request may be sent again. A replica answers
  so only before it begins (`storage_node/requests/partition_requests.py`), and a link only for a
  request that it has not sent (`transport/links.py`).
- UNKNOWN means that it may have been: a deadline, a lost link or a lost lead came in between. A
  call with `is_write` then fails with a 500. Any other is sent again, so it must be safe to repeat.

Without that rule, an `ADD count 1` whose answer was lost would count twice.

The view (`view.py`) is only a guess, because the replica checks its own lead and range. A wrong
guess costs one redirect, which corrects the view. A client is told that its table or index does not
exist only after a read of the catalog.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import orjson

from stator_core import errors
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.partitions.map import PartitionMap
from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_core.model.feeds import index_keys
from stator_core.model.keys.bounds import Bound, bounds_of
from stator_core.services import ServiceError
from stator_node.engine.cluster_client.catalog_copy import NO_CATALOG, denial_of, is_denial, name_in
from stator_node.engine.cluster_client.hedges import (
    HEDGE_SECONDS,
    HEDGES_SAVED_MAX,
    LEADER_HEDGE_SECONDS,
    LEADER_HEDGES_SAVED_MAX,
    Hedges,
)
from stator_node.engine.cluster_client.histories import request_history
from stator_node.engine.cluster_client.operation_codes import NAMES, OperationCode, name_of
from stator_node.engine.cluster_client.recent_keys import RecentKeys, Route
from stator_node.engine.cluster_client.undeletion_flags import NAMELESS, UNDELETED
from stator_node.engine.transport.frame_format import CAUGHT_UP, CURRENT, EVENTUAL, RESULT, Status
from stator_node.engine.transport.links import Answered
from stator_node.interfaces import Clock
from stator_node.pending import Pending
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView

logger = logging.getLogger(__name__)

REQUEST_SECONDS_MAX: Final = 5.0  # for one try
TOTAL_SECONDS_MAX: Final = 8.0  # for all tries together; clients give up after ten and more
TRY_SECONDS_MIN: Final = 0.05
# After that many redirects, any current replica may answer such a read.
ROUTED_TRIES_MAX: Final = 4
RETRY_SECONDS_MIN: Final = 0.005
RETRY_SECONDS_MAX: Final = 0.1
UNKNOWN_OUTCOME: Final = (
    "The request may or may not have taken effect: its partition did not answer."
)
NO_LEADER: Final = "The partition that holds this key has no leader at this moment."
GONE: Final = "No storage pod has this table or index any more: try again."
_OF_A_CURRENT_REPLICA: Final = EVENTUAL | CURRENT
# Bound once, because an enumeration's members cost a lookup each time.
_SCAN: Final = OperationCode.SCAN
# The requests for items that a client has addressed to a table by its name.
_BY_NAME: Final[frozenset[int]] = frozenset((*NAMES, *NAMELESS))
_NO_AGES: Final[Mapping[str, int | None]] = {}
_NOBODY: Final[frozenset[str]] = frozenset()
_NAMES_INDEX_KEYS: Final = index_keys.MARK


class Scattered(Exception):
    """The keys of a call now lie in several partitions; nothing was begun."""


class KeySpan:
    """The keys [low, high) of a call, where hashes do not determine their partition.

    The call goes to the owner of the first key, or with `is_reverse` to that of the last.
    """

    __slots__ = ("high", "is_reverse", "low")

    def __init__(self, low: Bound, high: Bound, is_reverse: bool = False) -> None:
        self.low = low
        self.high = high
        self.is_reverse = is_reverse

    def first_partition(self, known: PartitionMap) -> PartitionDescriptor | None:
        if self.is_reverse and self.low < self.high:
            return known.partition_at(self.high, is_below=True)
        return known.partition_at(self.low)

    def lies_in(self, partition: PartitionDescriptor) -> bool:
        return partition.range.low <= self.low and self.high <= partition.range.high


def span_of(keys: Sequence[bytes]) -> KeySpan:
    """Return the least span that has all these stored keys."""
    first, last = min(keys), max(keys)
    return KeySpan(*bounds_of(first, last + b"\0"))


class PartitionCall(Pending[bytes]):
    """One request under way, and its result.

    A gateway makes one for every request, and nearly all end with their first answer. To allocate
    nothing else, the call is both the link's callback and the `Pending` that the server listens to.
    """

    __slots__ = (
        "_ages",
        "_began",
        "_body",
        "_calls",
        "_deadline",
        "_eventual",
        "_first_node_id",
        "_flags",
        "_hedged",
        "_hedges",
        "_identifier",
        "_is_write",
        "_may_be_done",
        "_name",
        "_node_id",
        "_operation",
        "_partition",
        "_places",
        "_refusal",
        "_refusers",
        "_route",
        "_routed_at",
        "_span",
        "_tried_at",
        "_tries",
        "_undeletions",
    )  # fmt: skip

    # The target of the latest try. The next try begins only when every node asked has answered.
    _partition: PartitionDescriptor
    _node_id: str
    # Of an eventual read: what watches its latest try, and its route with the time of that choice.
    _hedges: Hedges
    _route: Route | None
    _routed_at: float

    def __init__(
        self,
        partition_calls: PartitionCalls,
        identifier: int,
        places: Sequence[int],
        operation: OperationCode,
        body: bytes,
        eventual: bool,
        is_write: bool,
        began: float,
        seconds: float,
        span: KeySpan | None,
    ) -> None:
        Pending.__init__(self)
        self._span = span
        self._calls = partition_calls
        self._identifier = identifier
        self._places = places
        self._operation = operation
        self._body = body
        self._eventual = eventual
        self._flags = _OF_A_CURRENT_REPLICA if eventual else 0
        undeleted = partition_calls.view.undeletion_flags
        self._undeletions = undeleted.get(identifier, 0) if undeleted else 0
        self._is_write = is_write
        self._began, self._deadline = began, began + seconds
        self._tries = 0
        self._may_be_done = False  # by an earlier try
        self._name: str | None = None  # of its table or index, if it has found no partition
        self._hedged = False  # two replicas have been asked, and neither has answered yet
        # The nodes that have not served an eventual read since one answered with its age: node id
        # to that age, or None for another failure.
        self._ages = _NO_AGES
        self._refusers = _NOBODY  # the nodes that sent UNAVAILABLE with an error
        self._refusal: DynamoDBError | None = None  # the error to give when the time runs out

    def attempt(self, now: float) -> None:
        """Send the next try to the node that the view suggests."""
        view, places, span = self._calls.view, self._places, self._span
        if span is None:
            partition = view.partition_of(self._identifier, places[0])
        else:
            partition = span.first_partition(view.map_of(self._identifier))
        if partition is None:
            self._name = self._name or name_in(view, self._identifier)
            self._again()
            return
        if not (_holds_all(partition, places) if span is None else span.lies_in(partition)):
            self.fail(Scattered())
            return
        if self._eventual:
            self._hedges = self._calls.hedges
            if self._tries:
                node_id = self._next_to_read(partition)
            else:
                node_id = self._first_to_read(partition, now)
            self._hedges.watch(self, now)
        else:
            node_id = view.leader(partition)
        # Without a usable guess, ask the voters in turn: a follower redirects to its leader.
        if node_id is None or (self._tries and not view.links.is_up(node_id)):
            nodes = view.nearest_first(partition)
            nodes = list(filter(view.links.is_up, nodes)) or nodes
            node_id = nodes[self._tries % len(nodes)]
        if not self._tries:
            self._first_node_id = node_id
        self._tries += 1
        self._tried_at = now
        self._partition = partition
        self._node_id = node_id
        self._ask(node_id, now, self._answered)

    def _first_to_read(self, partition: PartitionDescriptor, now: float) -> str | None:
        """Choose the replica, and set the flags, for the first try of an eventual read."""
        recent, places = self._calls.recent, None if self._operation is _SCAN else self._places
        self._route = None if recent is None else recent.route(partition.partition_id, places, now)
        if self._route is not None:
            self._routed_at = now
            if (node_id := self._follow_route(partition)) is not None:
                return node_id
        return self._calls.view.nearest(partition)

    def _follow_route(self, partition: PartitionDescriptor) -> str | None:
        """Return the route's node, or give the route up if the leader cannot be reached."""
        view = self._calls.view
        leader = view.leader(partition)
        if leader is None or not view.links.is_up(leader) or self._tries >= ROUTED_TRIES_MAX:
            self._route = None
            return None
        self._flags |= CAUGHT_UP
        if self._route is Route.NEAREST_IF_CAUGHT_UP:
            return view.nearest(partition)
        self._hedges = self._calls.leader_hedges
        return leader

    def _next_to_read(self, partition: PartitionDescriptor) -> str | None:
        """Choose the replica, and set the flags, for a retry of an eventual read.

        Once a replica has answered with its age, each other reachable one is asked, the leader
        first, and then the least old one without CURRENT. None leaves the choice to `attempt`.
        """
        view, ages = self._calls.view, self._ages
        self._flags = _OF_A_CURRENT_REPLICA
        if self._route is not None:
            return self._follow_route(partition)
        if not ages:
            return None
        in_reach = [each for each in view.nearest_first(partition) if view.links.is_up(each)]
        if untried := [each for each in in_reach if each not in ages]:
            leader = view.leader(partition)
            return leader if leader in untried else untried[0]
        self._ages = _NO_AGES
        old = {each: age for each in in_reach if (age := ages[each]) is not None}
        if old:
            self._flags = EVENTUAL
        return min(old, key=old.__getitem__, default=None)

    def hedge(self, now: float) -> bool:
        """Ask a second replica too. Return False if none is reachable, or all are old."""
        view = self._calls.view
        asked = {self._node_id, *self._ages}
        others = [each for each in view.nearest_first(self._partition) if each not in asked]
        if not others or not view.links.is_up(others[0]) or self._flags == EVENTUAL:
            return False
        self._hedged = True
        self._flags &= ~CAUGHT_UP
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
            self._flags | self._undeletions,
            self._body,
            seconds,
            answered,
            request_history(
                self._identifier, self._operation, self._identifier in self._calls.view.guarded
            ),
        )

    def _answered(self, status: Status, body: bytes, second: str | None = None) -> None:
        """Handle an answer. `second` is the answering node, if `hedge` asked it."""
        recent, now = self._calls.recent, self._calls.clock.monotonic()
        if self._eventual:
            self._hedges.forget(self)
            if self.done:
                return  # The other replica was faster.
            if status is RESULT and self._flags == EVENTUAL:
                self._calls.view.old_reads += 1
            if recent is not None and (self._route or second or self._tries > 1):
                self._remember(recent, status, None if second else self._route, now)
        elif recent is not None and self._is_write:  # Even a refusal shows something of the item.
            recent.note_written(self._partition.partition_id, self._places, now)
        elif recent is not None and status is RESULT:
            places = None if self._operation is _SCAN else self._places
            recent.note_seen(self._partition.partition_id, places, now)
        if status is RESULT:
            if self._is_write and body.startswith(_NAMES_INDEX_KEYS):
                changed, body = index_keys.detach(body)
                self._note_index_keys(changed)
            if now - self._began >= SLOW_REQUESTS.noted_seconds:
                self._note_long(now - self._began, second)
            self.resolve(body)
        elif self._hedged:
            self._hedged = False  # The other replica has yet to answer, and its answer decides.
        elif status is Status.REFUSED:
            self._refused(refused_error(body))
        else:
            self._missed(second or self._node_id, status, body)

    def _note_index_keys(self, changed: list[bytes]) -> None:
        """The source is the partition's first hash, because a split leaves the feed there."""
        if (recent := self._calls.recent) is not None:
            sources = (self._partition.range.start,)
            recent.index_keys.note(changed, sources, self._calls.clock.monotonic())

    def fail(self, error: BaseException) -> None:
        if (seconds := self._calls.clock.monotonic() - self._began) >= SLOW_REQUESTS.noted_seconds:
            self._note_long(seconds, None)
        super().fail(error)

    def _note_long(self, seconds: float, second: str | None) -> None:
        """Keep what the log of slow requests says about this call, which ends now."""
        fields: dict[str, object] = {"storage": seconds, "tries": self._tries + bool(second)}
        if self._tries:
            node_id = second or self._node_id
            fields["retries"] = self._tried_at - self._began
            fields |= {"partition": self._partition.partition_id, "node": node_id}
            if self._first_node_id != node_id:
                fields["first_node"] = self._first_node_id
        SLOW_REQUESTS.note_call(self._identifier, fields)

    def _remember(
        self, recent: RecentKeys, status: Status, route: Route | None, now: float
    ) -> None:
        """Note what a client learns from an eventual read, and reroute one that was not served."""
        partition_id = self._partition.partition_id
        if status is RESULT:
            if route is Route.NEAREST_IF_CAUGHT_UP:
                recent.note_caught_up(partition_id, self._routed_at)
            else:
                places = None if self._operation is _SCAN else self._places
                recent.note_seen(partition_id, places, now)
        elif route is not None and status is Status.REDIRECT:
            recent.note_behind(partition_id, now)
            self._route = Route.LEADER
        else:
            self._route = None

    def _missed(self, node_id: str, status: Status, body: bytes) -> None:
        """Retry after this node did not serve, unless a write may have begun there."""
        if logger.isEnabledFor(logging.DEBUG):
            logger.debug(
                "not served: operation=%s table=%s partition=%d node=%s answer=%s try=%d",
                name_of(self._operation),
                self._partition.table_name,
                self._partition.partition_id,
                node_id,
                status.name.lower(),
                self._tries,
            )
        view = self._calls.view
        members = {} if status is Status.REDIRECT else _members_of(body)
        if "age" in members:
            self._ages = {**self._ages, node_id: members["age"]}
            self._calls.loop.call_soon(self._retry)  # Even when late: some replica will serve.
            return
        if self._ages:
            self._ages = {**self._ages, node_id: None}
        view.doubt_leader(self._partition.partition_id, node_id)
        if status is Status.UNKNOWN:
            self._may_be_done = True
        if status is Status.REDIRECT:
            view.learn(body)
            self._again(at_once=self._tries <= 2)
        elif status is Status.UNKNOWN and self._is_write:
            # The client's next attempt may find the item written, and so change no index key.
            if (table := view.tables.get(self._partition.table_name)) is not None:
                self._note_index_keys(index_keys.any_keys(table))
            self.fail(InternalServerError(UNKNOWN_OUTCOME))
        elif "name" in members and self._is_refused(node_id, body):
            self._refused(refused_error(body))
        else:
            self._again()

    def _is_refused(self, node_id: str, body: bytes) -> bool:
        """Note an error that came with UNAVAILABLE, and return whether the client gets it now.

        One replica may lack a key or have an old description, so a majority must refuse. A vector
        search asks every reachable voter, and keeps waiting for one that is still loading.
        """
        is_search = self._operation is OperationCode.SEARCH_VECTORS
        error = refused_error(body)
        is_passing = isinstance(error, ServiceUnavailable)
        if is_search or is_passing:  # The client gets this cause if the time runs out.
            self._refusal = error
        if is_search and is_passing:
            return False
        self._refusers |= {node_id}
        voters, is_up = self._partition.voters, self._calls.view.links.is_up
        if is_search:
            return all(each.node_id in self._refusers or not is_up(each.node_id) for each in voters)
        return 2 * len(self._refusers) > len(voters)

    def _again(self, *, at_once: bool = False) -> None:
        """Schedule another try with exponential backoff, or fail after the deadline."""
        partition_calls = self._calls
        if partition_calls.clock.monotonic() >= self._deadline:
            self.fail(self._refusal or ServiceUnavailable(NO_LEADER))
        elif at_once:
            partition_calls.loop.call_soon(self._retry)
        else:
            partition_calls.look()
            pause = min(RETRY_SECONDS_MAX, RETRY_SECONDS_MIN * 2 ** min(self._tries, 6))
            partition_calls.loop.call_later(pause * (0.5 + partition_calls.chance()), self._retry)

    def _retry(self) -> None:
        view, identifier = self._calls.view, self._identifier
        present = view.undeletion_flags.get(identifier, self._undeletions)
        if present != self._undeletions and self._operation in NAMELESS:
            self.fail(ServiceUnavailable(UNDELETED))
        elif (self._tries or identifier in view.vanished) and view.is_gone(identifier):
            self._gone()
        else:
            self._attempt_now()

    def _refused(self, error: DynamoDBError) -> None:
        """A partition can say that it serves no table, but not that the name has none."""
        read_catalog = self._calls.read_catalog
        if read_catalog is not None and self._operation in _BY_NAME and is_denial(error):
            read_catalog().listen(partial(self._deny_or, self._again))
        else:
            self.fail(error)

    def _gone(self) -> None:
        """End a call for whose table or index no pod reports a replica."""
        read_catalog, operation = self._calls.read_catalog, self._operation
        is_of_client = operation in _BY_NAME or operation is OperationCode.READ_CHANGES
        may_have_committed = operation is OperationCode.DECIDE and self._may_be_done
        if read_catalog is not None and is_of_client and not may_have_committed:
            read_catalog().listen(partial(self._deny_or, self._attempt_now))
        else:
            self.fail(ServiceUnavailable(GONE))

    def _attempt_now(self) -> None:
        self.attempt(self._calls.clock.monotonic())

    def _deny_or(self, go_on: Callable[[], None], read: Pending[None]) -> None:
        """Fail with what the catalog says of the table, or go on if that exists."""
        catalog = self._calls.view.catalog
        if read.error is not None or catalog is None:
            self.fail(read.error or ServiceUnavailable(NO_CATALOG))
            return
        name = self._partition.table_name if self._tries else self._name
        if self._operation not in _BY_NAME:
            name = None
        if (denial := denial_of(catalog, self._identifier, name)) is None:
            go_on()
        else:
            self.fail(denial)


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

        `look` is called when a call has to wait, to refresh a view that is not polled.
        """
        self.look = look
        self.view = view
        self.clock = clock
        self.chance = chance
        self.loop = asyncio.get_running_loop()
        self.hedges = Hedges(clock, self.loop, HEDGE_SECONDS, HEDGES_SAVED_MAX)
        self.leader_hedges = Hedges(clock, self.loop, LEADER_HEDGE_SECONDS, LEADER_HEDGES_SAVED_MAX)
        self.recent: RecentKeys | None = None  # set where the calls are those of clients
        # Likewise. It resolves once the view has the catalog as it is after the call.
        self.read_catalog: Callable[[], Pending[None]] | None = None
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
        span: KeySpan | None = None,
    ) -> Pending[bytes]:
        """Execute an operation at the partition of a table or global index that holds `places`.

        `places` are hashes. A `span` decides the partition in their stead. Set `is_write` if the
        operation must not be executed twice. Fails with DynamoDBError, or with Scattered if the
        hashes or the span lie in several partitions.
        """
        now = self.clock.monotonic()
        call = self.make(
            self, identifier, places, operation, body, eventual, is_write, now, seconds, span
        )
        call.attempt(now)
        return call


def _holds_all(partition: PartitionDescriptor, places: Sequence[int]) -> bool:
    """The partition is the owner of the first hash's first key."""
    if len(places) == 1:
        return places[0] < partition.range.end
    return all(place in partition.range for place in places)


def refusal(error: DynamoDBError) -> bytes:
    """Encode an error for an answer's body, so that the gateway can raise the same one."""
    told: dict[str, object] = {"name": error.name(), "message": error.message}
    told["members"] = error.members
    if isinstance(error, ServiceError):
        told |= {"code": error.code, "status": error.status}
    return orjson.dumps(told)


def _members_of(body: bytes) -> dict[str, Any]:
    """Return the members of a JSON object. An answer that is empty or plain text has none."""
    try:
        members = orjson.loads(body) if body else None
    except orjson.JSONDecodeError:
        return {}
    return members if isinstance(members, dict) else {}


def refused_error(body: bytes) -> DynamoDBError:
    """Decode the error that `refusal` has encoded."""
    members = orjson.loads(body)
    if "code" in members:
        return ServiceError(members["name"], members["message"], members["code"], members["status"])
    kind = getattr(errors, members["name"], None)
    if not isinstance(kind, type) or not issubclass(kind, DynamoDBError):
        kind = InternalServerError
    error: DynamoDBError = kind(members["message"], **members["members"])
    return error
