"""Commits writes through Raft: groups them into log entries and answers once they are applied.

`item_executor.py` stages writes here as it does in `group_commit.py`. `replicas/proposing.py` takes
the groups, and `replicas/applying.py` reports their entries. Writes that arrive while the disk is
busy share one entry. Callers must check `is_full` before they stage, or memory has no bound.

Invariants: a write is evaluated against the applied state and all groups in flight, in the order of
their proposal. Success is answered only after the group is applied. A group that cannot be proposed
fails together with all that were evaluated on top of it.

When leadership is lost, groups that were not proposed fail with NotLeading, and may be retried. If
a successor is known or expected, a proposed group becomes *uncertain*. An index and a term identify
one entry (Ongaro's thesis, 3.5), so the group succeeded if that entry is committed, and failed if
another replaces it. Otherwise, or after a second, it fails with OutcomeUnknown. NotLeading
would be wrong there: the next leader may commit the entry, and a retry would write twice.
"""

from __future__ import annotations

import asyncio
import zlib
from collections import Counter, deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from stator_core.engine.full_disk import Space
from stator_core.errors import DynamoDBError
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.sizes import BATCH_FILL_BYTES_MAX, LARGE_VALUE_BYTES, STEP_BYTES_MAX
from stator_node.engine.commit.group_commit import Group, WaitObserver
from stator_node.engine.commit.open_records import OpenRecords
from stator_node.engine.commit.storage_errors import OutcomeUnknown
from stator_node.interfaces import Family, ItemStore, Operation
from stator_node.pending import Pending
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

# A group beyond this many bytes is closed: followers should not wait for one huge entry.
GROUP_BYTES_MAX = BATCH_FILL_BYTES_MAX // 4
# Once this many bytes wait to be proposed, a disk or a quorum hangs, and further writes are
# refused.
WAITING_BYTES_MAX: Final = 32 * 1024 * 1024
# The same for the groups of all partitions of a pod, until they are applied. Small groups are not
# counted, because the gateways' limits on requests bound them.
POD_BYTES_MAX: Final = 128 * 1024 * 1024
COUNTED_GROUP_BYTES_MIN: Final = 64 * 1024
# How long an uncertain group waits for its outcome. The new leader should be heard well before.
UNCERTAIN_MILLISECONDS_MAX: Final = 1_000
# All actions of a transaction fit into one step with such items.
SMALL_VALUE_BYTES: Final = 64 * 1024
USUAL_GROWTH_MAX: Final = 12  # Only numbers with many zeros grow more as JSON.
DELETION_COUNTERS: Final = 256
OUTCOME_UNKNOWN: Final = (
    "The request may or may not have taken effect: its partition lost its leader."
)


class NotLeading(Exception):
    """This replica does not lead, or not yet. Nothing was begun, so a retry is safe."""


@dataclass(slots=True)
class WritesInFlight:
    """The size of a pod's large groups that are closed and not answered yet."""

    size: int = 0


