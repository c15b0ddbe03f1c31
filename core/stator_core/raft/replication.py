"""Log replication, and when an entry is committed (section 5.3, 5.4).

All entries proposed between two Readies leave together, in one AppendEntries per peer if they fit.
The leader sends them before its own disk has them (thesis 10.2.1), so its own `match` counts only
what is durable.

Invariant: an entry counts as committed only by a quorum of durable copies, and only through an
entry of the leader's own term (section 5.4.2).
"""

from __future__ import annotations

from stator_core.raft.currency import note_commit
from stator_core.raft.lease import hand_over, in_touch, renew_lease
from stator_core.raft.messages import (
    ENTRY_OVERHEAD_BYTES,
    LEADER,
    NO_CONTEXT,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    EntryKind,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    ReadState,
)
from stator_core.raft.progress import PROBE, REPLICATE, Progress
from stator_core.raft.quorum import joint_reached, reached
from stator_core.raft.refusals import Compacted, LogsDiverged, MessageRefused
from stator_core.raft.state import ReplicaState

# ------------------------------------------------------------------------------- leader: sending


def append(state: ReplicaState, kind: EntryKind, data: bytes, *, announce: bool = True) -> int:
    """Append an entry to the leader's log and return its index. The next Ready sends it."""
    assert state.role is LEADER
    index = state.log.last_index + 1
    state.log.append(Entry(index, state.term, kind, data))
    state.uncommitted_bytes += len(data) + ENTRY_OVERHEAD_BYTES
    state.append_due = True
    if announce:
        state.announced_index = index
    return index


def send_due(state: ReplicaState) -> None:
    """Send heartbeats for new reads, the entries that peers lack, and a due commit notice."""
    if state.reads.has_open:
        context = state.reads.close_batch(state.log.commit)
        for peer in state.others:
            send_heartbeat(state, peer, context)
    if state.append_due:
        state.append_due = False
        last = state.log.last_index
        for peer in state.others:
            # Probe even with nothing to send, or the leader would never learn the peer's `match`.
            while (
                peer.next <= last or (peer.state is PROBE and peer.match + 1 < peer.next)
            ) and not peer.paused:
                if not send_append(state, peer):
                    break
    if state.commit_notice_at is not None and state.commit_notice_at <= state.now:
        notify_commit(state)


def send_append(state: ReplicaState, peer: Progress, *, empty: bool = False) -> bool:
    """Send one AppendEntries from `peer.next` on, or a snapshot if the log starts later.

    Returns False, and sends nothing, while the entries are loaded from disk. That is as harmless as
    a lost message.
    """
    log, bytes_max = state.log, state.settings.append_bytes_max
    is_stored = peer.next < log.tail_first
    if is_stored and not log.storage.is_at_hand(peer.next, log.tail_first, bytes_max):
        return False
    previous = peer.next - 1
    try:
        previous_term = log.term(previous)
        entries = [] if empty else log.entries(peer.next, bytes_max)
    except Compacted:
        send_snapshot(state, peer)
        return True
    if entries and len(entries[-1].data) > state.settings.large_entry_bytes:
        if peer.state is PROBE:
            entries = []  # A probe is repeated at each heartbeat, until the peer has synced it.
        else:
            state.patient_until = state.now + state.settings.large_entry_patience
    commit = log.commit
    peer.commit_sent = commit
    state.messages.append(
        AppendEntries(
            state.replica,
            peer.replica,
            state.term,
            previous,
            previous_term,
            entries,
            commit,
            state.now,
        )
    )
    if entries:
        size = 0
        for entry in entries:
            size += len(entry.data)
        peer.sent(entries[-1].index, size)
    elif peer.state is PROBE:
        peer.probe_sent = True
    return True


def send_snapshot(state: ReplicaState, peer: Progress) -> None:
    """Send a snapshot to a peer that needs entries which the log no longer has."""
    snapshot = state.log.storage.snapshot()
    if snapshot is None or snapshot.index + 1 < state.log.first_index:
        # There is no snapshot yet that joins up with the log. Try again when the peer next answers.
        peer.wait_for_answer()
        return
    peer.become_snapshot(snapshot.index)
    state.send(InstallSnapshot(state.replica, peer.replica, state.term, snapshot, state.now))


def send_heartbeat(state: ReplicaState, peer: Progress, context: int) -> None:
    # A heartbeat has no log check. Beyond `match` the peer may hold another leader's entries, and a
    # higher commit index would make it apply them.
    commit = min(peer.match, state.log.commit)
    peer.commit_sent = max(peer.commit_sent, commit)
    state.send(Heartbeat(state.replica, peer.replica, state.term, commit, state.now, context))


def broadcast_heartbeat(state: ReplicaState) -> None:
    """Send a heartbeat to every peer. It repeats the newest read context, in case that was lost."""
    state.heartbeat_at = state.now + state.settings.heartbeat_interval
    state.commit_notice_at = None
    context = state.reads.context if state.reads.has_batches else NO_CONTEXT
    for peer in state.others:
        send_heartbeat(state, peer, context)


