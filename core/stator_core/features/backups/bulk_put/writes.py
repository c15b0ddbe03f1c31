"""The writes of a bulk put at a partition, what each has used, and their messages, version 1.

    request   {"version": 1, "puts": [[record, name in hexadecimal], …],
               "positions": [one for each put, in hexadecimal], "marks": [likewise]}
    answer    [[units, usage, fault, old item], …], of the first so many puts, and at least one

Invariant: a record is judged once. Its outcome is stored with its write, in a memo of a series
(`transactions/series.py`). A repeat is told that outcome and writes nothing, so it neither replaces
a client's later write nor fails on the item that it wrote itself.

A memo for each batch would not do, because a split divides batches again. Nor would the item's
timestamp, because a deleted item has none.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from hashlib import blake2b
from typing import Final, NamedTuple

import orjson

from stator_core import capacity
from stator_core.engine.partitions.partition import evaluate_write, point_reads
from stator_core.engine.transactions import series, steps
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import (
    ConditionalCheckFailedException,
    ItemCollectionSizeLimitExceededException,
    ValidationException,
)
from stator_core.features.backups.bulk_put.records import Record, fault_of, request_of
from stator_core.limits import WRITE_UNIT_BYTES
from stator_core.model.feeds.indexes import IndexChange, size_in_units
from stator_core.model.formats.entry_format import StoredFamily, StoredWrite
from stator_core.model.formats.transaction_format import (
    ANCHOR_BYTES,
    DIGEST_BYTES,
    MEMO,
)
from stator_core.model.keys.keys import item_key
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.members.return_values import CONDITION_FAILED

VERSION: Final = 1
ANSWER_BYTES_MAX: Final = 1 << 20  # An answer ends with the old item that takes it past this size.
TABLE: Final = "Table"
VECTORS: Final = "VectorIndexes"
# These low bits of a position count an object's records, and the bits above count the objects.
INDEX_BITS: Final = 48
_COUNTED_BEFORE: Final = b"[0,{}]"

# Bytes by `TABLE`, or by BulkOperationUsage's member for a kind of index, a space and its name.
Usage = dict[str, int]


class Put(NamedTuple):
    """A valid record with its stored key. `name` is that of `name_of`."""

    key: bytes
    request: PutItem
    record: Record
    name: bytes
    position: bytes


class Request(NamedTuple):
    """Records for one partition, and the marks that it is to store before it writes them."""

    puts: Sequence[Put]
    marks: Sequence[bytes]


class Outcome(NamedTuple):
    """The outcome of one record.

    `units` count against MaxWriteRequestUnits, and `old` is the item on which a condition failed.
    """

    units: int
    usage: Usage
    fault: str = ""
    old: Item | None = None

    @property
    def is_error(self) -> bool:
        return self.fault not in ("", CONDITION_FAILED)


def name_of(operation: str, object_name: str, index: int) -> bytes:
    """Return the name of a record's memo, which is the same in every try."""
    return blake2b(orjson.dumps((operation, object_name, index)), digest_size=DIGEST_BYTES).digest()


def series_of(plan: str, share: int) -> bytes:
    """Return the series of one share's records."""
    return blake2b(orjson.dumps((plan, share)), digest_size=series.SERIES_BYTES).digest()


def encode(request: Request) -> bytes:
    return orjson.dumps(
        {
            "version": VERSION,
            "puts": [(each.record, each.name.hex()) for each in request.puts],
            "positions": [each.position.hex() for each in request.puts],
            "marks": [each.hex() for each in request.marks],
        }
    )


def decode(table: Table, body: bytes) -> Request:
    """Decode a request of a bulk put. Raises ValueError."""
    asked = orjson.loads(body)
    if asked["version"] != VERSION:
        raise ValueError(f"a bulk put has version {asked['version']}, this code reads {VERSION}")
    puts = []
    for (record, name), position in zip(asked["puts"], asked["positions"], strict=True):
        request = request_of(record, table.name)
        key = item_key(table, request.item)
        puts.append(Put(key, request, record, bytes.fromhex(name), bytes.fromhex(position)))
    return Request(puts, [bytes.fromhex(each) for each in asked["marks"]])


