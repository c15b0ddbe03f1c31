"""The writes of a bulk put at a partition, what each has used, and their messages, version 1.

    request   {"version": 1, "puts": [[record, name in hexadecimal], …]}
    answer    [[units, usage, fault, old item], …], of the first so many puts, and at least one

Invariant: a record with a condition is remembered with its write, as a client's token is. So for
ten minutes a repeat is told what the first try did, and does not fail on the item that it wrote.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from hashlib import blake2b
from typing import Final, NamedTuple

import orjson

from stator_core import capacity
from stator_core.engine.partitions.partition import evaluate_write
from stator_core.engine.transactions import steps
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import (
    ConditionalCheckFailedException,
    ItemCollectionSizeLimitExceededException,
    ValidationException,
)
from stator_core.features.backups.bulk_put.records import Record, fault_of, request_of
from stator_core.limits import WRITE_UNIT_BYTES
from stator_core.model.feeds.indexes import IndexChange, size_in_units
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, DIGEST_BYTES, MEMO
from stator_core.model.keys.keys import item_key
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.members.return_values import CONDITION_FAILED

VERSION: Final = 1
ANSWER_BYTES_MAX: Final = 1 << 20  # of old items. The one that passes it is the last.
TABLE: Final = "Table"
VECTORS: Final = "VectorIndexes"

# Bytes by `TABLE`, or by BulkOperationUsage's member for a kind of index, a space and its name.
Usage = dict[str, int]


class Put(NamedTuple):
    """A valid record with its stored key. `name` is that of `name_of`, if it has a condition."""

    key: bytes
    request: PutItem
    record: Record
    name: bytes = b""


class Outcome(NamedTuple):
    """`units` count against MaxWriteRequestUnits. `old` is the item that a condition failed on."""

    units: int
    usage: Usage
    fault: str = ""
    old: Item | None = None

    @property
    def is_error(self) -> bool:
        return self.fault not in ("", CONDITION_FAILED)


def name_of(operation: str, object_name: str, index: int) -> bytes:
    """The same in every try."""
    return blake2b(orjson.dumps((operation, object_name, index)), digest_size=DIGEST_BYTES).digest()


def encode(puts: Iterable[Put]) -> bytes:
    return orjson.dumps({"version": VERSION, "puts": [(e.record, e.name.hex()) for e in puts]})


def decode(table: Table, body: bytes) -> list[Put]:
    """Raises ValueError."""
    asked = orjson.loads(body)
    if asked["version"] != VERSION:
        raise ValueError(f"a bulk put has version {asked['version']}, this code reads {VERSION}")
    puts = []
    for record, name in asked["puts"]:
        request = request_of(record, table.name)
        puts.append(Put(item_key(table, request.item), request, record, bytes.fromhex(name)))
    return puts


def outcomes_of(answer: bytes) -> list[Outcome]:
    return [Outcome(*each) for each in orjson.loads(answer)]


def write(
    table: Table,
    puts: Sequence[Put],
    stage: Callable[[Sequence[StoredWrite]], None],
    write_view: WriteView,
) -> bytes:
    """Stages each write before it evaluates the next, and returns the answer. No meter is asked."""
    told, size = [], 0
    for put in puts:
        told.append(_write(table, put, stage, write_view))
        if (size := size + len(told[-1])) > ANSWER_BYTES_MAX:
            break
    return b"[%b]" % b",".join(told)


def _write(
    table: Table, put: Put, stage: Callable[[Sequence[StoredWrite]], None], write_view: WriteView
) -> bytes:
    request, memo_key = put.request, MEMO + put.key[:ANCHOR_BYTES] + put.name
    if put.name and (memo := steps.remembered(memo_key, write_view)) is not None:
        return memo.answer
    try:
        request.check(table)
        evaluation = evaluate_write(table, request, write_view.view, write_view.stamp())
    except ConditionalCheckFailedException as failure:
        old = failure.members.get("Item")
        size = 0 if old is None else max(size_in_units(table, each) for each in (old, request.item))
        return orjson.dumps((*_used(size, ()), CONDITION_FAILED, old))
    except (ValidationException, ItemCollectionSizeLimitExceededException) as error:
        return orjson.dumps((0, {}, fault_of(error)))
    size = size_in_units(table, request.item) if table.vector_indexes else request.item_size
    answer = orjson.dumps(_used(size, evaluation.index_changes))
    writes = steps.writes_of(evaluation)
    stage([*writes, steps.remembering(memo_key, answer, write_view)] if put.name else writes)
    return answer


def _used(size: int, changes: Sequence[IndexChange]) -> tuple[int, Usage]:
    """Bytes are not rounded to a KB, but each write counts at least one."""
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