def postpone_heartbeat(state: ReplicaState) -> bool:
    """Let unannounced appends stand in for the heartbeat that is due. Return whether they do.

    Every peer must have answered a message of the last interval. That has renewed the lease and
    restarted the peer's election timer, as a heartbeat would. A peer that is slow, or has lost an
    append, stops answering, so heartbeats resume within an interval, and check-quorum with them.
    A peer without a link does not count, since it gets a heartbeat when its link is back.
    """
    if state.announced_index == state.log.last_index or state.reads.has_batches:
        return False
    answered = [peer.acknowledged_send_time for peer in state.others if not peer.is_disconnected]
    if not answered or (len(answered) < len(state.others) and not in_touch(state)):
        return False
    due = min(answered) + state.settings.heartbeat_interval
    if due <= state.now:
        return False
    state.heartbeat_at = due
    return True


def notify_commit(state: ReplicaState) -> None:
    """Send the commit index to the peers that have not had it in an append."""
    state.commit_notice_at = None
    for peer in state.others:
        if peer.commit_sent < min(peer.match, state.log.commit):
            send_heartbeat(state, peer, NO_CONTEXT)


# ------------------------------------------------------------------------------ leader: answers


def handle_append_response(state: ReplicaState, message: AppendEntriesResponse) -> None:
    """Update the peer's indexes, and then the commit index (figure 2, rules for leaders)."""
    peer = _hear(state, message.sender, message.send_time)
    if peer is None:
        return
    if not message.success:
        hint = message.hint_index
        if message.hint_term > 0:
            hint, _ = state.log.agreeing(hint, message.hint_term)
        if peer.refuse(message.index, hint):
            state.append_due = True
        return
    if message.index > state.log.last_index:
        raise MessageRefused(f"replica {peer.replica} vouches for an entry that was never sent")
    news = peer.acknowledge(message.index)
    if not (news or (peer.state is PROBE and peer.match == message.index)):
        return
    if peer.state is REPLICATE:
        peer.free_to(message.index)
    elif peer.state is PROBE or peer.match + 1 >= state.log.first_index:
        # Also from SNAPSHOT: the log reaches back to what the peer has, so entries will do.
        peer.become_replicate()
    if peer.match > state.log.commit:
        advance_commit(state)
    elif peer.commit_sent < state.announced_index and peer.commit_sent < peer.match:
        # The commit index that this peer was sent was capped at the entries it had then.
        _plan_commit_notice(state)
    if peer.next <= state.log.last_index:
        state.append_due = True
    if peer.replica == state.transfer_target and peer.match == state.log.last_index:
        hand_over(state, peer)


def handle_heartbeat_response(state: ReplicaState, message: HeartbeatResponse) -> None:
    """Resume sending to a peer that has answered, and confirm the reads that waited for it."""
    peer = _hear(state, message.sender, message.send_time)
    if peer is None:
        return
    peer.probe_sent = False
    if peer.match < state.log.last_index:
        state.append_due = True
        if peer.state is REPLICATE and peer.match == peer.match_at_heartbeat:
            # No progress since the last heartbeat, so appends may have been lost. The peer would
            # then refuse this empty one, which makes the leader probe and send them again.
            send_append(state, peer, empty=True)
    peer.match_at_heartbeat = peer.match
    if message.read_context > peer.read_context:
        peer.read_context = min(message.read_context, state.reads.context)
        confirm_reads(state)


def _hear(state: ReplicaState, sender: int, send_time: int) -> Progress | None:
    """Note that a peer has answered, renew the lease, and return its Progress if it is a member."""
    peer = state.progress.get(sender)
    if peer is None:
        state.ignore("answer of a replica that is not in the configuration")
        return None
    peer.heard_at = state.now
    peer.is_disconnected = False
    if peer.acknowledged_send_time < send_time <= state.now:
        peer.acknowledged_send_time = send_time
        if send_time + state.settings.lease_duration > state.lease_until:
            renew_lease(state)
    return peer


def advance_commit(state: ReplicaState) -> None:
    """Commit what a quorum has on disk (section 5.3)."""
    log = state.log
    index = reached([each.match for each in state.incoming])
    if state.outgoing:
        index = min(index, reached([each.match for each in state.outgoing]))
    # An earlier term's entry can still be overwritten although a quorum has it. It commits only
    # together with an entry of this term (section 5.4.2, figure 8).
    if index <= log.commit or index < state.term_start:
        return
    before = log.commit
    log.commit_to(index)
    if before < state.announced_index and state.others:
        _plan_commit_notice(state)
    if before < state.term_start and state.postponed_reads:
        # Only now is the commit index known to cover every earlier leader's (thesis 6.4).
        reads, state.postponed_reads = state.postponed_reads, []
        for context in reads:
            ask_quorum(state, context)


def _plan_commit_notice(state: ReplicaState) -> None:
    if state.urgent_index == state.log.last_index:
        state.commit_notice_at, state.append_due = state.now, True  # The next Ready sends it.
        return
    due = state.now + state.settings.commit_notice_delay
    if state.commit_notice_at is None or due < state.commit_notice_at:
        state.commit_notice_at = due


