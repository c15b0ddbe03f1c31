"""The quotas of a new AWS account in one Region: units, and tables with indexes in the making.

In: a table before and after a change, and all tables. Out: nothing, or LimitExceededException.
AWS: Service, account, and table quotas. The texts are as AWS's users report them. Invariant: only
what a change raises is refused, so tables that were made without quotas can still be changed.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from stator_core import limits
from stator_core.errors import LimitExceededException
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.table import Index, Table
from stator_core.requests.tables.throughput import GUIDE


@dataclass(frozen=True, slots=True)
class Direction:
    """The quotas of reads or of writes. Each method returns 0 for what is missing or not set."""

    word: str
    table_max: int
    account_max: int

    def provisioned(self, part: Table | Index | None) -> int:
        if part is None:
            return 0
        units = part.throughput
        return units.read_capacity_units if self is READ else units.write_capacity_units

    def cap(self, part: Table | Index | None) -> int:
        if part is None or (caps := part.on_demand_throughput) is None:
            return 0
        return (caps.max_read_request_units if self is READ else caps.max_write_request_units) or 0

    def warm(self, part: Table | Index | None) -> int:
        if part is None or part.warm_throughput is None:
            return 0
        return part.warm_throughput[0 if self is READ else 1]

    def total(self, table: Table | None) -> int:
        """Return the units provisioned for a table and its global indexes."""
        indexes = () if table is None else table.global_secondary_indexes
        return self.provisioned(table) + sum(self.provisioned(index) for index in indexes)


READ: Final = Direction("Read", limits.TABLE_READ_UNITS_MAX, limits.ACCOUNT_READ_UNITS_MAX)
WRITE: Final = Direction("Write", limits.TABLE_WRITE_UNITS_MAX, limits.ACCOUNT_WRITE_UNITS_MAX)


def check(before: Table | None, after: Table, tables: Iterable[Table]) -> None:
    """Raise LimitExceededException if a new or changed table exceeds a quota.

    `before` is None for a new table, and otherwise one of `tables`.
    """
    region = region_of(after.arn)
    neighbours = [table for table in tables if region_of(table.arn) == region]
    for direction in (READ, WRITE):
        _check_part(direction, before, after, region)
        for index in after.global_secondary_indexes:
            _check_part(direction, before.index(index.name) if before else None, index, region)
    for direction in (READ, WRITE):
        _check_account(direction, before, after, neighbours, region)
    if before is None and after.indexes:
        making = sum(table.status == "CREATING" and bool(table.indexes) for table in neighbours)
        if making >= limits.INDEXED_CREATIONS_MAX:
            raise LimitExceededException(
                f"Subscriber limit exceeded: Only {limits.INDEXED_CREATIONS_MAX} tables can be "
                "created, updated, or deleted simultaneously"
            )


def _check_part(
    direction: Direction, before: Table | Index | None, after: Table | Index, region: str
) -> None:
    """Check a table or one of its global indexes, each of which has the quota of a table."""
    word, most = direction.word, direction.table_max
    index = after.name if isinstance(after, Index) else None
    if (units := direction.provisioned(after)) > max(most, direction.provisioned(before)):
        whose, per = (f" for index {index}", "index") if index else ("", "table")
        raise LimitExceededException(
            f"The requested {word}CapacityUnits{whose}, {units}, is above the per {per} maximum "
            f"for the account in {region}. Per table maximum: {most}. {GUIDE}"
        )
    if direction.cap(after) > max(most, direction.cap(before)):
        whose = f"index : {index}" if index else "table"
        member = f"Max{word}RequestUnits for OnDemandThroughput for {whose}"
    elif direction.warm(after) > max(most, direction.warm(before), direction.provisioned(before)):
        whose = f"index {index}" if index else "table"
        member = f"{word}UnitsPerSecond for WarmThroughput for {whose}"
    else:
        return
    raise LimitExceededException(
        f"Subscriber limit exceeded: Requested {member} exceeds TableMax{word}CapacityUnits of the "
        f"account in region {region}"
    )


def _check_account(
    direction: Direction, before: Table | None, after: Table, tables: list[Table], region: str
) -> None:
    present, desired = direction.total(before), direction.total(after)
    if desired <= present:
        return
    reserved = sum(map(direction.total, tables))
    if reserved - present + desired <= direction.account_max:
        return
    member = f"{direction.word}CapacityUnits"
    own = f" Current {member} provisioned for the table and indexes: {present}." if before else ""
    raise LimitExceededException(
        f"This request would have caused the {member} limit to be exceeded for the account in "
        f"{region}. Current {member} reserved by the account: {reserved}. Limit: "
        f"{direction.account_max}.{own} Requested: {desired}. {GUIDE}"
    )
