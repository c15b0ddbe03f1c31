"""Finishes abandoned transactions: resolves old locks, and completes recorded commits.

It watches the partitions led here that have a lock or a decision, and sleeps while there is none.
Invariant: a decision is deleted only after every partition has committed the end of its locks. A
lock that outlived the decision would look undecided, and be aborted.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Container, Iterator
from dataclasses import dataclass, field
from functools import partial

from stator_core.engine.transactions.messages import Finish
from stator_core.model.formats import transaction_format as records
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.transaction_format import DECISION, LOCK, Decision, Effect, Lock
from stator_core.model.sizes import LARGE_VALUE_BYTES
from stator_node import periodic
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.transactions.lock_resolver import LockResolver
from stator_node.interfaces import StorageDamaged
from stator_node.pending import Pending, then

logger = logging.getLogger(__name__)

ROUND_SECONDS = 0.2
LOCK_SECONDS_MAX = 1.0
CLAIM_SECONDS = 4.0  # A claim holds up no item, and its attempt may wait in `lock_queues.py`.
BYTES_PER_FURTHER_SECOND = 4 * 1024 * 1024  # Small updates of large items lock up to 40 MB.
DECISIONS_AT_ONCE_MAX = 1_000


@dataclass(slots=True)
class Watched:
    """One partition's state: when each attempt's locks were first seen, and what is under way."""

    since: dict[bytes, float] = field(default_factory=dict)
    busy: set[bytes] = field(default_factory=set)  # attempts, and DECISION for all decisions
    # Locks of large items, by item key and without their images, so that no round reads them again.
    large: dict[bytes, Lock] = field(default_factory=dict)

    def note_settled(self, attempt_id: bytes, have_ended: bool) -> bool:
        """Forget an attempt's locks once they have ended, since others may have their keys now."""
        if have_ended:
            self.large = {key: it for key, it in self.large.items() if it.attempt.id != attempt_id}
        return have_ended


class Recovery:
    """One per storage node."""

    def __init__(self, host: ReplicaHost, lock_resolver: LockResolver) -> None:
        self._host = host
        self._lock_resolver = lock_resolver
        self._watched: dict[HostedReplica, Watched] = {}
        self._woken = asyncio.Event()

    def watch(self, hosted: HostedReplica) -> None:
        """Start watching a partition that has a lock or a decision."""
        if hosted not in self._watched:
            self._watched[hosted] = Watched()
            self._woken.set()

    async def run(self) -> None:
        """Look at the watched partitions round after round, until cancelled."""
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            self._lock_resolver.tasks.cancel()

    async def _run_rounds(self) -> None:
        while True:
            if not self._watched:
                self._woken.clear()
                await self._woken.wait()
            for hosted, watched in tuple(self._watched.items()):
                self._look(hosted, watched)
            await asyncio.sleep(ROUND_SECONDS)

    def _look(self, hosted: HostedReplica, watched: Watched) -> None:
        is_here = self._host.partitions.get(hosted.partition_id) is hosted
        if not is_here or not (hosted.commit.open.locks or hosted.commit.open.decisions):
            del self._watched[hosted]
            return
        try:
            self._end_old_locks(hosted, watched)
            self._confirm_decisions(hosted, watched)
        except (Damaged, StorageDamaged) as error:
            self._host.repair(hosted, error)
        except STORAGE_ERRORS as error:
            logger.error("partition %d: %s", hosted.partition_id, error)

    def _end_old_locks(self, hosted: HostedReplica, watched: Watched) -> None:
        now, taken_up = self._host.clock.monotonic(), hosted.commit.open.locks
        held: dict[bytes, list[Lock]] = {}
        large = watched.large = {key: it for key, it in watched.large.items() if key in taken_up}
        for lock in large.values():
            held.setdefault(lock.attempt.id, []).append(lock)
        for key, stored in _applied(hosted, LOCK, taken_up, large):
            lock = records.read_lock(key, stored)
            if len(stored) > LARGE_VALUE_BYTES:
                lock = large[lock.item_key] = lock._replace(image=b"")
            held.setdefault(lock.attempt.id, []).append(lock)
        watched.since = {each: watched.since.get(each, now) for each in held}
        for attempt, locks in held.items():
            further = sum(each.size for each in locks) // BYTES_PER_FURTHER_SECOND
            age = now - watched.since[attempt] - further
            least = CLAIM_SECONDS if locks[0].effect is Effect.CLAIM else LOCK_SECONDS_MAX
            seconds = max(least, locks[0].attempt.lock_seconds)
            # A lock loaded from the store has no known age. Aborting early costs only an attempt.
            is_old = taken_up[locks[0].item_key] or age >= seconds
            if is_old and attempt not in watched.busy:
                settled = self._lock_resolver.settle(locks, abort=True)
                _occupy(watched, attempt, then(settled, partial(watched.note_settled, attempt)))

    def _confirm_decisions(self, hosted: HostedReplica, watched: Watched) -> None:
        if DECISION in watched.busy:
            return
        found = _applied(hosted, DECISION, hosted.commit.open.decisions)
        decisions = {
            key: records.read_decision(key, stored)
            for key, stored in itertools.islice(found, DECISIONS_AT_ONCE_MAX)
        }
        if decisions:
            _occupy(
                watched, DECISION, self._lock_resolver.tasks.start(self._confirm(hosted, decisions))
            )

    async def _confirm(self, hosted: HostedReplica, decisions: dict[bytes, Decision]) -> bool:
        finishes = [
            Finish(anchor, each.attempt_id, each.commit_time)
            for each in decisions.values()
            for anchor in each.anchors
        ]
        unconfirmed = {each.attempt_id for each in await self._lock_resolver.finish(finishes)}
        commit = hosted.commit
        over = [
            records.removal(key)
            for key, each in decisions.items()
            # After a split the decision may belong to another partition.
            if each.attempt_id not in unconfirmed and key[len(DECISION) :] in commit.open.decisions
        ]
        if over and hosted.may_write:
            commit.answer_after(commit.stage_together(over), b"")
        return not unconfirmed


def _applied(
    hosted: HostedReplica, kind: bytes, known: dict[bytes, bool], skipped: Container[bytes] = ()
) -> Iterator[tuple[bytes, bytes]]:
    """Yield the stored records of `known`, and drop keys that are neither stored nor in flight."""
    for key in [each for each in known if each not in skipped]:
        stored = hosted.commit.applied_record(kind + key)
        if stored is not None:
            yield kind + key, stored
        elif not hosted.commit.is_in_flight("transactions", kind + key):
            del known[key]


def _occupy(watched: Watched, name: bytes, work: Pending[bool]) -> None:
    def ended(done: Pending[bool]) -> None:
        watched.busy.discard(name)
        if done.error is not None:
            logger.error("a transaction could not be ended", exc_info=done.error)

    watched.busy.add(name)
    work.listen(ended)