def release_committed_bytes(state: ReplicaState, entries: list[Entry]) -> None:
    """Stop counting these entries against `uncommitted_bytes_max`."""
    # Entries of earlier terms were never counted.
    for entry in entries:
        if entry.index >= state.term_start:
            state.uncommitted_bytes -= len(entry.data) + ENTRY_OVERHEAD_BYTES


# -------------------------------------------------------------------------------- leader: reads


def ask_quorum(state: ReplicaState, context: object) -> None:
    """Queue a read for a quorum's confirmation. The only voter confirms it at once."""
    if state.log.commit < state.term_start:
        # A new leader's commit index may lag behind writes that were acknowledged (thesis 6.4).
        state.postponed_reads.append(context)
    elif state.alone:
        state.read_states.append(ReadState(context, state.log.commit))
    else:
        state.reads.add(context)


def confirm_reads(state: ReplicaState) -> None:
    """Release the reads whose context a quorum has confirmed."""
    if not state.reads.has_batches:
        return
    newest = state.reads.context
    own = state.replica
    confirmed = joint_reached(
        [newest if p.replica == own else p.read_context for p in state.incoming],
        [newest if p.replica == own else p.read_context for p in state.outgoing],
    )
    state.read_states.extend(state.reads.confirm(confirmed))


# ------------------------------------------------------------------------------------- followers


def handle_append(state: ReplicaState, message: AppendEntries) -> None:
    """Handle AppendEntries (figure 2). Raises LogsDiverged if a committed entry conflicts."""
    log = state.log
    previous, entries = message.previous_log_index, message.entries
    if entries and (
        entries[0].index != previous + 1
        or entries[-1].index != previous + len(entries)
        or entries[-1].term > message.term
    ):
        raise MessageRefused(f"entries of replica {message.sender} are out of order")
    state.hear_leader(message.sender)
    if entries and len(entries[-1].data) > state.settings.large_entry_bytes:
        state.patient_until = state.now + state.settings.large_entry_patience
    if previous < log.commit:
        # The entry at `previous` may be compacted, but committed entries match any leader's.
        _check_committed(state, message)
        _accept(state, message, log.commit)
    elif log.accept(previous, message.previous_log_term, entries):
        last = previous + len(entries)
        # Entries beyond `last` were not checked, and may be an earlier leader's.
        log.commit_to(min(message.leader_commit, last))
        _accept(state, message, last)
    else:
        _check_committed(state, message)
        hint_index, hint_term = log.agreeing(previous, message.previous_log_term)
        state.send(
            AppendEntriesResponse(
                state.replica,
                message.sender,
                state.term,
                False,
                previous,
                message.send_time,
                hint_index,
                hint_term,
            )
        )
    note_commit(state, message.leader_commit)


def _check_committed(state: ReplicaState, message: AppendEntries) -> None:
    """Raise LogsDiverged if the leader's log differs within what is committed here."""
    log, index, term = state.log, message.previous_log_index, message.previous_log_term
    if index > log.commit:
        return
    if shared := message.entries[: log.commit - index]:
        index, term = shared[-1].index, shared[-1].term
    try:
        differs = term != log.term(index)
    except Compacted:
        differs = term > log.term(log.commit)
    if differs:
        raise LogsDiverged(f"replica {message.sender} leads without the committed entry {index}")


def _accept(state: ReplicaState, message: AppendEntries | InstallSnapshot, index: int) -> None:
    """Acknowledge the entries up to `index`, once they are durable."""
    state.messages_after_persistence.append(
        AppendEntriesResponse(
            state.replica, message.sender, state.term, True, index, message.send_time
        )
    )


def handle_heartbeat(state: ReplicaState, message: Heartbeat) -> None:
    """Answer a heartbeat. Raises ReplicaDamaged if it commits entries that were lost here."""
    state.hear_leader(message.sender)
    state.log.commit_to(message.leader_commit)
    response = HeartbeatResponse(
        state.replica, message.sender, state.term, message.send_time, message.read_context
    )
    if state.durable_term == state.term:
        # The answer acknowledges no entry, so it need not wait for a slow disk.
        state.send(response)
    else:
        # The answer may earn a lease, and a restart renews the promise only if a term above the
        # bootstrap term is on disk (`may_have_promised`).
        state.send_after_persistence(response)


def handle_install_snapshot(state: ReplicaState, message: InstallSnapshot) -> None:
    """Handle a snapshot that the shell has received (section 7). Ready says if it is needed."""
    state.hear_leader(message.sender)
    log, snapshot = state.log, message.snapshot
    if snapshot.index <= log.commit:
        state.ignore("snapshot older than the commit index")
        _accept(state, message, log.commit)
        return
    if log.matches(snapshot.index, snapshot.term):
        # Keep the log: it has these entries, and later ones may have been acknowledged.
        log.commit_to(snapshot.index)
    else:
        log.restore(snapshot)
        state.configuration = snapshot.configuration
    _accept(state, message, snapshot.index)
