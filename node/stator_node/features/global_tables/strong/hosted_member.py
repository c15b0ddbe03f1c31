"""Runs a member of a cross-Region log while this process leads the table's first partition.

The partition's next leader restarts the member from its records, as after a crash. Invariant: a
turn sends and answers nothing before the partition's lead is confirmed, so a Region never has two
active members.
"""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import Iterable, Sequence
from functools import partial

from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.strong import messages
from stator_core.features.global_tables.strong.log import Mark, StoredLog, prefix_of
from stator_core.features.global_tables.strong.member import Member, Outcome
from stator_core.features.global_tables.strong.messages import Head, Kind, LogRequest, Note
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.tables.table import Table
from stator_core.raft.refusals import ReplicaDamaged
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import Source
from stator_node.features.global_tables.replication.progress import Carrier, as_sent
from stator_node.features.global_tables.replication.receiver import Deliver
from stator_node.features.global_tables.replication.region_log_client import RegionLogState
from stator_node.features.global_tables.strong.outbox import Outbox
from stator_node.interfaces import Clock
from stator_node.pending import Pending, Tasks, rest

logger = logging.getLogger(__name__)

REQUEST_SECONDS = 4.0  # more than an election takes, and less than a gateway waits
REQUESTS_MAX = 4_096
MESSAGES_MAX = 256
WAITING_BYTES_MAX = 32 << 20  # of the requests, and again of the messages
RETRY_SECONDS = 0.05
LOST_SECONDS = 5.0
NO_QUORUM = "This strongly consistent table has no answer from a second Region. Try again."
UNKNOWN = "The request may or may not have taken effect: no second Region confirmed it in time."
TOO_MANY = "Too many requests wait for the other Regions. Nothing was begun: try again."
LOST = (
    "This Region was put back from a copy, and has left this strongly consistent table. Use "
    "another of its Regions."
)


