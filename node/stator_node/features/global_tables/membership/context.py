"""The context that these modules share. Only descriptors are durable; peers resend the rest.

A Region's answer is kept under the digest of the facts that it was about. So any new fact makes
every Region answer again before a replica opens, leaves or withdraws. The answer that a leaving
replica has been sent all expiries is an exception: it begins a round, whose end is a new fact.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import NamedTuple

from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.features.global_tables.membership import membership, separation, strong
from stator_core.features.global_tables.membership.deletion import replica_left
from stator_core.json_types import Members
from stator_core.model.replicas import lacking, memberships
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.marks import FORGOTTEN, INCOMPLETE, SEPARATED
from stator_core.model.tables.replication import Peer
from stator_core.model.tables.status import not_found
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.commit.storage_errors import for_client
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.replication.progress import LinkState, ReplicationInterface
from stator_node.features.global_tables.replication.region_log_client import RegionLogState
from stator_node.interfaces import ApiOperation, Caller, Clock, StorageFailed
from stator_node.pending import answer_to
from stator_node.silence_timers import SilenceTimers

logger = logging.getLogger(__name__)

Ask = Callable[[str, str, Members], Awaitable[Members]]
Operation = Callable[[Members], Awaitable[Members]]
UNREADABLE = (ValueError, TypeError, LookupError, AttributeError)
DROPPED_SECONDS = 3_600.0
REPEATED_SECONDS = 10.0
ANSWER_SECONDS = 7.0  # less than a gateway waits for its supervisor


class Problem(NamedTuple):
    reason: str
    message: str


@dataclass(slots=True)
class Contact:
    """The contact with another Region. `returns` counts its restarts and long absences."""

    news: asyncio.Event = field(default_factory=asyncio.Event)
    trouble: Problem | None = None
    answered_at: float | None = None  # monotonic
    boot: str | None = None
    returns: int = 0
    skew: float | None = None  # seconds that its clock is ahead
    is_skewed: bool = False
    is_keyless: bool = False  # It has said that it cannot encrypt.

    @property
    def is_up(self) -> bool:
        return self.answered_at is not None and self.trouble is None


class Answer(Enum):
    """What another member's Region has said about one state of the agreement."""

    KNOWS = auto()  # The member has the same facts.
    HAS_FILLED_US = auto()  # It has them, and its round to this member is over.
    MISSING = auto()  # The Region was asked with these facts, and does not have the member.


@dataclass(slots=True)
class Link:
    """The link to another member of one table: what it said last, and how far it is supplied."""

    # Only the last answer, under the digest that it was about, so that it ends with any new fact.
    answers: dict[str, Answer] = field(default_factory=dict)
    is_paused_there: bool = False
    is_behind: bool = False  # it lacks changes that were held back for its copy
    leaving_since: float | None = None  # monotonic: when it was first seen to leave
    last_round_ended: float | None = None  # monotonic: that of this member, in its turn to go
    # It has all changes made here until then, and those received from this many former members.
    drained_after: int | None = None
    is_drained_there: bool = False
    trouble: Problem | None = None
    state: LinkState | None = None
    occasion: tuple[int, ...] | None = None  # of the present round
    region_log: RegionLogState | None = None  # under a strong table's own key

    def knows(self, digest: str) -> bool:
        return self.answers.get(digest) in (Answer.KNOWS, Answer.HAS_FILLED_US)