def outcomes_of(answer: bytes) -> list[Outcome]:
    return [Outcome(*each) for each in orjson.loads(answer)]


def write(
    table: Table,
    request: Request,
    anchor: bytes,
    stage: Callable[[Sequence[StoredWrite]], None],
    write_view: WriteView,
) -> bytes:
    """Write a request's records, and return the answer.

    Each write is staged before the next is evaluated, and no meter is charged. The partition's
    range begins at `anchor`.
    """
    for mark in request.marks:
        if marking := series.marking(anchor, mark, write_view):
            stage(marking)
    named = {put.position[: series.SERIES_BYTES] for put in request.puts}
    marks = {each: series.stored_mark(anchor, each, write_view) for each in named}
    told, size = [], 0
    for put in request.puts:
        memo_key = _memo_key(put)
        if (memo := steps.remembered(memo_key, write_view)) is not None:
            answer = memo.answer
        elif put.position < marks[put.position[: series.SERIES_BYTES]]:
            answer = _COUNTED_BEFORE  # Its memo is gone, because another worker has got beyond it.
        else:
            writes, answer = _evaluated(table, put.request, write_view)
            stage([*writes, series.remembering(memo_key, put.position, answer, write_view)])
        told.append(answer)
        if (size := size + len(answer)) > ANSWER_BYTES_MAX or write_view.is_step_full():
            break
    return b"[%b]" % b",".join(told)


def reads_of(table: Table, request: Request, anchor: bytes) -> Iterator[tuple[StoredFamily, bytes]]:
    """Yield the keys that `write` may read, so that they can be brought into memory first."""
    positions = (*request.marks, *(put.position for put in request.puts))
    for named in dict.fromkeys(each[: series.SERIES_BYTES] for each in positions):
        yield "transactions", series.mark_key(anchor, named)
    for put in request.puts:
        yield "transactions", _memo_key(put)
        yield from point_reads(table, put.request, put.key, needs_item=False)


def _memo_key(put: Put) -> bytes:
    return MEMO + put.key[:ANCHOR_BYTES] + put.name


def _evaluated(
    table: Table, request: PutItem, write_view: WriteView
) -> tuple[list[StoredWrite], bytes]:
    """Evaluate one record, and return its writes and its outcome as JSON."""
    try:
        request.check(table)
        evaluation = evaluate_write(table, request, write_view.view, write_view.stamp())
    except ConditionalCheckFailedException as failure:
        old = failure.members.get("Item")
        size = 0 if old is None else max(size_in_units(table, each) for each in (old, request.item))
        return [], orjson.dumps((*_used(size, ()), CONDITION_FAILED, old))
    except (ValidationException, ItemCollectionSizeLimitExceededException) as error:
        return [], orjson.dumps((0, {}, fault_of(error)))
    size = size_in_units(table, request.item) if table.vector_indexes else request.item_size
    return steps.writes_of(evaluation), orjson.dumps(_used(size, evaluation.index_changes))


def _used(size: int, changes: Sequence[IndexChange]) -> tuple[int, Usage]:
    """Return the units and bytes that a write has used.

    Bytes are not rounded up to whole KB, but each write counts as at least one KB.
    """
    units, usage = capacity.write_units(0, size), {TABLE: max(size, WRITE_UNIT_BYTES)}
    for change in changes:
        if change.index.vector is not None:  # It takes no units.
            for name, used in capacity.vector_write_bytes([change]).items():
                usage[f"{VECTORS} {name}"] = int(used)
            continue
        kind = "GlobalSecondaryIndexes" if change.index.is_global else "LocalSecondaryIndexes"
        written = max(change.entry_size or change.old_entry_size, WRITE_UNIT_BYTES)
        removed = max(change.old_entry_size, WRITE_UNIT_BYTES) if change.key_changed else 0
        usage[f"{kind} {change.index.name}"] = written + removed
        units += capacity.index_write_units(change)
    return int(units), usage
