"""Applies committed entries to one replica's items and state, and compacts its log.

Writes are stored as they are. An entry of a registered kind (`ReplicaHost.register`) is applied
by its own package. Any other changes the partition itself, as the core's `partitions/changes.py`
decides. Entries that are all writes wait for the end of the pod's iteration, when `replica_host.py`
stores those of all partitions in one batch, between `gather` and `stored`.

Invariant: the stored state and the applied index change in the same batch.
"""

from __future__ import annotations

from typing import Final

from stator_core.engine.partitions import changes as partition_changes
from stator_core.engine.partitions.descriptor import Generation
from stator_core.engine.partitions.log_sizes import LogSizes
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.feeds import expiry
from stator_core.model.formats.entry_format import (
    WRITES,
    EntryKind,
    change_body,
    decode_writes,
    is_of_writes,
    read_header,
)
from stator_core.raft.messages import NO_REPLICA, NORMAL, Configuration, Entry
from stator_core.raft.refusals import ReplicaDamaged
from stator_node.engine.commit.committed import Batch, Committed
from stator_node.engine.replicas.context import ReplicaContext, ReplicaParts
from stator_node.engine.replicas.proposing import Proposing
from stator_node.interfaces import Operation, StorageDamaged

# A restore or import writes large entries. Deleted soon, they never reach one of RocksDB's files.
FILLING_ENTRIES_KEPT: Final = 16
FORGOTTEN_ENTRIES_MAX: Final = 4_000  # per compaction: a log kept for a snapshot may be very long


def are_writes(entries: list[Entry]) -> bool:
    for entry in entries:  # noqa: SIM110  # A generator costs twice as much.
        if entry.kind is not NORMAL or not is_of_writes(entry.data):
            return False
    return True


