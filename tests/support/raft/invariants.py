"""What must hold in a replica's Raft state between two events. Too slow for the product."""

from __future__ import annotations

from stator_core.raft.log import Log, size_of
from stator_core.raft.membership import check_configuration
from stator_core.raft.messages import FOLLOWER, LEADER, NO_REPLICA
from stator_core.raft.progress import REPLICATE, SNAPSHOT, Progress
from stator_core.raft.read_index import ReadQueue
from stator_core.raft.state import LONG_AGO, ReplicaState


def check_state(state: ReplicaState) -> None:
    check_log(state.log)
    check_reads(state.reads)
    check_configuration(state.configuration)
    assert state.durable_term <= state.term
    assert state.log.last_term <= state.term
    assert state.term_writes or state.durable_term == state.hard_state_given.term
    leads = state.role is LEADER
    assert leads == (state.leader == state.replica)
    assert leads == bool(state.progress)
    assert leads or state.lease_until == LONG_AGO
    assert not state.defers_applying or (state.role is FOLLOWER and not state.quiesced)
    assert leads or not (state.reads.pending or state.postponed_reads or state.transfer_target)
    assert state.role is FOLLOWER or state.leader in (NO_REPLICA, state.replica)
    for peer in state.progress.values():
        check_progress(peer)
        assert peer.match <= state.log.last_index
        assert peer.acknowledged_send_time <= state.now
    if leads:
        assert state.vote == state.replica
        if state.term_start >= state.log.first_index:
            assert state.log.term(state.term_start) == state.term
        assert state.progress[state.replica].match == state.log.persisted
        assert state.uncommitted_bytes >= 0


def check_log(log: Log) -> None:
    assert log.applied <= log.handed_out <= log.commit <= log.last_index
    assert log.persisted <= log.emitted <= log.last_index
    assert log.last_index == log.tail_first + len(log.tail) - 1
    assert log.snapshot is not None or log.handed_out <= log.persisted
    assert log.tail_first <= log.persisted + 1 or log.snapshot is not None
    assert log.tail_bytes == sum(size_of(entry) for entry in log.tail)
    previous_term = log.before_tail_term
    for position, entry in enumerate(log.tail):
        assert entry.index == log.tail_first + position
        assert entry.term >= previous_term, "terms never fall along a log"
        previous_term = entry.term
    assert all(vouched <= log.emitted for _, vouched in log.writes)


def check_progress(peer: Progress) -> None:
    assert 0 <= peer.match < peer.next
    assert peer.state is REPLICATE or not peer.inflight
    assert (peer.state is SNAPSHOT) == (peer.pending_snapshot > 0)
    assert peer.inflight_bytes == sum(size for _, size in peer.inflight)
    assert len(peer.inflight) <= peer.settings.inflight_messages_max


def check_reads(queue: ReadQueue) -> None:
    contexts = [context for context, _, _ in queue._batches]
    indexes = [index for _, index, _ in queue._batches]
    assert contexts == sorted(set(contexts))
    assert indexes == sorted(indexes)
    assert not contexts or contexts[-1] <= queue.context
    assert queue.pending == len(queue._open) + sum(len(reads) for _, _, reads in queue._batches)
