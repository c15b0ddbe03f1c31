"""What a request costs in capacity units, and how an answer says so.

In: sizes of items in bytes and the changes of `indexes.py`. Out: units (floats, as DynamoDB prints
them) and the `ConsumedCapacity` member. Called by the partition and by the request modules when
they build answers. Costs follow from what was read or written, never from what was asked for: a
projection or a filter makes nothing cheaper.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from stator_core.limits import READ_UNIT_BYTES, VECTOR_REQUEST_BYTES_MIN, WRITE_UNIT_BYTES
from stator_core.model.feeds.indexes import IndexChange

_NO_INDEXES: Final[Mapping[str, float]] = {}


def read_units(size: int, consistent: bool) -> float:
    """Return the units of one read of `size` bytes. A Query or Scan sums its bytes first.

    A read that finds nothing costs the minimum. Source: AWS: Read consumption.
    """
    units = -(-size // READ_UNIT_BYTES) or 1
    return float(units) if consistent else units / 2


def write_units(before_size: int, after_size: int) -> float:
    """Return the units of one write. An absent item has size 0. Source: AWS: Write consumption.

    A failed condition costs the same with the existing item's size on both sides.
    """
    size = before_size if before_size > after_size else after_size
    return 1.0 if size <= WRITE_UNIT_BYTES else float(-(-size // WRITE_UNIT_BYTES))


def index_write_units(change: IndexChange) -> float:
    """Return the units of one index's share of a write. An unchanged entry costs nothing.

    Source: AWS: Global Secondary Indexes, "Write capacity units".
    """
    if change.key_changed:
        removed = write_units(change.old_entry_size, 0)
        return removed + write_units(0, change.entry_size)
    return write_units(change.old_entry_size, change.entry_size)


def index_units(changes: Iterable[IndexChange]) -> tuple[dict[str, float], dict[str, float]]:
    """Return the units of one or several writes' changes, by local and by global index."""
    local: dict[str, float] = {}
    global_: dict[str, float] = {}
    for change in changes:
        if change.index.vector is not None:
            continue
        units = global_ if change.index.is_global else local
        name = change.index.name
        units[name] = units.get(name, 0.0) + index_write_units(change)
    return local, global_


def vector_write_bytes(changes: Iterable[IndexChange]) -> dict[str, float]:
    """Return one write's bytes by vector index. Such an index takes no units."""
    return {it.index.name: vector_entry_bytes(it) for it in changes if it.index.vector is not None}


def vector_entry_bytes(change: IndexChange) -> float:
    return float(max(VECTOR_REQUEST_BYTES_MIN, change.entry_size or change.old_entry_size))


def consumed(
    table_name: str,
    mode: str | None,
    table_units: float,
    local_units: Mapping[str, float] = _NO_INDEXES,
    global_units: Mapping[str, float] = _NO_INDEXES,
    vector_bytes: Mapping[str, float] = _NO_INDEXES,
) -> dict[str, Any] | None:
    """Return the ConsumedCapacity of one table, or None where the answer has no such member.

    `mode` is ReturnConsumedCapacity; `table_name` what the caller named the table. Only INDEXES
    tells table and indexes apart, and names only indexes that were charged.
    Source: AWS: API reference, ConsumedCapacity.
    """
    if mode is None or mode == "NONE":
        return None
    total = table_units + sum(local_units.values()) + sum(global_units.values())
    answer: dict[str, Any] = {"TableName": table_name, "CapacityUnits": float(total)}
    if mode == "INDEXES":
        answer["Table"] = {"CapacityUnits": float(table_units)}
        if local_units:
            answer["LocalSecondaryIndexes"] = _by_index(local_units)
        if global_units:
            answer["GlobalSecondaryIndexes"] = _by_index(global_units)
        if vector_bytes:
            answer["VectorIndexes"] = {
                name: {"VectorWriteRequestBytes": each} for name, each in vector_bytes.items()
            }
    return answer


def _by_index(units: Mapping[str, float]) -> dict[str, dict[str, float]]:
    return {name: {"CapacityUnits": float(charge)} for name, charge in units.items()}


def merge_consumed(parts: Iterable[dict[str, Any]]) -> dict[str, Any]:
    """Return one ConsumedCapacity out of several of one table: every number is added up."""
    total: dict[str, Any] = {}
    for part in parts:
        _add(total, part)
    return total


def _add(total: dict[str, Any], part: dict[str, Any]) -> None:
    for name, value in part.items():
        if isinstance(value, dict):
            _add(total.setdefault(name, {}), value)
        elif isinstance(value, float):
            total[name] = total.get(name, 0.0) + value
        else:
            total[name] = value
