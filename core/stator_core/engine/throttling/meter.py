"""The meter of a table in one process: it admits requests, and charges them as DynamoDB counts.

`ItemExecutor` calls it for clients' requests, after their checks and before anything is staged. A
request that is not admitted raises an error of `refusals.py`. A meter that does not enforce raises
nothing: it counts the refusal, and takes no units for a request that would not have run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from stator_core import capacity
from stator_core.engine.partitions.partition import Evaluation, View, WriteRequest, evaluate_write
from stator_core.engine.throttling.allowance import Allowance, Limit, allowance
from stator_core.engine.throttling.bucket import Bucket
from stator_core.engine.throttling.budget import Budget, PartOf, VectorBudget
from stator_core.engine.throttling.refusals import refusal
from stator_core.errors import ConditionalCheckFailedException, DynamoDBError
from stator_core.limits import ITEM_SIZE_BYTES_MAX, READ_UNIT_BYTES
from stator_core.model.formats.item_format import size_of
from stator_core.model.keys import keys
from stator_core.model.tables.table import Index, Table

# A global index or None, a stored key or a Query's partition key, is_write, units, is_throttled.
Watcher = Callable[[str | None, bytes, bool, float, bool], None]
Cost = tuple[Budget, bytes, float]  # with the key and the units
# The identifier of the table or index whose partitions spend it, the index's name or "", is_write.
BucketName = tuple[int, str, bool]
ACCOUNT: Final = 0  # No client's table has this identifier.
ATTEMPTS_KEPT: Final = 1_024


class Meter:
    """The budgets of a table and its global indexes. `buckets` finds or makes a name's bucket."""

    def __init__(
        self,
        table: Table,
        buckets: Callable[[BucketName, Allowance], Bucket],
        accounts: tuple[Bucket, Bucket],
        now: Callable[[], float],
        *,
        enforces: bool,
        part_of: PartOf | None = None,
    ) -> None:
        self._part_of = part_of
        self._buckets = buckets
        self._accounts = accounts
        self._now = now
        self.enforces = enforces
        self.budgets: dict[BucketName, Budget] = {}
        self.vector_budgets: dict[str, Budget] = {}  # by the name of the index
        self.watcher: Watcher | None = None
        self.failed_conditions = 0
        self.expired_items = 0
        self._attempts: dict[bytes, None] = {}
        self.describe(table)

    def describe(self, table: Table) -> None:
        """Adopt a new description of the table. Budgets that remain keep their counts."""
        self.table, before, self.budgets = table, self.budgets, {}
        for name, index in budgets_of(table):
            is_write = name[2]
            bucket = self._buckets(name, allowance(table, index, is_write))
            known = before.get(name)
            budget = known or Budget(name[1] or None, is_write, bucket, self._accounts[is_write])
            budget.allowed_anew()
            budget.part_of = self._part_of if index is not None and is_write else None
            self.budgets[name] = budget
        self.reads = self.budgets[table.identifier, "", False]
        self.writes = self.budgets[table.identifier, "", True]
        self.vector_budgets = {
            each.name: self.vector_budgets.get(each.name)
            or VectorBudget(each.name, True, self.writes.bucket, self._accounts[True])
            for each in table.vector_indexes
        }

    # One item.

    def read(self, key: bytes, stored: bytes | None, is_consistent: bool) -> None:
        """Admit and charge the read of an item, as it is stored."""
        if stored is None or len(stored) <= READ_UNIT_BYTES:  # Its size is less than its JSON.
            self.take(self.reads, key, 1.0 if is_consistent else 0.5)
        else:
            self.take(self.reads, key, capacity.read_units(_size(stored), is_consistent))

    def evaluate(self, table: Table, request: WriteRequest, view: View, stamp: int) -> Evaluation:
        """Evaluate, admit and charge a write. Throttling is reported before a false condition.

        A global index throttles only the writes that would change it.
        """
        try:
            done = evaluate_write(table, request, view, stamp)
        except DynamoDBError as error:
            self.failed(keys.item_key(table, request.key_item()), view, error)
            raise
        if table.is_plain:
            self.write(done.key, done.size, view.item)
        elif done.index_changes:
            self.take_all(self.costs(done, view))
        else:
            self.take(self.writes, done.key, capacity.write_units(0, done.size))
        return done

    def write(self, key: bytes, size: int, item: Callable[[bytes], bytes | None]) -> None:
        """Admit and charge a write to a table without indexes. `item` reads the old item.

        That read may need the disk, so it is skipped when nothing is enforced.
        """
        before = _size(item(key)) if self.enforces else 0
        self.take(self.writes, key, capacity.write_units(before, size))

    def failed(self, key: bytes, view: View, error: DynamoDBError) -> None:
        """Admit and charge a write that has failed on its item, as by a false condition."""
        self.take(*self.cost_of_failure(key, view))
        self.failed_conditions += isinstance(error, ConditionalCheckFailedException)

    def take_all(self, costs: Sequence[Cost]) -> None:
        """Admit and charge all, or none."""
        for budget, key, _ in costs:
            self.admit(budget, key)
        for cost in costs:
            self.charge(*cost)

    def take(self, budget: Budget, key: bytes, units: float) -> None:
        """Admit and charge in one call, for the hot path."""
        now = self._now()
        limit = budget.short_of(key, now)
        if limit is None:
            budget.spend(key, units, now)
        else:
            self._refuse(budget, key, limit)
        budget.count(units)
        if self.watcher is not None:
            self.watcher(budget.index, key, budget.is_write, units, False)

    # What is admitted first and charged later: pages and transactions.

    def admit(self, budget: Budget, key: bytes) -> None:
        limit = budget.short_of(key, self._now())
        if limit is not None:
            self._refuse(budget, key, limit)

    def charge(self, budget: Budget, key: bytes, units: float) -> None:
        now = self._now()
        if self.enforces or budget.short_of(key, now) is None:
            budget.spend(key, units, now)
        budget.count(units)
        if self.watcher is not None and key:
            self.watcher(budget.index, key, budget.is_write, units, False)

    def reads_of(self, index: Index | None) -> Budget:
        """Return the read budget of a global index, or else the table's."""
        if index is None or not index.is_global:
            return self.reads
        return self.budgets[index.identifier, index.name, False]

    def costs(self, done: Evaluation, view: View, rounds: int = 1) -> list[Cost]:
        """Return the cost to the table, with its local indexes, and then to each global index.

        A transaction writes its item in two `rounds`, and index entries once.
        """
        before = _size(view.item(done.key)) if self.enforces and self.table.is_plain else 0
        own, costs = rounds * capacity.write_units(before, done.size), []
        for change in done.index_changes:
            if change.index.vector is not None:
                written = capacity.vector_entry_bytes(change)
                costs.append((self.vector_budgets[change.index.name], b"", written))
                continue
            units = capacity.index_write_units(change)
            if change.index.is_global:
                budget = self.budgets[self.table.identifier, change.index.name, True]
                costs.append((budget, change.put_key or change.removed_key or b"", units))
            else:
                own += units
        return [(self.writes, done.key, own), *costs]

    def cost_of_failure(self, key: bytes, view: View, rounds: int = 1) -> Cost:
        return self.writes, key, rounds * capacity.write_units(_size(view.item(key)), 0)

    def has_admitted(self, attempt: bytes) -> bool:
        """Return whether a step of this attempt was charged here. Its next is not throttled."""
        return attempt in self._attempts

    def note_attempt(self, attempt: bytes) -> None:
        self._attempts[attempt] = None
        if len(self._attempts) > ATTEMPTS_KEPT:
            del self._attempts[next(iter(self._attempts))]

    def _refuse(self, budget: Budget, key: bytes, limit: Limit) -> None:
        budget.refusals[limit] += 1
        if self.enforces:
            if self.watcher is not None and key:
                self.watcher(budget.index, key, budget.is_write, 0.0, True)
            raise refusal(self.table, budget.index, budget.is_write, limit)


def _size(stored: bytes | None) -> int:
    """Return an item's size from its unchecked header, since a put replaces a damaged item too."""
    return 0 if stored is None else min(size_of(stored), ITEM_SIZE_BYTES_MAX)


def budgets_of(table: Table) -> Iterator[tuple[BucketName, Index | None]]:
    """Yield a table's budgets. An index is read at its own partitions, written at its table's."""
    for index in (None, *table.global_secondary_indexes):
        name = "" if index is None else index.name
        yield ((index or table).identifier, name, False), index
        yield (table.identifier, name, True), index
