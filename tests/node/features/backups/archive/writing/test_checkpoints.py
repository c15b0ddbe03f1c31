"""A checkpoint follows all earlier writes, and vouches for no time at which a lock may commit."""

from types import SimpleNamespace

from stator_core.clock import HybridClock, stamp_at
from stator_core.model.formats.transaction_format import lock_write
from stator_node.features.backups.archive.writing.checkpoints import take_checkpoint
from support.engine.held_commit import HeldCommit, lock_on


def checkpoint_above(commit, stamp):
    taken = take_checkpoint(commit, HybridClock(), SimpleNamespace(now=float), stamp)
    assert not taken.done, "only its entry proves that this replica still leads"
    commit.apply()
    return taken.result()


def test_its_watermark_is_below_the_oldest_lock_whether_applied_or_in_flight():
    commit = HeldCommit()
    assert checkpoint_above(commit, 100) == (101, 101)

    commit.apply(lock_write(lock_on(b"an applied lock", 50)))
    assert checkpoint_above(commit, 100) == (101, 49)

    commit.stage_together([lock_write(lock_on(b"a lock in flight", 30))])
    assert checkpoint_above(commit, 100) == (101, 29)


def test_its_stamp_is_the_present():
    commit = HeldCommit()
    taken = take_checkpoint(commit, HybridClock(), SimpleNamespace(now=lambda: 5.0), 0)
    commit.apply()
    assert taken.result().stamp == stamp_at(5_000)
