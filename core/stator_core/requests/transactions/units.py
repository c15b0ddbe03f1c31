"""The ConsumedCapacity of a transaction: a list with one entry for each table.

Each item is rounded by itself and then doubled; index entries are not doubled. `mode` is the call's
ReturnConsumedCapacity. AWS: Developer Guide, "Capacity management for transactions".
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import ceil
from typing import Any, Final

from stator_core.capacity import merge_consumed, read_units
from stator_core.limits import READ_UNIT_BYTES, WRITE_UNIT_BYTES
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.members.return_values import NONE
from stator_core.requests.transactions.actions import Action, Written

Consumed = dict[str, Any]
_ROUNDS: Final = 2  # one to prepare, one to commit


def action_mode(mode: str) -> str:
    """Return the ReturnConsumedCapacity that each action must have for `consumed_by_writes`."""
    return NONE if mode == NONE else "INDEXES"


def consumed_by_writes(mode: str, written: Written) -> list[Consumed]:
    """Return a write transaction's units.

    A replay costs reads of the items, at the sizes that the first call was charged for.
    """
    bill = _Bill(mode, "ReadCapacityUnits" if written.replayed else "WriteCapacityUnits")
    for answer in written.answers:
        single = answer["ConsumedCapacity"]
        name, units = single["TableName"], single["Table"]["CapacityUnits"]
        if written.replayed:
            bill.add(name, _ROUNDS * ceil(units * WRITE_UNIT_BYTES / READ_UNIT_BYTES), "Table")
            continue
        bill.add(name, _ROUNDS * units, "Table")
        for kind in ("LocalSecondaryIndexes", "GlobalSecondaryIndexes"):
            for index, charged in single.get(kind, {}).items():
                bill.add(name, charged["CapacityUnits"], kind, index)
        if mode == "INDEXES" and "VectorIndexes" in single:
            entry = bill.tables[table_name_of(name)]
            both = entry.get("VectorIndexes", {}), single["VectorIndexes"]
            entry["VectorIndexes"] = merge_consumed(both)
    return list(bill.tables.values())


def without_receipt(actions: Sequence[Action]) -> list[dict[str, Any]]:
    """Return answers for a replay whose first call's sizes have gone with a deleted table."""
    least = {"Table": {"CapacityUnits": 1.0}}
    return [{"ConsumedCapacity": {"TableName": action.table.name, **least}} for action in actions]


def consumed_by_reads(mode: str, read: Iterable[tuple[str, int]]) -> list[Consumed]:
    """Return a read transaction's units.

    `read` has each item's table as the caller named it, and its size, which is 0 if it is absent.
    """
    bill = _Bill(mode, "ReadCapacityUnits")
    for name, size in read:
        bill.add(name, _ROUNDS * read_units(size, True), "Table")
    return list(bill.tables.values())


class _Bill:
    """Sums by table. One that is named both by name and by ARN is called as it was first."""

    def __init__(self, mode: str, member: str) -> None:
        self._itemised = mode == "INDEXES"
        self._member = member
        self.tables: dict[str, Consumed] = {}

    def add(self, sent_name: str, units: float, *path: str) -> None:
        entry = self.tables.setdefault(table_name_of(sent_name), {"TableName": sent_name})
        self._count(entry, units)
        if self._itemised:
            for name in path:
                entry = entry.setdefault(name, {})
            self._count(entry, units)

    def _count(self, entry: Consumed, units: float) -> None:
        entry["CapacityUnits"] = entry[self._member] = entry.get(self._member, 0.0) + units