class HostedMember:
    def __init__(self, source: Source, carrier: Carrier, deliver: Deliver, clock: Clock) -> None:
        table = source.table()
        assert table.replication is not None
        assert table.strong is not None
        self.name = table.name
        self.source = source
        self.is_begun = asyncio.Event()  # It is also set if the member has failed to begin.
        self.strong, self._region = table.strong, table.replication.region
        self._carrier = carrier
        self._deliver = deliver
        self._clock = clock
        self._tasks = Tasks()
        self._outboxes = {
            region: Outbox(partial(self._carry, region), self._tasks)
            for region in table.strong.regions
        }
        self._messages: list[tuple[Head, list[Note]]] = []
        self._asks: dict[int, asyncio.Future[Outcome | None]] = {}
        self._message_bytes = self._ask_bytes = 0
        self._wakeup, self._committed = asyncio.Event(), asyncio.Event()
        self._log: StoredLog | None = None
        self._member: Member | None = None

    async def run(self) -> None:
        """Run the member. Ends with NotLeading, or with DynamoDBError or an error of storage."""
        try:
            await self._store(())  # a barrier, so that we read what an earlier member has staged
            record = partial(self.source.commit.store.get_from, "transactions")
            log = self._log = StoredLog(prefix_of(self._table()), record)
            # Request numbers restart at 1. A new life tells them from the last member's.
            await self._mark(log, log.mark._replace(life=log.mark.life + 1))
            if not log.mark.is_lost:
                await self._take_part(log)
            self._leave()
            while self._table():
                await rest(self._wakeup, LOST_SECONDS)
        finally:
            self._leave()

    async def ask(self, ask: LogRequest) -> Outcome:
        """Submit a request to the log, and wait for its outcome.

        Raises InternalServerError if a write's outcome is unknown. NotLeading and
        ServiceUnavailable mean that nothing was written.
        """
        member = self._present()
        if len(self._asks) >= REQUESTS_MAX or self._ask_bytes > WAITING_BYTES_MAX:
            raise ServiceUnavailable(TOO_MANY)
        number = member.ask(ask)
        self._asks[number] = asyncio.get_running_loop().create_future()
        answer, size = self._asks[number], len(ask.key) + len(ask.item)
        self._ask_bytes += size
        self._wakeup.set()
        try:
            await asyncio.wait((answer,), timeout=REQUEST_SECONDS)
        finally:
            del self._asks[number]
            self._ask_bytes -= size
            was_sent = member.give_up(number)
        if answer.done() and (outcome := answer.result()) is not None:
            return outcome
        if was_sent and ask.kind is Kind.WRITE:
            raise InternalServerError(UNKNOWN)
        self._present()
        raise ServiceUnavailable(NO_QUORUM)

    def receive(self, head: Head, notes: list[Note], size: int) -> None:
        """Queue a message of `size` bytes. Raises DynamoDBError, NotLeading."""
        self._present()
        if len(self._messages) >= MESSAGES_MAX or self._message_bytes > WAITING_BYTES_MAX:
            raise ServiceUnavailable("This Region's disks are behind")
        self._messages.append((head, notes))
        self._message_bytes += size
        self._wakeup.set()

    def state(self) -> RegionLogState:
        mark, member = self._log.mark if self._log else Mark(), self._member
        leader = member.leader if member else None
        # A follower writes to its leader alone: what failed towards the third is outdated.
        used = self._outboxes if leader in (None, self._region) else (leader,)
        return RegionLogState(
            leader,
            mark.last - mark.dropped,
            member.region_of(member.applied.sealed_by) if member else None,
            mark.is_lost,
            {
                to: outbox.trouble
                for to, outbox in self._outboxes.items()
                if outbox.trouble and to in used
            },
        )

    async def _take_part(self, log: StoredLog) -> None:
        """Take turns and apply entries. Return only if the member finds that it has lost state."""
        chance = random.Random(f"{self.name} {self._region} {log.mark.life}")
        member = Member(self.strong, self._region, log, self._now(), chance.randrange)
        self._member = member
        self.is_begun.set()
        applying: Pending[None] = self._tasks.start(self._apply(member))
        try:
            while not applying.done:
                await self._turn(member)
            applying.result()
        except ReplicaDamaged as error:
            await self._mark(log, log.mark._replace(is_lost=True))
            logger.error("table %s: %s (%s)", self.name, LOST, error)

    async def _turn(self, member: Member) -> None:
        now, received, self._messages = self._now(), self._messages, []
        self._message_bytes = 0
        self._wakeup.clear()
        for region, outbox in self._outboxes.items():
            if outbox.has_lost:
                outbox.has_lost = False
                member.unreachable(now, region)
        for head, notes in received:
            member.receive(now, head, notes)
        turn = member.turn(now)
        self._committed.set()
        # A deposed host could otherwise speak for this Region beside its successor.
        await self.source.confirm()
        self._send(turn.early)
        for number, outcome in member.outcomes().items():
            self._asks[number].set_result(outcome)
        if turn.records:
            await self._store(turn.records)
        now = self._now()
        member.stored(now, turn)
        self._send(turn.late)
        if turn.has_more:
            await asyncio.sleep(0)
        else:
            await rest(self._wakeup, max(1, member.deadline(now) - now) / 1000)

    async def _apply(self, member: Member) -> None:
        while True:
            self._committed.clear()
            table = self._table()
            if (due := member.unapplied()) is None:
                await self._committed.wait()
                continue
            head = batches.Head(table.name, self._region, self.strong.group, table.table_id)
            try:
                if due.writes and self._region != self.strong.witness:
                    await self._deliver(table, head, due.writes)
            except DynamoDBError as error:
                logger.info("table %s: committed writes wait: %r", self.name, error)
                await asyncio.sleep(10 * RETRY_SECONDS)
                continue
            member.was_applied(due)
            self._wakeup.set()
            await asyncio.sleep(0)

    def _send(self, notes: Iterable[tuple[int, Note]]) -> None:
        for receiver, note in notes:
            self._outboxes[self.strong.regions[receiver - 1]].send(note)

    async def _carry(self, region: str, notes: list[bytes]) -> None:
        replication, member = self._table().replication, self._present()
        peer = replication.peer(region) if replication else None
        if peer is None or peer.is_paused:
            raise ServiceUnavailable("The link is paused" if peer else "It is no member now")
        assert self._log is not None
        applied = self._log.mark.applied.entry
        head = Head(self.name, self.strong.group, self._region, applied, member.settled)
        await self._carrier(peer, as_sent(self._table(), messages.encode(head, notes)))

    async def _mark(self, log: StoredLog, mark: Mark) -> None:
        await self._store(log.writes(mark))
        log.mark = mark

    async def _store(self, records: Sequence[StoredWrite]) -> None:
        commit = self.source.commit
        while self._table():
            if commit.failed is not None:
                raise InternalServerError(commit.failed)
            try:
                await commit.answer_after(commit.stage_together(records), b"")
                return
            except NotLeading:  # Not begun: a split does that too, and the lead stays.
                await asyncio.sleep(RETRY_SECONDS)

    def _table(self) -> Table:
        """Return the table. Raises NotLeading if this process should no longer host the member."""
        table = self.source.table()
        if table.strong != self.strong or not hosts_member(self.source):
            raise NotLeading
        return table

    def _present(self) -> Member:
        if self._member is None:
            raise ServiceUnavailable(LOST) if self.state().is_lost else NotLeading
        return self._member

    def _leave(self) -> None:
        self._member = None
        self._tasks.cancel()
        self.is_begun.set()
        for answer in self._asks.values():
            if not answer.done():
                answer.set_result(None)

    def _now(self) -> int:
        return int(self._clock.monotonic() * 1000)


def hosts_member(source: Source) -> bool:
    """Return whether this partition hosts its table's member of the log. Raises NotLeading."""
    table = source.table()
    return bool(table.strong) and source.held()[0] == 0 and not table.status.startswith("DELET")
