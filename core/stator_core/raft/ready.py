"""Builds the Ready: what the shell must send, write and apply after a batch of events.

`raft.py` says in which order the shell must carry it out. The lists belong to the Ready, and Raft
keeps no reference to them. Entries are shared, not copied.

Invariant: a message that acknowledges an entry or gives a vote leaves only when that is durable.
"""

from __future__ import annotations

from stator_core.raft.election import campaign
from stator_core.raft.messages import (
    LEADER,
    MEMBERSHIP,
    Configuration,
    Entry,
    HardState,
    Message,
    ReadState,
    SnapshotMetadata,
    SoftState,
)
from stator_core.raft.reconfiguration import take_effect
from stator_core.raft.replication import release_committed_bytes, send_due
from stator_core.raft.state import ReplicaState


class Ready:
    """Work for the shell. Unless `number` is 0, it calls `persisted` with it after the write.

    `hard_state`, `entries`, `snapshot` are one atomic write: first the snapshot, which replaces
    state and log; then the entries, which replace everything from their first index on.
    `committed` is to be applied in order; if `configuration` is set, it is the configuration after
    the last of them, to be stored together with the applied index.
    """

    __slots__ = (
        "committed", "configuration", "entries", "hard_state", "messages",
        "messages_after_persistence", "number", "read_states", "snapshot", "soft_state",
    )  # fmt: skip

    def __init__(
        self,
        number: int,
        hard_state: HardState | None,
        entries: list[Entry],
        snapshot: SnapshotMetadata | None,
        messages: list[Message],
        messages_after_persistence: list[Message],
        committed: list[Entry],
        configuration: Configuration | None,
        read_states: list[ReadState],
        soft_state: SoftState | None,
    ) -> None:
        self.number = number
        self.hard_state = hard_state
        self.entries = entries
        self.snapshot = snapshot
        self.messages = messages
        self.messages_after_persistence = messages_after_persistence
        self.committed = committed
        self.configuration = configuration
        self.read_states = read_states
        self.soft_state = soft_state


def take_ready(state: ReplicaState) -> Ready | None:
    """Empty the outbox into a Ready, or return None if there is nothing to do."""
    log = state.log
    committed: list[Entry] = []
    configuration = None
    if log.handed_out < log.commit and not state.defers_applying:
        committed = log.take_committed(state.settings.apply_bytes_max)
        configuration = _hand_out(state, committed)
        if state.campaign_due:
            state.campaign_due = not campaign(state, transfer=True)
    if state.others:
        send_due(state)
    has_unwritten = log.has_unwritten
    # Term and vote are written whenever they change. The commit index gets no write of its own, but
    # must go with new entries: membership changes rely on that (`reconfiguration.py`).
    hard_state, given = None, state.hard_state_given
    is_same = given.term == state.term and given.vote == state.vote
    if not is_same or (has_unwritten and given.commit != log.commit):
        hard_state = state.hard_state_given = HardState(state.term, state.vote, log.commit)
    messages, after = state.messages, state.messages_after_persistence
    number, snapshot = 0, None
    entries: list[Entry] = []
    if hard_state is not None or has_unwritten or (after and log.writes):
        number = state.last_number = state.last_number + 1
        if hard_state is not None and hard_state.term > state.durable_term:
            state.term_writes.append((number, hard_state.term))
        snapshot = log.take_snapshot()
        entries = log.take_unwritten(number)
    elif after:
        # No write is under way, so what these messages acknowledge is durable already.
        messages = messages + after if messages else after
        after = []
    soft_state, told = None, state.soft_state_given
    if told.leader != state.leader or told.role is not state.role:
        soft_state = state.soft_state_given = SoftState(state.leader, state.role)
    read_states = state.read_states
    if not (number or messages or committed or read_states or soft_state):
        return None
    # Empty lists are replaced too. The shell keeps this Ready until its write is durable, and would
    # then send acknowledgements that were added meanwhile, whose own write is still under way.
    state.messages = []
    state.messages_after_persistence = []
    state.read_states = []
    return Ready(
        number,
        hard_state,
        entries,
        snapshot,
        messages,
        after,
        committed,
        configuration,
        read_states,
        soft_state,
    )


def _hand_out(state: ReplicaState, committed: list[Entry]) -> Configuration | None:
    """Account for entries that leave to be applied. Return the new configuration, if any."""
    if not committed:
        return None
    if state.role is LEADER:
        release_committed_bytes(state, committed)
    last = committed[-1]
    return take_effect(state, last) if last.kind is MEMBERSHIP else None
