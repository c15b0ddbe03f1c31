"""A leader's side of transactions: each request runs one of the core's `transactions/steps.py`.

Requests come through `storage_node/requests/transaction_requests.py`. Each method raises, or fails
with, DynamoDBError and the errors of `KeyGuard`. Invariants: a decision and the primary's items are
one log entry. A table that is being deleted refuses to prepare and decide, but still finishes and
aborts.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

import orjson

from stator_core.clock import HybridClock, stamp_at
from stator_core.engine.full_disk import check_writes
from stator_core.engine.partitions.partition import point_reads_at
from stator_core.engine.transactions import messages, steps, tokens
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.engine.transactions.messages import (
    ABORTED,
    CANCELLED,
    Outcome,
    Seen,
    Verdict,
    Votes,
)
from stator_core.errors import DynamoDBError
from stator_core.model.formats.transaction_format import (
    ANCHOR_BYTES,
    DECISION,
    LOCK,
    Attempt,
    Effect,
    read_decision,
    read_lock,
)
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.sizes import BATCH_FILL_BYTES_MAX, OLD_ITEMS_BYTES_MAX
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_core.requests.transactions.action_parsing import Write
from stator_core.requests.transactions.actions import Action
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.raft_commit import NotLeading, size_of
from stator_node.engine.commit.request_steps import STEP_BYTES, MoreSteps
from stator_node.engine.disk_reads.misses import PointRead
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.operations.write_portions import INDEX_BYTES
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.seals import Seals
from stator_node.engine.transactions.lock_queues import LockQueues
from stator_node.engine.transactions.step_runner import (
    charge_reads,
    need_reads,
    read_items,
    run_step,
)
from stator_node.pending import Pending, then

# A hundred small updates of large items write 40 MB, for which followers should not wait at once.
DECISION_BYTES_MAX = BATCH_FILL_BYTES_MAX // 2
PIGGYBACK_SECONDS = 0.003
FINISH_INDEX_BYTES = 40 * INDEX_BYTES


class Participant:
    """The steps of one replica."""

    def __init__(
        self,
        hosted: HostedReplica,
        executor: ItemExecutor,
        guard: KeyGuard,
        stamps: HybridClock,
        serving: Callable[[], Table],
        throttled: Callable[[], DynamoDBError | None],
        queues: LockQueues,
    ) -> None:
        """`serving` returns the table, or raises ResourceNotFoundException if it is not served."""
        self._hosted = hosted
        self._commit = hosted.commit
        self._executor = executor
        self._guard = guard
        self._stamps = stamps
        self._serving = serving
        self._throttled = throttled
        self._queues = queues
        self._last_full_step: Pending[bytes] | None = None  # of `finish`
        self._finished_bytes = 0  # of the items in the current step of `finish`

    def prepare(self, body: bytes) -> Pending[bytes]:
        """Lock items. A step without actions claims the attempt's token, at its home."""
        attempt, requests, votes = messages.read_step(body)
        if not requests:
            return self._claim(attempt, votes)
        actions = self._actions(requests)

        def step(write_view: WriteView) -> bytes:
            write_view.throttled = self._throttled()
            locks, verdict = steps.prepare(attempt, actions, write_view)
            for lock in locks:  # They need not share an entry.
                self._executor.stage((lock,))
            verdict.is_contended = self._queues.is_contended(each.key for each in actions)
            return _told(verdict)

        return self._run(step)

    def _claim(self, attempt: Attempt, votes: Votes) -> Pending[bytes]:
        key = tokens.key_of(attempt.token)
        need_reads(self._executor, (), tokens.records_of(key, votes.invocation))
        self._guard.check(key)

        def step(write_view: WriteView) -> bytes:
            lock, verdict = tokens.claim(attempt, votes, write_view)
            self._executor.stage(lock)
            if verdict.outcome is Outcome.IN_PROGRESS and (held := write_view.lock(key)):
                # Recovery is patient with a claim, unless a retry waits for it.
                if verdict.stamp > held.prepared_at + stamp_at(held.attempt.lock_seconds * 1000):
                    self._commit.open.locks[key] = True
            return _told(verdict)

        return self._run(step)

    def decide(self, body: bytes) -> Pending[bytes]:
        attempt, requests, votes = messages.read_step(body)
        self._guard.check_held(attempt.primary)
        actions = self._actions(requests, steps.records_of(attempt))

        def step(write_view: WriteView) -> bytes:
            write_view.throttled = self._throttled()
            # The commit time must be later than the timestamps of all locks.
            self._stamps.observe(votes.stamp)
            writes, verdict = steps.decide(attempt, actions, votes, write_view)
            if actions and size_of(writes) > DECISION_BYTES_MAX:
                return _told(Verdict(Outcome.TOO_LARGE, verdict.stamp))
            self._executor.stage(writes)
            return _told(verdict)

        return self._run(step)

    def finish(self, body: bytes) -> Pending[bytes]:
        """Commit or abort locks, and answer once none of them is left. Safe to repeat.

        Large items and many indexes take several steps, and each but the last ends with MoreSteps.
        A step on items that are large as JSON takes so long that the sender may have given up. It
        fails with NotLeading once it is applied, so that the sender asks again.
        """
        try:
            return self._finish(body)
        finally:
            self._queues.wake()

    def _finish(self, body: bytes) -> Pending[bytes]:
        resolutions = {
            (anchor, of): resolution for anchor, of, resolution in messages.read_finishes(body)
        }
        anchors = {anchor for anchor, _ in resolutions}
        for anchor in anchors:
            self._guard.check_held(anchor)

        commit, write_view, has_committed = self._commit, self._executor.write_view(), False
        locked = [each for each in commit.open.locks if each[:ANCHOR_BYTES] in anchors]
        if locked and self._last_full_step is not None and not self._last_full_step.done:
            raise NotLeading
        if (disk := self._executor.disk_reads).is_checking:
            disk.need(self._reads_of_finish(locked))
        self._stamps.observe(max(resolutions.values()))
        self._finished_bytes = index_bytes = 0
        for key in locked:
            if self._finished_bytes >= STEP_BYTES:  # Followers should not get them all at once.
                return then(commit.answer_after(commit.collecting, b""), _take_another_step)
            if index_bytes >= FINISH_INDEX_BYTES:
                commit.answer_after(commit.collecting, b"")  # Only an awaited group is proposed.
                raise MoreSteps
            resolution = self._end_lock(key, resolutions, write_view)
            if resolution not in (None, ABORTED, CANCELLED):
                has_committed = True
                index_bytes += len(self._table().indexes) * INDEX_BYTES
            if resolution is not None and write_view.is_step_full():
                self._last_full_step = then(commit.answer_after(commit.collecting, b""), _ask_again)
                return self._last_full_step
        # No client waits. A reader that does sends another finish, which hurries it.
        if has_committed:
            return commit.answer_piggybacked(b"", PIGGYBACK_SECONDS)
        return commit.answer_after(commit.collecting, b"")

    def _end_lock(
        self, key: bytes, resolutions: dict[tuple[bytes, bytes], int], write_view: WriteView
    ) -> int | None:
        """Stage the end of an item's lock, and return its resolution. None: it has none."""
        lock = write_view.lock(key)
        if lock is None:
            return None
        if (resolution := resolutions.get((key[:ANCHOR_BYTES], lock.attempt.id))) is not None:
            if lock.effect is Effect.CLAIM:
                writes = tokens.end_claim(lock, resolution, write_view.now)
            else:
                writes = steps.finish(self._table(), lock, resolution, write_view)
            self._executor.stage(writes)
            self._finished_bytes += len(lock.image)
            self._queues.unlocked(self._commit, key)
        return resolution

    def abort(self, body: bytes) -> Pending[bytes]:
        attempt, _, _ = messages.read_step(body)
        self._guard.check_held(attempt.primary)
        need_reads(self._executor, (), steps.records_of(attempt))

        def step(write_view: WriteView) -> bytes:
            writes, resolution = steps.abort(attempt, write_view)
            self._executor.stage(writes)
            return orjson.dumps(resolution)

        return self._run(step)

    # Strong reads.

    def resolution(self, body: bytes) -> bytes:
        attempt, _, _ = messages.read_step(body)
        self._guard.check_held(attempt.primary)
        need_reads(self._executor, (), steps.records_of(attempt))
        return orjson.dumps(steps.resolution_of(attempt, self._commit.applied_record))

    def read(self, body: bytes) -> bytes:
        """Return a `Seen` for each key."""
        table, commit = self._serving(), self._commit
        asked = messages.read_keys(body.removeprefix(messages.AGAIN))
        if (disk := self._executor.disk_reads).is_checking:
            disk.need([("items", key) for key in asked])
        self._guard.check_all(asked)
        items = [(table, key) for key in asked]
        found = read_items(commit.store, items)
        if not body.startswith(messages.AGAIN):
            for refusal in filter(None, charge_reads(self._executor, items, found)):
                raise refusal
        seen: list[Seen] = []
        for key, item in zip(asked, found, strict=True):
            if key in commit.open.locks and commit.applied_record(LOCK + key) is not None:
                seen.append(Seen(None))
            elif item is None:
                seen.append(Seen(self._version_of_absent(key)))
            else:
                version = item.timestamp, item.origin_region
                seen.append(Seen(version, item.payload, item.size))
        return messages.seen_body(seen)

    def awaited_tables(self, seals: Seals, body: bytes) -> bytes:
        """Answer with the identifiers of the tables that its locks and decisions wait for.

        The answer is null until the table is deleted or sealed here, since more may come.
        """
        for anchor in messages.read_keys(body):
            self._guard.check_held(anchor)
        is_deleted = self._table().status in ("DELETING", DELETED)
        if not (is_deleted or seals.holds(self._hosted.state)):
            return b"null"
        commit, anchors = self._commit, list[bytes]()
        for key in [LOCK + each for each in commit.open.locks]:
            if (stored := commit.record(key)) is not None:
                anchors.append(read_lock(key, stored).attempt.primary)
        for key in [DECISION + each for each in commit.open.decisions]:
            if (stored := commit.record(key)) is not None:
                anchors += read_decision(key, stored).anchors
        return orjson.dumps(sorted(set(map(identifier_of, anchors))))

    def _reads_of_finish(self, locked: list[bytes]) -> Iterator[PointRead]:
        table = self._table()
        for key in locked:
            yield "transactions", LOCK + key
            if not table.is_plain:
                yield from point_reads_at(table, key)

    def _version_of_absent(self, key: bytes) -> object:
        """Return a version for an absent item, which changes if it is created and deleted again.

        Deletions are counted in one leader's memory, so the version includes its term and range.
        """
        hosted = self._hosted
        assert hosted.state is not None
        epoch = hosted.state.descriptor.range_epoch
        return hosted.partition_id, epoch, hosted.raft.term, self._commit.deletions_near(key)

    def _actions(self, requests: list[Write], records: Sequence[bytes] = ()) -> list[Action]:
        table = self._serving()
        actions = [
            Action(table, keys.item_key(table, request.key_item()), request, None)
            for request in requests
        ]
        need_reads(self._executor, actions, records)
        self._guard.check_all([each.key for each in actions])
        if self._commit.space:
            check_writes(self._commit.space, ((table, request) for request in requests))
        return actions

    def _table(self) -> Table:
        assert self._hosted.state is not None
        return self._hosted.state.table

    def _run(self, step: Callable[[WriteView], bytes]) -> Pending[bytes]:
        return run_step(self._executor, (self._table(),), step)


def _take_another_step(_answer: bytes) -> bytes:
    raise MoreSteps


def _ask_again(_answer: bytes) -> bytes:
    raise NotLeading


def _told(verdict: Verdict) -> bytes:
    """Return the verdict's JSON, leaving out old items beyond what one answer may have."""
    size = 0
    for reason in filter(None, verdict.reasons):
        size += len(orjson.dumps(reason))
        if size > OLD_ITEMS_BYTES_MAX and len(verdict.reasons) > 1:  # Large items come singly.
            reason.pop("Item", None)
    return orjson.dumps(verdict)