class RaftCommit:
    """Collects writes into groups and has them replicated one after the other."""

    def __init__(
        self, store: ItemStore, propose_soon: Callable[[], None], has_lease: Callable[[], bool]
    ) -> None:
        """`propose_soon` must cause a call of `take` in a later iteration of the event loop."""
        self.store = store
        self.of_pod = WritesInFlight()  # The replica replaces it by its pod's.
        self._in_flight_bytes = 0  # its own part of that
        self.open = OpenRecords()
        self.watch: WaitObserver | None = None
        self._deletions: Counter[int] = Counter()
        self._propose_soon = propose_soon
        self._has_lease = has_lease
        self.syncing: Group | None = None  # always None: what is applied is durable at a quorum
        self.space = Space.AMPLE
        self.failed: str | None = None
        self.reads_failed = False
        self.large_bytes_read = 0
        self.before_long_step: Callable[[], None] = lambda: None
        self.reopenings = 0  # always 0: a pod whose disk fails ends instead
        self.collecting = Group()
        self.collecting_bytes = 0
        self._piggyback_ends: asyncio.TimerHandle | None = None
        # Closed for their size and not yet proposed: (bytes, group).
        self._waiting: deque[tuple[int, Group]] = deque()
        self._waiting_bytes = 0
        self._lacks_room = False
        self._proposed: deque[tuple[int, int, Group]] = deque()  # (index, term, group)
        # Proposed before leadership was lost, by (index, term). Later writes do not see these.
        self._uncertain: dict[tuple[int, int], Group] = {}
        self._uncertain_until = 0  # when they are given up, in milliseconds of Raft's clock
        self.expected_term = 0  # of the successor that this replica has last asked to campaign

    @property
    def deadline(self) -> int | None:
        """When `tick` must be called, or None if it need not be."""
        return self._uncertain_until if self._uncertain else None

    @property
    def is_full(self) -> bool:
        """Whether so much waits to be proposed that nothing more should be evaluated."""
        # A full pod stops a partition only if both it and another one have writes in flight.
        if self.of_pod.size > POD_BYTES_MAX and 0 < self._in_flight_bytes < self.of_pod.size:
            return True
        return self._waiting_bytes + self.collecting_bytes > WAITING_BYTES_MAX

    def item(self, key: bytes) -> bytes | None:
        """Return the stored item as a writer must see it, with the writes in flight."""
        group = self.group_of(key)
        stored = self.store.get(key) if group is None else group.values[key]
        if stored is not None and len(stored) > SMALL_VALUE_BYTES:
            self._count_if_large(stored)
        return stored

    def index_entry(self, key: bytes) -> bytes | None:
        """Return an index entry as a writer must see it, with the writes in flight."""
        for group in self._newest_first():
            if key in group.index_values:
                return group.index_values[key]
        return self.store.get_from("indexes", key)

    def record(self, key: bytes) -> bytes | None:
        """Return a transaction record as a writer must see it, with the writes in flight."""
        for group in self._newest_first():
            if key in group.records:
                return group.records[key]
        return self.applied_record(key)

    def applied_record(self, key: bytes) -> bytes | None:
        """Return a transaction record as a reader must see it, without the writes in flight."""
        stored = self.store.get_from("transactions", key)
        if stored is not None and len(stored) > SMALL_VALUE_BYTES:
            self._count_if_large(stored)
        return stored

    def _count_if_large(self, stored: bytes) -> None:
        """Count an item or a lock whose JSON is far longer than DynamoDB's size of the item."""
        if len(stored) > min(LARGE_VALUE_BYTES, USUAL_GROWTH_MAX * item_format.size_of(stored)):
            steps = self.large_bytes_read // STEP_BYTES_MAX
            self.large_bytes_read += len(stored)
            if self.large_bytes_read // STEP_BYTES_MAX > steps:
                self.before_long_step()

    def is_in_flight(self, family: Family, key: bytes) -> bool:
        return any(group.writes(family, key) for group in self._newest_first())

    def has_records_in_flight(self) -> bool:
        return any(group.records for group in self._newest_first())

    def deletions_near(self, key: bytes) -> int:
        """Return a count that grows when this leader deletes the item, and seldom otherwise."""
        return self._deletions[zlib.crc32(key) % DELETION_COUNTERS]

    def witness(self, key: bytes) -> Group | None:
        """Return the group that must be applied before a client learns what `item` returned.

        Without a lease another leader may have changed the item. Then even an answer that writes
        nothing waits for a new entry, whose commit proves that this replica still led. An entry
        that was proposed earlier does not prove it, because the other leader may have committed it.
        """
        return self.group_of(key) if self._has_lease() else self.collecting

    def group_of(self, key: bytes) -> Group | None:
        """Return the newest group in flight that writes this item key."""
        if key in self.collecting.values:
            return self.collecting
        if self._waiting or self._proposed:
            for group in self._newest_first():
                if key in group.values:
                    return group
        return None

    def stage(self, key: bytes, value: bytes | None, operations: Sequence[Operation]) -> Group:
        """Put one item write, and `operations` with it, into the group being collected."""
        group = self.collecting
        if self.collecting_bytes > GROUP_BYTES_MAX:
            group = self._close()
        group.values[key] = value
        group.operations.append(("items", key, value))
        self.collecting_bytes += len(key) + (0 if value is None else len(value))
        if operations:
            group.operations.extend(operations)
            for family, index_key, index_value in operations:
                self.collecting_bytes += len(index_key) + len(index_value or b"")
                if family == "indexes":
                    group.index_values[index_key] = index_value
                elif family == "transactions":
                    group.records[index_key] = index_value
        return group

    def stage_together(self, operations: Sequence[Operation]) -> Group:
        """Add writes that must share one log entry to the group being collected."""
        group = self._close() if self.collecting_bytes > GROUP_BYTES_MAX else self.collecting
        group.take_in(operations, self.open)
        self.collecting_bytes += size_of(operations)
        return group

    def _close(self) -> Group:
        """Queue the collected group for proposal, and begin the next."""
        self._count_in_flight(self.collecting, self.collecting_bytes)
        self._waiting.append((self.collecting_bytes, self.collecting))
        self._waiting_bytes += self.collecting_bytes
        self.collecting, self.collecting_bytes = Group(), 0
        return self.collecting

    def _count_in_flight(self, group: Group, size: int) -> None:
        def count(change: int) -> None:
            self._in_flight_bytes += change
            self.of_pod.size += change

        count(size)
        group.waiters.append((answered := Pending[bytes](), b""))
        answered.listen(lambda _: count(-size))

    def stage_beside(self, operations: Sequence[Operation]) -> Group:
        """Add writes that belong to no item's write, such as sweeps, to the collected group."""
        group = self.collecting
        group.operations.extend(operations)
        for family, key, value in operations:
            if family == "indexes":
                group.index_values[key] = value
        self.collecting_bytes += size_of(operations)
        return group

    def answer_after(self, group: Group, answer: bytes | DynamoDBError) -> Pending[bytes]:
        """Give `answer` once `group` is applied, because it reveals what the group writes."""
        pending: Pending[bytes] = Pending()
        group.waiters.append((pending, answer))
        if group is self.collecting:
            self._propose_soon()
        return pending if self.watch is None else self.watch.waits(group, pending)

    def answer_piggybacked(self, answer: bytes, seconds: float) -> Pending[bytes]:
        """Answer after the collected group, which waits up to `seconds` for more writes."""
        pending: Pending[bytes] = Pending()
        if not self.collecting.waiters:
            self._piggyback_ends = asyncio.get_running_loop().call_later(
                seconds, self._propose_soon
            )
        self.collecting.waiters.append((pending, answer))
        return pending

    def hold(self, size: int) -> Pending[bytes]:
        """Count a request of `size` bytes as waiting, until the collected group ends either way."""
        self.collecting_bytes += size
        return self.answer_after(self.collecting, b"")

    def read_after(self, group: Group, read: Callable[[], bytes]) -> Pending[bytes]:
        """Run `read` once `group` is applied."""
        pending: Pending[bytes] = Pending()

        def settle(applied: Pending[bytes]) -> None:
            if applied.error is not None:
                pending.fail(NotLeading())  # A read can safely be retried at the new leader.
                return
            try:
                found = read()
            except Exception as error:  # noqa: BLE001  # The server that waits answers it.
                pending.fail(error)
            else:
                pending.resolve(found)

        self.answer_after(group, b"").listen(settle)
        return pending

    # What `replicas/` calls.

    def take(self) -> Group | None:
        """Return the next group to propose, if one waits."""
        if self._waiting:
            size, waiting = self._waiting.popleft()
            self._waiting_bytes -= size
            return waiting
        if not self.collecting.waiters:
            return None
        if self._piggyback_ends is not None:  # Left running, it would hurry the next group.
            self._piggyback_ends.cancel()
            self._piggyback_ends = None
        group, self.collecting = self.collecting, Group()
        if self.collecting_bytes >= COUNTED_GROUP_BYTES_MIN:
            self._count_in_flight(group, self.collecting_bytes)
        self.collecting_bytes = 0
        return group

    def must_wait_for_room(self, has_room_for: Callable[[int], bool]) -> bool:
        """Return whether the next group is a large one that must wait until others are applied.

        Raft would refuse it, which would fail the rest of a request that is written in part.
        """
        if not self._proposed:
            return False
        size = self._waiting[0][0] if self._waiting else self.collecting_bytes
        # The margin is for the headers of its writes.
        self._lacks_room = size > GROUP_BYTES_MAX and not has_room_for(size + GROUP_BYTES_MAX)
        return self._lacks_room

    def has_more(self) -> bool:
        """Return whether another group waits to be proposed."""
        return bool(self._waiting or self.collecting.waiters)

    def was_proposed(self, index: int, term: int, group: Group) -> None:
        """Record the group's position in the log."""
        assert not self._proposed or self._proposed[-1][0] < index
        self._proposed.append((index, term, group))
        group.waits_since = SLOW_REQUESTS.now()
        if self.watch is not None:
            self.watch.proposed(group)

    def group_at(self, index: int, term: int) -> Group | None:
        """Take the proposed group that a committed entry carries. None for any other entry."""
        if not self._proposed or self._proposed[0][0] > index:
            return None
        own_index, own_term, group = self._proposed[0]
        assert (own_index, own_term) == (index, term), "a group in flight outlived its leadership"
        self._proposed.popleft()
        return group

    def uncertain_at(self, index: int, term: int) -> Group | None:
        """Take the uncertain group that a committed entry carries, if there is one."""
        return self._uncertain.pop((index, term), None) if self._uncertain else None

    def applied_up_to(self, index: int, term: int) -> None:
        """Fail with NotLeading the uncertain groups that this applied entry rules out.

        Those are groups up to its index, whose positions other entries took, and groups of an
        earlier term, because terms never fall along a log. Both can safely be retried at the new
        leader.
        """
        if self._uncertain:
            for place in [each for each in self._uncertain if each[0] <= index or each[1] < term]:
                self._uncertain.pop(place).answer(NotLeading())

    def applied(self, group: Group) -> None:
        """Answer the waiters of a group that is committed and applied."""
        if not all(group.values.values()):
            deleted = [key for key, value in group.values.items() if value is None]
            self._deletions.update(zlib.crc32(key) % DELETION_COUNTERS for key in deleted)
        for key, value in group.records.items():
            # A later group, of this batch too, may have locked the item again.
            is_gone = value is None and not self.is_in_flight("transactions", key)
            if is_gone and self.applied_record(key) is None:
                self.open.discard(key)
        if self._lacks_room:
            self._lacks_room = False
            self._propose_soon()
        _note_replication(group)
        group.answer()

    def refuse(self, group: Group) -> None:
        """Fail a group that could not be proposed, and all later ones, with NotLeading.

        The later ones were evaluated against its writes, which never happened.
        """
        behind = self._not_proposed()
        for each in (group, *behind):
            each.answer(NotLeading())

    def refuse_all(self) -> None:
        """Fail the groups that are not in the log yet, as range or description have changed."""
        for group in self._not_proposed():
            group.answer(NotLeading())

    def lead_no_more(self, now: int, term: int) -> None:
        """Settle all groups after this replica has stopped leading. `term` is its present term.

        Groups of an earlier term become uncertain, because the new leader's log will decide them. A
        leader that stepped down for lack of a quorum expects no successor, so it does not wait.
        """
        if not self._uncertain:
            self._uncertain_until = now + UNCERTAIN_MILLISECONDS_MAX
        proposed, self._proposed = self._proposed, deque()
        not_begun = self._not_proposed()
        for index, own_term, group in proposed:
            _note_replication(group)
            if own_term < term or own_term < self.expected_term:
                self._uncertain[index, own_term] = group
            else:
                group.answer(OutcomeUnknown(OUTCOME_UNKNOWN))
        for group in not_begun:
            group.answer(NotLeading())

    def after_proposed(self, done: Callable[[], None]) -> None:
        """Call `done` once the groups that are in the log by now are answered, either way."""
        groups = [*self._uncertain.values(), *[group for _, _, group in self._proposed]]
        if not groups:
            done()
            return

        def answered(_: Pending[bytes]) -> None:
            asyncio.get_running_loop().call_soon(done)  # Their entries may be half applied now.

        last: Pending[bytes] = Pending()
        groups[-1].waiters.append((last, b""))
        last.listen(answered)

    def stand_still(self) -> None:
        """Fail all groups at once, because this replica will apply no more entries."""
        self.open.clear()
        self.lead_no_more(0, 0)
        self._give_up_uncertain()

    def tick(self, now: int) -> None:
        """Give up the uncertain groups if their time is over."""
        if self._uncertain and now >= self._uncertain_until:
            self._give_up_uncertain()

    def _give_up_uncertain(self) -> None:
        uncertain, self._uncertain = self._uncertain, {}
        self.give_up(uncertain.values())

    def give_up(self, groups: Iterable[Group]) -> None:
        """Fail proposed groups with OutcomeUnknown, because other replicas may apply them."""
        for group in groups:
            group.answer(OutcomeUnknown(OUTCOME_UNKNOWN))

    def _not_proposed(self) -> list[Group]:
        """Take away every group that is not in the log yet."""
        groups = [group for _, group in self._waiting]
        groups.append(self.collecting)
        self._waiting.clear()
        self._waiting_bytes = 0
        self.collecting = Group()
        self.collecting_bytes = 0
        return groups

    async def drain(self) -> None:
        """Return at once, because every answered write is durable at a quorum."""

    def storage_failed(self, error: BaseException, *, reads_too: bool = False) -> None:
        """Refuse further writes here, because the disk has failed. The peers go on."""
        self.failed = str(error)
        self.reads_failed = self.reads_failed or reads_too

    def _newest_first(self) -> list[Group]:
        groups = [group for _, _, group in self._proposed]
        groups += [group for _, group in self._waiting]
        groups.append(self.collecting)
        groups.reverse()
        return groups


def _note_replication(group: Group) -> None:
    SLOW_REQUESTS.note_wait("replication", SLOW_REQUESTS.now() - group.waits_since)


def size_of(operations: Sequence[Operation]) -> int:
    return sum(len(key) + len(value or b"") for _, key, value in operations)


def stored_writes(group: Group) -> list[StoredWrite]:
    """Return the group's writes as an entry carries them."""
    return [
        (family, key, value)
        for family, key, value in group.operations
        if family != "log" and family != "meta"
    ]