class RegionsContext:
    def __init__(
        self,
        region: str,
        endpoints: Mapping[str, str],
        catalog: Catalog,
        lifecycle: TableLifecycle,
        replicating: ReplicationInterface,
        ask: Ask,
        clock: Clock,
    ) -> None:
        """`endpoints` has HOST:PORT by Region. The operator's specs add to them."""
        self.region = region
        self.endpoints = dict(endpoints)
        self.tables = catalog.tables
        self.deleted = catalog.deleted
        self.lacks_key = catalog.lacks_key
        self.check_key = catalog.check_key
        self.life = lifecycle
        self.replicating = replicating
        self.clock = clock
        self.caller = Caller("regions", lifecycle.account, region)
        self.operations: Mapping[str, ApiOperation] = lifecycle.operations()
        self.contacts: dict[str, Contact] = {}
        self.links: dict[str, Link] = defaultdict(Link)  # by the member's key
        self.failures: dict[str, Problem] = {}  # why a table did not become strong, by TableId
        self.dropped: dict[str, Problem] = {}  # why a table has lost a replica, by TableId
        self.news = asyncio.Event()
        self.changed_at = clock.monotonic()
        self._ask = ask
        self._dropped_timers = SilenceTimers[str](
            DROPPED_SECONDS, lambda table_id: self.dropped.pop(table_id, None)
        )
        self._repeated_timers = SilenceTimers[str](
            REPEATED_SECONDS, lambda table_id: self.dropped.pop(table_id, None)
        )

    def table(self, name: str) -> Table:
        if name not in self.tables:
            raise not_found(name)
        return self.tables[name]

    def replica(self, name: str, key: str) -> tuple[Table, Agreement] | None:
        agreement = Agreement.of(self.tables.get(name))
        return (self.tables[name], agreement) if agreement and agreement.own == key else None

    def replicas(self) -> Iterator[tuple[Table, Agreement]]:
        """Yield each global table with its agreement, as they are when their turn comes."""
        for name in [name for name, table in self.tables.items() if table.replication]:
            if agreement := Agreement.of(self.tables.get(name)):
                yield self.tables[name], agreement

    def agreement(self, table: Table) -> Agreement:
        """Return the table's agreement, or a new one for a plain table."""
        return Agreement.of(table) or membership.founded(
            table, new_key(), self.region, self.endpoints.get(self.region, ""), self.clock.now()
        )

    def described(self, table: Table, agreement: Agreement, why: str = membership.ALONE) -> Table:
        return described(table, agreement, self.endpoints, self.clock.now(), why)

    def save(self, table: Table, agreement: Agreement, why: str = membership.ALONE) -> Table:
        """Store the table as this agreement describes it, if that changes it, and return it.

        The caller must not have awaited anything since it read `table`.
        """
        after = self.described(table, agreement, why)
        if after != (before := self.tables.get(table.name)):
            evidence = replica_left(table, agreement, has_delivered=why == membership.LEFT)
            if after.status == "DELETING" and evidence:
                self.life.drop(after, evidence)
            else:
                self.life.save(after)
            for member in agreement.partners():
                if before and _round_of(before, member.region) != _round_of(after, member.region):
                    self.links[member.key].state = None  # A new round is not complete yet.
            self.wake()
            if (mark := after.marks.get(INCOMPLETE)) and not table.marks.get(INCOMPLETE):
                logger.error(
                    "table %s is incomplete: it may lack items of %s", table.name, mark.regions
                )
            for kind in (SEPARATED, FORGOTTEN):
                if (mark := after.marks.get(kind)) and mark != table.marks.get(kind):
                    logger.error("table %s is not replicated with %s", table.name, mark.regions)
            if after.replication is None and after.status != "DELETING":
                why = after.parted or "nobody has joined"
                logger.warning("table %s is a plain table again (%s)", table.name, why)
        return after

    def note_dropped(self, table: Table, problem: Problem) -> None:
        """Report for a while why a replica has disappeared, which nobody here has asked for."""
        if table.table_id not in self.dropped:
            self.dropped[table.table_id] = problem
            self._dropped_timers.restart(table.table_id)

    def note_while_repeated(self, table: Table, problem: Problem) -> None:
        """Report what another Region's messages show, for as long as they come."""
        self.dropped[table.table_id] = problem
        self._repeated_timers.restart(table.table_id)

    def wake(self) -> None:
        self.changed_at = self.clock.monotonic()
        self.news.set()
        for contact in self.contacts.values():
            contact.news.set()

    def endpoint(self, region: str) -> str:
        if region in self.endpoints:
            return self.endpoints[region]
        for table, agreement in self.replicas():
            if known := peer_of(table, region) or agreement.in_region(region):
                return known.endpoint
        return ""

    async def ask(self, region: str, members: Members) -> Members:
        """Send a message to a Region, and return its answer. Raises DynamoDBError."""
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                return await self._ask(region, self.endpoint(region), members)
        except TimeoutError:
            raise RegionUnreachable(f"Region {region} does not answer in time") from None

    async def request(self, operation: str, body: Members) -> None:
        """Change a table here as a client would, so that its `Table` object learns of it."""
        await answer_to(self.operations[operation](body, self.caller))


def described(
    table: Table,
    agreement: Agreement,
    endpoints: Mapping[str, str],
    now: float,
    why: str = membership.ALONE,
) -> Table:
    """Return the table as this agreement describes it, whichever its consistency."""
    describe = strong.described if agreement.is_strong else membership.described
    after = describe(separation.noted(table, agreement, now), agreement, endpoints, now, why)
    after = lacking.noted(table, after, now)
    return after if Agreement.of(after) else memberships.left(after, agreement.me)


@contextmanager
def answering() -> Iterator[None]:
    """Turn every failure in the block into a DynamoDBError."""
    try:
        yield
    except DynamoDBError:
        raise
    except StorageFailed as error:
        raise for_client(error, ()) from None
    except Exception:
        logger.exception("the controller of global tables has met a bug")
        raise InternalServerError("Internal server error") from None


def count_gone(agreement: Agreement) -> int:
    return sum(each.state is State.GONE for each in agreement.everyone())


def new_key() -> str:
    return machine.new_uuid().hex[-16:]


def bad_answer(region: str) -> RegionUnreachable:
    return RegionUnreachable(f"The answer of Region {region} cannot be read", "BadAnswer")


def peer_of(table: Table, region: str) -> Peer | None:
    return table.replication.peer(region) if table.replication else None


def _round_of(table: Table, region: str) -> str | None:
    return peer.consumer_name if (peer := peer_of(table, region)) else None


def with_peers(table: Table, changed: Iterable[Peer]) -> Table:
    assert table.replication is not None
    peers = {each.region: each for each in (*table.replication.peers, *changed)}
    return table.changed(replication=replace(table.replication, peers=tuple(peers.values())))


def with_pause(table: Table, region: str, is_paused: bool) -> Table:
    peer = peer_of(table, region)
    assert peer is not None
    return with_peers(table, [replace(peer, is_paused=is_paused)])
