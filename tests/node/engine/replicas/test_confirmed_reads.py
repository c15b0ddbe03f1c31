"""Reads that wait for a quorum go on when enough is applied, and never after the lead is lost."""

from __future__ import annotations

from types import SimpleNamespace

from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.replicas.confirmed_reads import PendingReads
from support.engine.lone_raft import (
    follower_of_two,
    leading,
)

LEADER = SimpleNamespace(leads=True, read_index=lambda _now, _waiting: None)


def test_a_confirmed_read_waits_until_its_index_is_applied() -> None:
    reading = PendingReads()
    read, unconfirmed = reading.ask(LEADER, 0), reading.ask(LEADER, 0)
    reading.confirm(read, 7)
    reading.answer(6)
    assert not read.done
    reading.answer(7)
    assert read.done and read.error is None
    assert not unconfirmed.done


def test_all_reads_fail_with_the_lead_and_a_late_confirmation_is_nothing() -> None:
    reading = PendingReads()
    early, late = reading.ask(LEADER, 0), reading.ask(LEADER, 0)
    reading.confirm(early, 7)
    reading.fail()
    reading.confirm(late, 7)
    assert reading.confirmed == []
    assert isinstance(early.error, NotLeading) and isinstance(late.error, NotLeading)


def test_a_read_that_raft_cannot_take_fails_at_once():
    reading, busy = PendingReads(), leading(pending_reads_max=1).raft
    reading.ask(busy, 5)
    for raft in (busy, follower_of_two().raft):
        assert isinstance(reading.ask(raft, 5).error, NotLeading)
