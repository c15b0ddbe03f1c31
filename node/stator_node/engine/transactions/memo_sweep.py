"""Deletes expired memos (tokens, answers, aborts and those of series), a few hundred at a time.

Invariant: an abort's memo goes by an ordinary write, whose timestamp is past the memo's end.
`steps.is_late` relies on that.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from functools import partial

from stator_core.clock import HybridClock, stamp_at
from stator_core.engine.transactions.series import Sweep
from stator_core.errors import DynamoDBError
from stator_core.model.formats.transaction_format import MEMO, bounds, read_memo, removal
from stator_node.engine.commit.group_commit import Commit, GroupCommit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS
from stator_node.engine.replicas.hosted import HostedPartition
from stator_node.interfaces import Clock
from stator_node.pending import wait

logger = logging.getLogger(__name__)

ROUND_SECONDS = 300.0
SLICE_MEMOS = 300
REST_SECONDS = 0.005

Held = Callable[[], tuple[bytes, bytes] | None]  # the keys that may be written now


async def run_alone(commit: GroupCommit, clock: Clock) -> None:
    """Sweep the store of one process, forever."""
    while True:
        await asyncio.sleep(ROUND_SECONDS)
        await sweep(commit, partial(bounds, MEMO), clock, commit.stamps)


async def run(partitions: Mapping[int, HostedPartition], clock: Clock, stamps: HybridClock) -> None:
    """Sweep what a pod leads, forever."""
    while True:
        await asyncio.sleep(ROUND_SECONDS)
        for hosted in tuple(partitions.values()):
            await sweep(hosted.commit, partial(_held_by, hosted), clock, stamps)


async def sweep(commit: Commit, held: Held, clock: Clock, stamps: HybridClock) -> None:
    """One walk. None follows a walk that left nothing: it would only step over deleted keys."""
    if not commit.open.may_have_memos:
        return
    commit.open.may_have_memos = commit.has_records_in_flight()
    position, is_over = b"", Sweep().is_over
    try:
        while (keys := held()) is not None:
            start, now = max(position, keys[0]), stamp_at(int(clock.now() * 1000))
            found = commit.store.cursor("transactions", start, keys[1]).take(SLICE_MEMOS)
            over = [
                removal(key)
                for key, stored in found
                if is_over(key, read_memo(key, stored), now) and commit.record(key) == stored
            ]
            commit.open.may_have_memos |= len(over) < len(found)
            if over:
                stamps.observe(now)
                await wait(commit.answer_after(commit.stage_together(over), b""))
            await asyncio.sleep(REST_SECONDS)
            if len(found) < SLICE_MEMOS:
                return
            position = found[-1][0] + b"\0"
    except (*STORAGE_ERRORS, DynamoDBError, NotLeading) as error:
        logger.warning("old tokens stay until the next round: %r", error)
    commit.open.may_have_memos = True


def _held_by(hosted: HostedPartition) -> tuple[bytes, bytes] | None:
    if hosted.state is None or not hosted.may_write:
        return None
    start, end = hosted.state.item_bounds()
    return MEMO + start, MEMO + end
