"""Runs one step of a transaction on a replica, and answers once its writes are durable.

Used by both engines. Invariant: a refusal waits for the commit like a success, because it may
reveal writes in flight, and in a cluster only the commit proves that this replica still led.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from stator_core.capacity import read_units
from stator_core.engine.partitions.partition import point_reads
from stator_core.engine.throttling.bill import Bill
from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.limits import READ_UNIT_BYTES, TRANSACTION_BYTES_MAX
from stator_core.model.formats import item_format
from stator_core.model.formats.item_format import StoredItem
from stator_core.model.formats.transaction_format import ANCHOR_BYTES
from stator_core.model.tables.table import Table
from stator_core.requests.transactions.actions import (
    RESPONSE_TOO_LARGE,
    Action,
    cancelled,
    reason_of,
)
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.disk_reads.misses import PointRead
from stator_node.engine.operations.transactions import Found
from stator_node.interfaces import ItemStore
from stator_node.pending import Pending, as_pending, then


def run_step(
    executor: ItemExecutor, tables: Iterable[Table], step: Callable[[WriteView], bytes]
) -> Pending[bytes]:
    """Run `step`, which stages its writes and returns the answer or raises DynamoDBError."""
    write_view = executor.write_view()
    answer: bytes | DynamoDBError
    try:
        answer = step(write_view)
    except DynamoDBError as error:
        answer = error
    except STORAGE_ERRORS as error:
        raise for_client(error, tables) from None
    return executor.commit.answer_after(executor.commit.collecting, answer)


def need_reads(
    executor: ItemExecutor, actions: Iterable[Action], records: Iterable[bytes] = ()
) -> None:
    """Raise NotInMemory if the actions' items or these records would be read from the disk."""
    if (disk := executor.disk_reads).is_checking:
        reads: list[PointRead] = [("transactions", key) for key in records]
        for each in actions:
            reads += point_reads(each.table, each.request, each.key, needs_item=True)
        disk.need(reads)


def read_together(
    executor: ItemExecutor, items: Sequence[tuple[Table, bytes]]
) -> Pending[list[Found]]:
    """Read and charge items that all lie in this store, once what the read can see is durable."""
    if (disk := executor.disk_reads).is_checking:
        disk.need([("items", key) for _, key in items])
    durable = executor.read_durable([key[:ANCHOR_BYTES] for _, key in items], bytes)
    if isinstance(durable, bytes):
        return as_pending(_read_and_charge(executor, items))
    return then(durable, lambda _: _read_and_charge(executor, items))


def _read_and_charge(executor: ItemExecutor, items: Sequence[tuple[Table, bytes]]) -> list[Found]:
    found = read_items(executor.store, items)
    if any(refusals := charge_reads(executor, items, found)):
        raise cancelled([None if each is None else reason_of(each) for each in refusals])
    return [None if each is None else (each[0], each.size) for each in found]


def read_items(store: ItemStore, items: Sequence[tuple[Table, bytes]]) -> list[StoredItem | None]:
    """Return the items that are stored under these keys now. Raises DynamoDBError."""
    found: list[StoredItem | None] = []
    size = 0
    for table, key in items:
        try:
            stored = store.get(key)
            item = None if stored is None else item_format.read(key, stored)
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None
        size += item.size if item else 0
        check_read_size(size)
        found.append(item)
    return found


def charge_reads(
    executor: ItemExecutor, items: Sequence[tuple[Table, bytes]], found: Sequence[StoredItem | None]
) -> list[DynamoDBError | None]:
    """Charge the reads, and return each one's throttling error or None. Any error charges none."""
    bill, refusals = Bill(executor.meters.of), list[DynamoDBError | None]()
    for (table, key), item in zip(items, found, strict=True):
        try:
            bill.read(table, key, item.size if item else 0)
            refusals.append(None)
            if item and item.size > READ_UNIT_BYTES:
                executor.on_large_read(key, read_units(item.size, True))
        except THROTTLED as error:
            refusals.append(error)
    bill.settle()
    return refusals


def check_read_size(size: int) -> None:
    if size > TRANSACTION_BYTES_MAX:
        raise ValidationException(RESPONSE_TOO_LARGE)
