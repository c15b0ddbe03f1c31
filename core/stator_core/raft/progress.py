"""A leader's record of one peer's log, with flow control.

A leader has one for each member, and `replication.py` updates it with the peer's answers. A peer is
in one of three states:

    PROBE      next is a guess: one message, then wait for its answer or the next heartbeat's
    REPLICATE  next is optimistic: stream until the inflight window is full
    SNAPSHOT   the log no longer reaches back: send nothing until the snapshot is in

Invariants: match < next; the inflight window is empty outside REPLICATE.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from enum import Enum
from typing import Final

from stator_core.raft.messages import NO_CONTEXT
from stator_core.raft.settings import Settings

NEVER: Final = -1  # before every send time


class ProgressState(Enum):
    PROBE = "probe"
    REPLICATE = "replicate"
    SNAPSHOT = "snapshot"


PROBE: Final = ProgressState.PROBE
REPLICATE: Final = ProgressState.REPLICATE
SNAPSHOT: Final = ProgressState.SNAPSHOT


@dataclass(slots=True, eq=False)
class Progress:
    """What a leader knows of one member. Its own `match` is what its own disk has."""

    replica: int
    next: int  # the first index to send next
    heard_at: int  # when it last answered; a new peer counts as just heard
    settings: Settings
    match: int = 0  # the highest index known to be durable there and equal to ours
    match_at_heartbeat: int = 0  # `match` when it last answered a heartbeat
    state: ProgressState = PROBE
    probe_sent: bool = False  # in PROBE: an answer is awaited
    pending_snapshot: int = 0  # in SNAPSHOT: the index that will be there
    # In REPLICATE: the appends that it has not answered, as (last index, bytes), oldest first.
    inflight: deque[tuple[int, int]] = field(default_factory=deque)
    inflight_bytes: int = 0
    is_disconnected: bool = False  # the shell has no link to it, and it has not answered since
    acknowledged_send_time: int = NEVER  # when the newest message that it answered was sent
    read_context: int = NO_CONTEXT  # the newest read context that it has confirmed
    commit_sent: int = 0  # the highest commit index that it was sent

    @property
    def paused(self) -> bool:
        """Whether no entries may be sent to this peer now."""
        if self.state is REPLICATE:
            return (
                len(self.inflight) >= self.settings.inflight_messages_max
                or self.inflight_bytes >= self.settings.inflight_bytes_max
            )
        return self.state is SNAPSHOT or self.probe_sent

    def become_probe(self) -> None:
        """Probe again, from after `match` or after the snapshot that was sent."""
        after_snapshot = self.pending_snapshot + 1 if self.state is SNAPSHOT else 0
        self._become(PROBE, max(self.match + 1, after_snapshot))

    def become_replicate(self) -> None:
        """Stream entries, now that it is known where the peer's log matches."""
        self._become(REPLICATE, self.match + 1)

    def become_snapshot(self, index: int) -> None:
        """Send no entries while a snapshot up to `index` is on its way."""
        self._become(SNAPSHOT, index + 1)
        self.pending_snapshot = index

    def _become(self, state: ProgressState, next_index: int) -> None:
        self.state = state
        self.next = next_index
        self.probe_sent = False
        self.pending_snapshot = self.inflight_bytes = 0
        self.inflight.clear()

    def wait_for_answer(self) -> None:
        """Send nothing more until the peer next answers, and probe then."""
        # A probe keeps its `next`. A new leader's `match` is 0, and going back there would send a
        # needless snapshot.
        if self.state is REPLICATE:
            self.become_probe()
        self.probe_sent = True

    def snapshot_finished(self, *, delivered: bool) -> None:
        """Probe when the peer next answers: after the snapshot if delivered, else after `match`."""
        assert self.state is SNAPSHOT
        if not delivered:
            self.pending_snapshot = 0
        self.become_probe()
        self.probe_sent = True

    def sent(self, last_index: int, size: int) -> None:
        """Note that the entries up to `last_index` were sent. They may overfill the window."""
        assert last_index >= self.next
        if self.state is REPLICATE:
            self.next = last_index + 1
            self.inflight.append((last_index, size))
            self.inflight_bytes += size
        else:
            self.probe_sent = True

    def free_to(self, index: int) -> None:
        """Take the appends up to `index`, which the peer has acknowledged, out of the window."""
        inflight = self.inflight
        while inflight and inflight[0][0] <= index:
            self.inflight_bytes -= inflight.popleft()[1]

    def acknowledge(self, index: int) -> bool:
        """Note that the peer has the entries up to `index`. Return whether `match` rose."""
        if index <= self.match:
            return False
        self.match = index
        if self.next <= index:
            self.next = index + 1
        return True

    def refuse(self, refused: int, hint: int) -> bool:
        """Move `next` back after a refused append. Return False if the refusal is out of date.

        `refused` is that append's previous index, and `hint` the last index that may match.
        """
        if self.state is REPLICATE:
            if refused <= self.match:
                return False
            self.become_probe()
            return True
        if self.state is SNAPSHOT or self.next - 1 != refused:
            return False
        self.next = max(min(refused, hint + 1), self.match + 1)
        self.probe_sent = False
        return True