class Applying[Hosted: ReplicaParts]:
    """The state machine of one replica. It sets its state, configuration and `range_since`."""

    def __init__(
        self, hosted: Hosted, replica_context: ReplicaContext[Hosted], proposing: Proposing[Hosted]
    ) -> None:
        self._hosted = hosted
        self._context = replica_context
        self._proposing = proposing
        self.committed = Committed()
        self.has_only_writes = False  # `committed` holds only writes, left to the iteration's end
        self._unfinished: Batch | None = None  # This stays set only if `gather` raises.
        self._durably_frozen_for: Generation | None = None
        self.sizes = LogSizes(hosted.log.applied)
        self.data_entries = 0  # applied so far, without those that change the partition itself
        self._compacted_at = hosted.log.applied
        self._grown_bytes = 0  # since `_compacted_at`
        self._kept: dict[int, tuple[int, float]] = {}  # by peer: after which index, and until when

    def keep_log(self, replica_id: int, since: int, seconds: float) -> None:
        """Keep the entries after `since` for a peer that gets a snapshot.

        Raft cannot ensure that: a rebuilding replica is silent, so Raft takes it for unreachable.
        """
        self._kept[replica_id] = since, self._context.now() + seconds * 1000

    def keep_log_for_other_voters(self, rebuilding: int, seconds: float) -> None:
        """Keep the entries that absent voters lack while the voter `rebuilding` has no state.

        A voter that returned to a snapshot would delete the only other copy of the items.
        """
        raft = self._hosted.raft
        if raft.leads and raft.configuration.votes(rebuilding):
            since = min(it.match for it in raft.state.incoming if it.replica != rebuilding)
            self.keep_log(NO_REPLICA, max(since, self._hosted.log.first_index() - 1), seconds)

    def taken_over(self) -> None:
        """Note that a snapshot has replaced the applied state."""
        self._compacted_at = self._hosted.log.applied
        self.sizes = LogSizes(self._compacted_at)
        self.settle_freeze()

    @property
    def is_durably_frozen(self) -> bool:
        """Whether the replica is frozen, and will still be after a crash."""
        frozen_for = None if self._hosted.state is None else self._hosted.state.frozen_for
        return frozen_for is not None and frozen_for == self._durably_frozen_for

    def take(self, entries: list[Entry], configuration: Configuration | None) -> None:
        """Apply newly committed entries, or leave them to the iteration's end if all are writes."""
        self.has_only_writes = not self.committed and are_writes(entries)
        self.committed.add(entries, configuration)
        if self.has_only_writes:
            self._context.apply_soon(self._hosted)
        else:
            self.apply()

    def clear(self) -> None:
        """Drop the entries that are not applied. They come again, from the log or a snapshot."""
        self.committed.clear()
        self.has_only_writes = False
        unfinished, self._unfinished = self._unfinished, None
        if unfinished is not None:  # Its groups have left the commit, so nothing else answers them.
            self._hosted.commit.give_up(unfinished.groups)

    def apply(self) -> None:
        """Apply the committed entries, up to one that must wait, as a merge may have to."""
        committed = self.committed
        while committed and (batch := self.gather()) is not None:
            # No sync is needed, because the log has the entries.
            self._context.store.write(batch.operations, sync=False)
            self.stored(batch)
            committed.held_since = None
        if committed and committed.held_since is None:
            committed.held_since = self._context.now()

    def gather(self) -> Batch | None:
        """Collect the writes of committed entries, with the new applied index, in a batch.

        The caller must store it and then call `stored`. Returns None if the first entry must wait.
        """
        hosted = self._hosted
        assert not hosted.rebuilding
        assert hosted.state is not None
        self.has_only_writes = False
        batch = self._unfinished = Batch(hosted.state, hosted.log.applied)
        timestamp = hosted.log.newest_timestamp
        taken = 0
        entries = self.committed.entries()
        for entry in entries:
            if entry.kind is not NORMAL or not entry.data:
                taken += 1
                continue
            kind, stamp = read_header(entry.data)
            # So that this replica's timestamps exceed all earlier ones if it comes to lead.
            self._context.stamps.observe(stamp)
            if kind is WRITES:
                self._apply_writes(entry, batch)
                self.data_entries += 1
            elif (applier := self._context.appliers.get(kind)) is not None:
                if not applier(hosted, stamp, change_body(entry.data), batch):
                    break
                self.data_entries += 1
            elif not self._apply_change(kind, stamp, change_body(entry.data), batch):
                break
            timestamp = stamp
            self.sizes.total += len(entry.data)
            taken += 1
            if kind is not WRITES and batch.ends_here:
                break
        self._unfinished = None
        configuration = self.committed.take(taken)
        if not taken:
            return None
        if configuration is not None:
            hosted.state = partition_changes.configured(
                hosted.state, hosted.configuration, configuration
            )
            hosted.configuration = configuration
            # Sync soon: a crash would bring back a configuration that counts on removed replicas.
            self._context.sync.append((), lambda: None)
        batch.term = entries[taken - 1].term
        batch.is_changed = hosted.state is not batch.state_before or configuration is not None
        batch.operations.append(hosted.log.apply(entries[taken - 1].index, timestamp))
        if batch.is_changed:
            batch.operations.append(hosted.record())
        return batch

    def _apply_writes(self, entry: Entry, batch: Batch) -> None:
        group = self._hosted.commit.group_at(entry.index, entry.term)
        if group is not None:
            batch.operations += group.operations
            batch.groups.append(group)
        else:
            batch.operations += decode_writes(entry.data)
            own = self._hosted.commit.uncertain_at(entry.index, entry.term)
            if own is not None:
                batch.groups.append(own)

    def _apply_change(self, kind: EntryKind, stamp: int, body: bytes, batch: Batch) -> bool:
        """Apply an entry that changes the partition. Return False if it has to wait."""
        hosted = self._hosted
        assert hosted.state is not None
        changed = partition_changes.apply_change(hosted.state, kind, stamp, body)
        if changed.absorbed is not None:
            if not self._context.splits_and_merges.absorb(changed.absorbed, batch.operations):
                return False
            batch.absorbed = changed.absorbed
        if partition_changes.empties_expiries(hosted.state, changed.state):
            batch.operations = self._without_expiries(batch.operations)
        hosted.state = changed.state
        if changed.child is not None:
            born = self._context.splits_and_merges.child_born(
                changed.child, batch.operations, stamp
            )
            (batch.children if born else batch.refused_children).append(changed.child)
        return True

    def stored(self, batch: Batch) -> None:
        """Notify Raft, the writers and the pod that the batch from `gather` is stored."""
        hosted, before = self._hosted, batch.state_before
        assert hosted.state is not None
        last = hosted.log.applied
        if hosted.state is not before:
            self._note_change_of_state(before)
        hosted.raft.applied(self._context.now(), last)
        if hosted.on_stored:
            for tell in tuple(hosted.on_stored.values()):
                tell(batch.operations)
        for group in batch.groups:
            hosted.commit.applied(group)
        hosted.commit.applied_up_to(last, batch.term)
        if 0 < self._proposing.barrier <= last:
            self._proposing.pass_barrier()
        if 0 < self._proposing.description <= last:
            self._proposing.pass_description()
        for child in batch.children:
            self._context.splits_and_merges.child_stored(child)
        for child in batch.refused_children:
            self._context.splits_and_merges.child_refused(child)
        if batch.absorbed is not None:
            self._context.splits_and_merges.absorbed(batch.absorbed)
        if batch.is_changed:
            self._context.on_changed(hosted)
            if len(hosted.configuration.voters) == 1:
                # No peer's answer would wake it to add a learner that its descriptor now names.
                self._context.process_soon(hosted)
        if (hosted.state.cursors or hosted.state.table.strong) and hosted.raft.leads:
            self._context.on_feed_changed(hosted)
        is_filled = hosted.state.table.is_being_filled
        every = FILLING_ENTRIES_KEPT if is_filled else self._context.settings.compact_every
        if self.sizes.total >= self.sizes.mark_due_at:
            self._note_growth(last, is_being_filled=is_filled)
        if last - self._compacted_at >= every:
            self._compact(last, is_being_filled=is_filled)
        if batch.when_stored is not None:
            batch.when_stored(last)
        if self._proposing.term_start:
            begins_to_serve = batch.applied_before < self._proposing.term_start <= last
            epoch = hosted.state.descriptor.range_epoch
            self._mind_transactions(anew=begins_to_serve or epoch != before.descriptor.range_epoch)

    def _mind_transactions(self, *, anew: bool) -> None:
        """Load a leader's locks and decisions before it takes another request, and watch them."""
        hosted, known = self._hosted, self._hosted.commit.open
        if anew:
            assert hosted.state is not None
            try:
                known.take_up(self._context.store, *hosted.state.item_bounds())
            except StorageDamaged as error:
                raise ReplicaDamaged(f"its locks cannot be read: {error}") from None
        if known.locks or known.decisions:
            self._context.on_open(hosted)

    def _note_change_of_state(self, before: PartitionState) -> None:
        hosted = self._hosted
        assert hosted.state is not None
        # Delete without checking that they hold anything, because a read would wait for the disk.
        for each in hosted.state.forgotten_since(before):
            self._context.store.delete_range(*each)
        if hosted.state.descriptor.range_epoch != before.descriptor.range_epoch:
            hosted.range_since = self._context.now()
        if hosted.state.frozen_for is not None and before.frozen_for is None:
            self.settle_freeze()

    def settle_freeze(self) -> None:
        """Sync the freeze, and only then report it as durable, because the merge relies on it."""
        assert self._hosted.state is not None
        frozen_for = self._hosted.state.frozen_for

        def durable() -> None:
            self._durably_frozen_for = frozen_for

        self._context.sync.append((), durable)

    def forget(self) -> None:
        """Delete what a crash has left of the ranges that applied entries trimmed or deleted."""
        assert self._hosted.state is not None
        for family, start, end in self._hosted.state.forgotten_ranges():
            if self._context.store.cursor(family, start, end).take(1):
                self._context.store.delete_range(family, start, end)

    def _without_expiries(self, operations: list[Operation]) -> list[Operation]:
        """Delete the index by expiry, and return `operations` without their writes to it.

        The deletion precedes the batch. After a crash between the two, the log repeats the entry.
        """
        start, end = expiry.partition_bounds(self._hosted.partition_id)
        self._context.store.delete_range("expiries", start, end)
        return [each for each in operations if each[0] != "expiries"]

    def shorten_log(self) -> None:
        """Compact the log as for a table that is being filled, keeping nothing for snapshots."""
        self._kept.clear()
        self._compact(self._hosted.log.applied, is_being_filled=True)

    def _note_growth(self, applied: int, *, is_being_filled: bool) -> None:
        grown = self.sizes.mark(applied)
        self._context.on_log_grown(grown)
        self._grown_bytes += grown
        if self._grown_bytes >= self._context.settings.compact_every_bytes:
            self._compact(applied, is_being_filled=is_being_filled)

    def _compact(self, applied: int, *, is_being_filled: bool) -> None:
        """Delete old entries that no reachable peer and no snapshot under way needs."""
        raft, settings = self._hosted.raft, self._context.settings
        self._compacted_at, self._grown_bytes = applied, 0
        replicated = raft.applied_and_replicated()
        to = max(
            applied - settings.log_entries_kept,
            min(self.sizes.cut_for(settings.log_bytes_kept), replicated),
            self.sizes.cut_for(settings.absent_peer_bytes_kept),
        )
        if is_being_filled:
            to = max(to, replicated - FILLING_ENTRIES_KEPT)
        self.compact_to(min(to, raft.compaction_limit()))

    def compact_to(self, to: int) -> None:
        """Delete the applied entries up to `to`, except those that a snapshot under way needs."""
        hosted = self._hosted
        to = min(to, hosted.log.first_index() + FORGOTTEN_ENTRIES_MAX)
        if self._kept:
            now, before = self._context.now(), hosted.log.first_index() - 1
            kept = self._kept.items()
            self._kept = {peer: it for peer, it in kept if it[0] >= before and it[1] > now}
            to = min([to, *[since for since, _ in self._kept.values()]])
        if to >= hosted.log.first_index():
            hosted.raft.compact(to)
            self.sizes.compacted(to)
            self._context.store.write(hosted.log.compact(to), sync=False)
