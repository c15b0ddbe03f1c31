"""Deletes expired memos (of tokens, answers, aborts, cancellations and series), in slices.

Invariant: an abort's memo is deleted by an entry whose timestamp is past the memo's end. So every
later leader finds the attempt too old (`steps.is_late`), and cannot commit it.

Clients may write memos faster than housekeeping's share of a busy loop deletes them. So a sweep
that meets overdue ones goes on with the larger share of clients' own long work.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING

from stator_core.clock import HybridClock, stamp_at
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.transactions.series import Sweep
from stator_core.errors import DynamoDBError
from stator_core.model.formats.transaction_format import MEMO, bounds, read_memo, removal
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, successor
from stator_node import maintenance
from stator_node.engine.commit.group_commit import Commit, Group, GroupCommit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.sliced_walk import Bounds, Entries, SlicedWalk
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS
from stator_node.interfaces import Clock, StorageLocked

if TYPE_CHECKING:
    from stator_node.engine.replicas.hosted_replica import HostedReplica

logger = logging.getLogger(__name__)

ROUND_SECONDS = 300.0
OVERDUE_SPAN = stamp_at(600_000)  # two rounds
SLICE_MEMOS = 300  # from one wait for the disk to the next


async def run_alone(commit: GroupCommit, clock: Clock) -> None:
    """Sweep the store of one process, forever."""
    while True:
        await maintenance.sleep(ROUND_SECONDS)
        await sweep(commit, partial(bounds, MEMO), clock, commit.stamps)


async def run(partitions: Mapping[int, HostedReplica], clock: Clock, stamps: HybridClock) -> None:
    """Sweep what a pod leads, forever."""
    while True:
        await maintenance.sleep(ROUND_SECONDS)
        for hosted in tuple(partitions.values()):
            await sweep(hosted.commit, partial(_held_by, hosted), clock, stamps)


async def sweep(commit: Commit, held: Bounds, clock: Clock, stamps: HybridClock) -> None:
    """Delete expired memos. Skipped if none can be left, as it would only pass deleted keys."""
    if not commit.open.may_have_memos:
        return
    commit.open.may_have_memos = commit.has_records_in_flight()
    walk, is_over = SlicedWalk(commit.store, "transactions"), Sweep().is_over
    work_class = WorkClass.HOUSEKEEPING

    def stage(memos: Entries) -> Group | None:
        nonlocal work_class
        now, over = stamp_at(int(clock.now() * 1000)), []
        try:
            for key, stored in memos:
                memo = read_memo(key, stored)
                if is_over(key, memo, now) and not commit.is_in_flight("transactions", key):
                    over.append(removal(key))
                else:
                    commit.open.may_have_memos = True
                if memo.until + OVERDUE_SPAN < now:
                    work_class = WorkClass.PAGES
        except StorageLocked as locked:  # One process has other tables, whose keys are there.
            if not locked.key.startswith(MEMO):
                raise
            walk.position = successor(locked.key[: len(MEMO) + IDENTIFIER_BYTES])
            commit.open.may_have_memos = True
        if not over:
            return None
        stamps.observe(now)  # Keeps the invariant above, even if the wall clock now goes back.
        return commit.stage_together(over)

    try:
        may_go_on = held() is not None
        while may_go_on:
            may_go_on = await walk.write_batch(commit, work_class, SLICE_MEMOS, held, stage)
        if walk.is_over:
            return
    except (*STORAGE_ERRORS, DynamoDBError, NotLeading) as error:
        logger.warning("old tokens stay until the next round: %r", error)
    commit.open.may_have_memos = True


def _held_by(hosted: HostedReplica) -> tuple[bytes, bytes] | None:
    if hosted.state is None or not hosted.may_write:
        return None
    start, end = hosted.state.item_bounds()
    return MEMO + start, MEMO + end
