"""Applies a replicated batch at a leader: writes the winners, and records the conflicts."""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import replace

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.full_disk import check_following_write
from stator_core.engine.partitions.partition import point_reads_at
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import ServiceUnavailable
from stator_core.exposition import Family
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import Head, Write
from stator_core.features.global_tables.replicated_writes import (
    beaten_by,
    evaluate_winner,
    is_outdated_expiry,
    overruling_writes,
)
from stator_core.model.keys import keys
from stator_core.model.tables.replication import region_number
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.disk_reads.misses import PointRead
from stator_node.engine.transactions.step_runner import run_step
from stator_node.features.global_tables.replication.progress import Conflict
from stator_node.interfaces import Clock
from stator_node.pending import Pending, then

CONFLICT_SECONDS = 3_600
CONFLICT_BYTES_MAX = 8 << 20  # of all tables together
CONFLICT_OVERHEAD_BYTES = 800  # Python's objects around a key
CONFLICTS_MAX = 1_000  # listed for each table


def reads_of(table: Table, writes: Sequence[Write]) -> Iterator[PointRead]:
    """Yield the keys that `BatchApplier.take` may read from the store."""
    for write in writes:
        yield from point_reads_at(table, batches.stored_key(table, write))


class BatchApplier:
    """Applies other Regions' batches, and remembers the conflicts. A process has one."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._counts: Counter[tuple[str, str]] = Counter()
        self._recent: dict[int, deque[Conflict]] = defaultdict(deque)
        self._recent_bytes = 0

    def take(
        self, executor: ItemExecutor, table: Table, head: Head, writes: Sequence[Write]
    ) -> Pending[bytes]:
        """Apply a batch, and return the numbers of its winners as JSON.

        Raises, or fails with, DynamoDBError.
        """
        _, replication = batches.admitted(table, head)
        check_following_write(executor.commit.space)
        own, now = region_number(replication.region), self._clock.now()
        conflicts: list[Conflict] = []

        def step(write_view: WriteView) -> bytes:
            view, winners = replace(write_view.view, is_promised=True), []
            for number, write in enumerate(writes):
                key = batches.stored_key(table, write)
                stored = view.item(key)
                beaten = beaten_by(write, key, stored, view, replication)
                if beaten is not None:
                    winners.append(number)
                if beaten is None or head.is_offer:
                    continue
                stamp = write_view.stamp()
                if stored and is_outdated_expiry(table, head, write, key, stored):
                    executor.stage(overruling_writes(table, write, key, stored, view, stamp))
                    continue
                done = evaluate_winner(table, write, key, stored, view, stamp)
                beside = done.beside
                if table.is_being_filled:  # Like a file, it leaves no record and no index entry.
                    beside = [each for each in beside if each[0] == "transactions"]
                executor.stage([("items", key, done.value), *beside])
                if table.strong is None:  # Counted, never throttled: it is written elsewhere.
                    for budget, _, units in executor.meters.of(table).costs(done, view):
                        budget.count(units)
                if beaten.is_lost and beaten.version[1] == own:
                    shown = keys.stored_key_attributes(table, None, key)
                    lost, won = (
                        milliseconds_of(each.version[0]) / 1000 for each in (beaten, write)
                    )
                    conflicts.append(Conflict(now, shown, lost, won, head.source_region))
                if write_view.is_step_full() and table.strong is None and write is not writes[-1]:
                    return b""  # The sender repeats the batch, and these writes are passed over.
            return orjson.dumps(winners)

        def durable(answer: bytes) -> bytes:
            self._counts[table.name, head.source_region] += len(conflicts)
            if conflicts:
                self._remember(table.identifier, conflicts)
            if not answer:
                raise ServiceUnavailable("The batch replaces large items, and is taken in parts")
            return answer

        return then(run_step(executor, (table,), step), durable)

    def _remember(self, identifier: int, conflicts: list[Conflict]) -> None:
        """Keep the newest conflicts. If they take too much memory, the longest list gives way."""
        recent = self._recent[identifier]
        recent += conflicts
        self._recent_bytes += sum(map(_size_of, conflicts))
        while len(recent) > CONFLICTS_MAX:
            self._recent_bytes -= _size_of(recent.popleft())
        while self._recent_bytes > CONFLICT_BYTES_MAX:
            of_table, longest = max(self._recent.items(), key=lambda each: len(each[1]))
            for _ in range(1 + len(longest) // 8):
                self._recent_bytes -= _size_of(longest.popleft())
            if not longest:
                del self._recent[of_table]

    def conflicts(self, identifier: int) -> list[Conflict]:
        since = self._clock.now() - CONFLICT_SECONDS
        return [each for each in reversed(self._recent.get(identifier, ())) if each.time >= since]

    def family(self) -> Family:
        samples = [
            ({"table": table, "winning_region": region}, count)
            for (table, region), count in self._counts.items()
        ]
        said = "writes of this Region that a concurrent one has replaced"
        return Family("stator_replication_conflicts_total", "counter", said, samples)


def _size_of(conflict: Conflict) -> int:
    return CONFLICT_OVERHEAD_BYTES + len(orjson.dumps(conflict.key))
