"""A Raft group's timeouts and limits, with their units and the relations between them.

The shell makes one `Settings` for all its replicas. `election_timeout` and `clock_drift_max` must
be the same throughout a group, because the leader computes its lease from how long it believes that
followers withhold their votes (`lease.py`). Times are milliseconds of the monotonic clock.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Settings:
    """Defaults suit zones a few milliseconds apart."""

    # For this long after hearing from a leader a follower votes for nobody else. It campaigns up to
    # a quarter later. Further tries get up to twice this long, in case the disks are slow.
    election_timeout: int = 1_000
    heartbeat_interval: int = 100
    # How much two replicas' clocks may drift apart within one election timeout, and a millisecond
    # for clocks that are read in whole milliseconds. 100 in 1,000 is a thousand times what a
    # crystal does; it also covers a clock that is being slewed.
    clock_drift_max: int = 100
    # A follower hears of a new commit index by the next append, or by a heartbeat this much later.
    commit_notice_delay: int = 5
    # With this many groups awake, the shell does not announce the commits of writes.
    busy_groups: int = 50
    # How long a group stays awake after anything but a write or a read, such as an election. With 0
    # it never goes quiet.
    quiesce_after: int = 5_000

    append_bytes_max: int = 1 << 20  # of one AppendEntries, though never less than one entry
    # A larger entry is sent only after an empty probe has matched. Storing it may block leader and
    # followers, so for `large_entry_patience` neither takes silence for a failure.
    large_entry_bytes: int = 8 << 20
    large_entry_patience: int = 5_000
    apply_bytes_max: int = 4 << 20  # of one Ready's committed entries, but at least one entry
    deferred_entries_max: int = 8  # that a follower collects, to apply them together
    deferred_bytes_max: int = 64 << 10
    inflight_messages_max: int = 64  # AppendEntries under way to one peer
    inflight_bytes_max: int = 16 << 20  # their bytes
    uncommitted_bytes_max: int = 64 << 20  # proposed and not yet committed
    tail_bytes_max: int = 16 << 20  # durable entries kept in memory for slower peers
    # The shell keeps this many applied entries, so that a peer that was briefly unavailable needs
    # no snapshot. It compacts the log each time it has applied `compact_every` more.
    log_entries_kept: int = 2_000
    compact_every: int = 1_000
    # The same in bytes. Whichever limit keeps less applies.
    log_bytes_kept: int = 16 << 20
    compact_every_bytes: int = 2 << 20
    absent_peer_bytes_kept: int = 48 << 20  # by a leader, of entries that an absent peer lacks
    log_age_max: int = 3_600_000  # of applied entries that every replica has
    # For all replicas of a pod together: applied entries on disk, and those in memory.
    pod_log_bytes_max: int = 256 << 20
    pod_tail_bytes_max: int = 32 << 20
    snapshot_chunk_bytes: int = 512 << 10
    snapshot_files_from_bytes: int = 4 << 20  # A smaller partition is sent item by item.
    snapshot_file_bytes: int = 32 << 20
    pending_reads_max: int = 100_000  # waiting for a quorum's answer

    def __post_init__(self) -> None:
        assert 0 < 2 * self.heartbeat_interval <= self.election_timeout, (
            "a lost heartbeat must not end a leadership"
        )
        assert 1 <= self.clock_drift_max < self.election_timeout - self.heartbeat_interval, (
            "a lease must outlast the wait for the next heartbeat"
        )
        assert 0 <= self.commit_notice_delay <= self.heartbeat_interval
        assert self.quiesce_after >= 0
        assert 0 < self.append_bytes_max <= self.inflight_bytes_max
        assert self.inflight_messages_max > 0
        assert self.uncommitted_bytes_max > 0
        assert self.apply_bytes_max > 0
        assert self.pending_reads_max > 0
        assert self.tail_bytes_max >= 0
        assert self.log_entries_kept >= 0
        assert self.compact_every > 0
        assert 0 <= self.log_bytes_kept <= self.absent_peer_bytes_kept
        assert self.snapshot_chunk_bytes > 0
        assert self.snapshot_file_bytes > 0

    @property
    def lease_duration(self) -> int:
        """How long a lease lasts, counted from when the messages that earned it were sent."""
        return self.election_timeout - self.clock_drift_max
