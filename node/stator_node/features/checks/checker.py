"""Takes one table's check forward by a round: finds suspects, rules out lag, and repairs.

Regions are compared as `__init__.py` describes for an index: an item differs only if it has stayed
as it was in both, while every Region delivered its changes. Nothing is repaired there.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from stator_core.engine.partitions.state import index_consumer
from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.checks import entries
from stator_core.features.checks.entries import Observation
from stator_core.features.checks.records import Check
from stator_core.features.checks.spans import Span
from stator_core.model.feeds.index_entries import LAG_SECONDS_MAX, TOMBSTONE_SECONDS
from stator_core.model.tables.table import Table
from stator_node.features.checks.calls import Calls, Marks, Scanned
from stator_node.features.checks.regions import OWN, Regions
from stator_node.interfaces import Clock
from stator_node.pending import doubling_pauses, side_by_side

ROUND_SECONDS: Final = 2.0  # of reading, after which the progress is stored
SUSPECT_BYTES_MAX: Final = 32 << 10  # A round ends early once its suspects' keys take this much.
DELIVERY_SECONDS_MAX: Final = 2 * LAG_SECONDS_MAX
# The comparisons of a step. An entry does not show its item's size, so this follows their duration.
FIRST_LIMIT, LIMIT_MAX = 32, 128
QUICK_SECONDS, SLOW_SECONDS = 1.0, 2.0

Pair = tuple[Observation, Observation]  # of one item: here, and in another Region


class Checker:
    def __init__(self, calls: Calls, regions: Regions, clock: Clock, lanes: int) -> None:
        """`lanes` is how many spans are read at a time."""
        self._calls = calls
        self._regions = regions
        self._clock = clock
        self._lanes = lanes
        self._limit = FIRST_LIMIT

    async def round(self, table: Table, check: Check) -> Check:
        """Make the repairs that are owed, or else read on. Raises DynamoDBError."""
        try:
            if check.repairs:
                return await self._repair(table, check)
            return await self._compare(table, check) if check.spans else check
        except DynamoDBError:
            self._limit = max(1, self._limit // 4)
            raise

    async def _repair(self, table: Table, check: Check) -> Check:
        began, part = self._clock.monotonic(), check.repairs[: self._limit]
        await self._calls.at_keys(table, "reset", part)
        await self._calls.at_items(table, "rewrite", part)
        self._adapt(began)
        return replace(check, repairs=check.repairs[len(part) :])

    async def _compare(self, table: Table, check: Check) -> Check:
        began_at, region = self._clock.now(), check.spans[0].region
        check, suspects = await self._read_on(table, check, region)
        if region:
            count = await self._count_different(table, check, region, suspects)
            return replace(check, regions=check.regions | {region: check.regions[region] + count})
        faults = await self._confirm(table, suspects)
        if faults and self._clock.now() - began_at > TOMBSTONE_SECONDS / 2:
            # A swept tombstone could hide that an entry has come and gone.
            raise ServiceUnavailable("The clock has jumped, or this process was paused")
        return check.with_faults(table, faults)

    async def _read_on(
        self, table: Table, check: Check, region: str
    ) -> tuple[Check, list[Observation]]:
        """Read spans of this Region, or of none, for a round. Return the progress and suspects."""
        suspects: dict[bytes, Observation] = {}
        first, ends_at = check, self._clock.monotonic() + ROUND_SECONDS
        while spans := [each for each in check.spans[: self._lanes] if each.region == region]:
            began = self._clock.monotonic()
            try:
                steps = await side_by_side(self._scan(table, check, each) for each in spans)
            except DynamoDBError:
                if check is first:
                    raise
                break  # The progress is kept. If the error lasts, the next round raises it.
            self._adapt(began)
            left = [it for of, by in zip(spans, steps, strict=True) for it in of.after(by.reached)]
            compared = check.compared + sum(each.compared for each in steps)
            check = replace(check, spans=(*left, *check.spans[len(spans) :]), compared=compared)
            suspects |= {each.key: each for step in steps for each in step.found}
            if not check.is_requested:  # Nobody waits, so even an idle server keeps time to spare.
                await asyncio.sleep(self._clock.monotonic() - began)
            if self._clock.monotonic() > ends_at or sum(map(len, suspects)) > SUSPECT_BYTES_MAX:
                break
        return check, [*suspects.values()]

    async def _scan(self, table: Table, check: Check, span: Span) -> Scanned:
        if not span.region:
            return await self._calls.scan(table, span, check.indexes.values(), self._limit)
        own, other = await side_by_side(
            self._regions.scan(table, each, span, self._limit) for each in (OWN, span.region)
        )
        reached = own.reached.shared_with(other.reached)
        here, there = (
            {Observation(it.key, it.digest) for it in each.found if it.key < reached.following}
            for each in (own, other)
        )
        return Scanned(sorted(here ^ there), len(here), reached)

    async def _confirm(self, table: Table, suspects: list[Observation]) -> list[Observation]:
        """Return the suspect entries that lag does not explain."""
        concerned = {entries.index_identifier(table, each.key) for each in suspects}
        fed = [each for each in table.global_indexes if each.identifier in concerned]
        if not (fed and self._calls.feeds_indexes):
            return suspects

        async def unchanged(part: Sequence[Observation]) -> list[Observation]:
            later = {it.key: it for it in await self._calls.at_keys(table, "read_entries", part)}
            return [each for each in part if each.still_holds(later[each.key])]

        consumers = [index_consumer(each.identifier) for each in fed]
        is_delivered = partial(self._calls.is_delivered, table, consumers, Marks())
        behind = f"Index {' or '.join(each.name for each in fed)} is too far behind its table"
        return await self._outlasting(suspects, unchanged, is_delivered, behind)

    async def _count_different(
        self, table: Table, check: Check, region: str, suspects: list[Observation]
    ) -> int:
        async def read(keys: list[bytes]) -> list[Pair]:
            both = await side_by_side(self._regions.read(table, it, keys) for it in (OWN, region))
            return [*zip(sorted(both[0]), sorted(both[1]), strict=True)]

        async def unchanged(part: Sequence[Pair]) -> list[Pair]:
            later = zip(part, await read([own.key for own, _ in part]), strict=True)
            return [pair for pair, now in later if all(map(Observation.still_holds, pair, now))]

        async def is_delivered(marks: dict[str, Marks]) -> bool:
            asked = (self._regions.is_delivered(table, *each) for each in marks.items())
            return all(await side_by_side(asked))

        pairs: list[Pair] = []
        for part in self._parts(sorted(each.key for each in suspects)):
            pairs += [it for it in await read([*part]) if it[0].digest != it[1].digest]
        behind = "Replication between the Regions is paused, behind, or in a repair round"
        # A strong table needs no tombstones. The second wait shows an item that has come and gone
        # in one Region, by its deletion in the other.
        for _ in range(2 if table.strong else 1):
            marks = {each: Marks() for each in (OWN, *check.regions)}
            pairs = await self._outlasting(pairs, unchanged, partial(is_delivered, marks), behind)
        return len(pairs)

    async def _outlasting[T](
        self,
        suspects: list[T],
        unchanged: Callable[[Sequence[T]], Awaitable[list[T]]],
        is_delivered: Callable[[], Awaitable[bool]],
        behind: str,
    ) -> list[T]:
        """Return the suspects that are unchanged once all changes until now have been delivered."""
        deadline, is_final = self._clock.monotonic() + DELIVERY_SECONDS_MAX, False
        pauses = doubling_pauses(0.02, 1.0)
        while True:
            suspects = [each for part in self._parts(suspects) for each in await unchanged(part)]
            if is_final or not suspects:
                return suspects
            if not (is_final := await is_delivered()):
                if self._clock.monotonic() > deadline:
                    raise ServiceUnavailable(behind)
                await asyncio.sleep(next(pauses))

    def _parts[T](self, rows: Sequence[T]) -> Iterator[Sequence[T]]:
        return (rows[at : at + self._limit] for at in range(0, len(rows), self._limit))

    def _adapt(self, began: float) -> None:
        if (seconds := self._clock.monotonic() - began) < QUICK_SECONDS:
            self._limit = min(2 * self._limit, LIMIT_MAX)
        elif seconds > SLOW_SECONDS:
            self._limit = max(1, self._limit // 2)
