"""Takes a checkpoint of a replica for the archive."""

from __future__ import annotations

from stator_core.clock import HybridClock
from stator_core.model.formats.transaction_format import LOCK, read_lock
from stator_node.engine.commit.group_commit import Commit
from stator_node.features.backups.archive.partitions import Checkpoint
from stator_node.interfaces import Clock
from stator_node.pending import Pending, then


def take_checkpoint(
    commit: Commit, stamps: HybridClock, clock: Clock, above: int
) -> Pending[Checkpoint]:
    """Pick a timestamp above `above`, and return it once all earlier writes are applied.

    Fails as a write does. The barrier also makes the timestamp durable, so that the next leader
    timestamps its writes above it.
    """
    stamps.observe(above)
    stamp = watermark = stamps.next(int(clock.now() * 1000))
    # A prepared transaction may yet commit, at a time as early as its lock's.
    for key in commit.open.locks:
        if (stored := commit.record(LOCK + key)) is not None:
            watermark = min(watermark, read_lock(LOCK + key, stored).prepared_at - 1)
    return then(commit.answer_after(commit.collecting, b""), lambda _: Checkpoint(stamp, watermark))
