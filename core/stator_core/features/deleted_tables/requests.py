"""StatorListDeletedTables, StatorUndeleteTable and StatorPurgeTable: members, choice, answers."""

from __future__ import annotations

from collections.abc import Collection, Container
from dataclasses import dataclass
from typing import Final

from stator_core.errors import (
    ResourceInUseException,
    ResourceNotFoundException,
    ValidationException,
)
from stator_core.json_types import Members
from stator_core.model.tables.deletion import FormerTable
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import STRING, Shape, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_core.times import time_text

_CHOICE: dict[str, Shape] = {"TableName": STRING, "TableId": STRING}
LIST = Structure("StatorListDeletedTables", {"TableName": STRING})
PURGE = Structure("StatorPurgeTable", _CHOICE)
UNDELETE = Structure("StatorUndeleteTable", {**_CHOICE, "TargetTableName": STRING})
TABLE_ID_CHARACTERS_MAX: Final = 64
_RESTORE: Final = "`stator archive restore` brings a table back from a backup or a point in time."


@dataclass(frozen=True, slots=True)
class Choice:
    """Names a kept table. The TableId is needed where several have one name."""

    table_name: str
    table_id: str | None

    def matches(self, table: Table | FormerTable) -> bool:
        return table.name == self.table_name and self.table_id in (None, table.table_id)

    def has_become(self, living: Table) -> bool:
        """Return whether this living table was undeleted from the one that is named."""
        return living.status != "DELETING" and any(map(self.matches, former_tables(living)[-1:]))

    def among(
        self, tables: Collection[Table], why_none: str = "", stuck: Container[int] = ()
    ) -> Table:
        """Return the kept table, of all living and deleted ones. Each refusal names the choices.

        A table counts from its DeleteTable on, or an older namesake would be taken in its place.
        It is returned with its name only if its identifier is among `stuck`.
        """
        named = [each for each in tables if each.name == self.table_name and each.is_kept]
        found = [*filter(self.matches, named)]
        choices = ", ".join(
            f"{each.table_id} (deleted {time_text(each.deletion.time)})"
            for each in named
            if each.deletion
        )
        if len(found) > 1:
            raise ValidationException(
                f"Several deleted tables {self.table_name} are kept. Choose one by its TableId "
                f"(`--id`): {choices}"
            )
        if not found:
            others = f"Of that name, these are kept: {choices}." if named else why_none
            raise ResourceNotFoundException(
                f"{self._fate(tables)} {others or '`stator undelete` lists the kept tables.'} "
                + _RESTORE
            )
        if found[0].status != DELETED and found[0].identifier not in stuck:
            raise ResourceInUseException(
                f"Table {self.table_name} is still being deleted. Try again when DescribeTable no "
                "longer finds it; `stator cluster status` says what a deletion waits for."
            )
        return found[0]

    def _fate(self, tables: Collection[Table]) -> str:
        name = self.table_name + (f" with the TableId {self.table_id}" if self.table_id else "")
        if any(self.matches(each) and each.deletion for each in tables):
            return f"The deleted table {name} is not kept: its purge has begun, and is final."
        if became := next(filter(self.has_become, tables), None):
            return f"The deleted table {name} was undeleted already, as {became.name}."
        return f"No deleted table {name} is kept."


def why_none_is_kept(kept_seconds: int) -> str:
    """Return what to change so that a client's DeleteTable keeps its table; empty if it does."""
    if not kept_seconds:
        return (
            "DeleteTable keeps no table here: set `--keep-deleted-seconds`, or a pool's "
            "`spec.keepDeletedSeconds`."
        )
    return ""


def parse_list(body: Members) -> str | None:
    check(body, LIST)
    return None if body.get("TableName") is None else read_table_name(body)


def parse_purge(body: Members) -> Choice:
    check(body, PURGE)
    return _choice(body, Violations())


def parse_undelete(body: Members) -> tuple[Choice, str]:
    """Return the kept table, and the name that it is to get."""
    check(body, UNDELETE)
    violations = Violations()
    if (target := body.get("TargetTableName")) is not None:
        violations.name("targetTableName", target, both=True)
    choice = _choice(body, violations)
    return choice, target or choice.table_name


def _choice(body: Members, violations: Violations) -> Choice:
    choice = Choice(read_table_name(body), body.get("TableId"))
    violations.length("tableId", choice.table_id, 1, TABLE_ID_CHARACTERS_MAX)
    violations.raise_any()
    return choice


def summary(kept: Table, statistics: TableStatistics, waits_for: str | None) -> Members:
    """`waits_for` says what keeps it from being collected when its period is over."""
    assert kept.deletion is not None
    if kept.deletion.is_endless:
        waits_for = None
    return {
        "TableName": kept.name,
        "TableId": kept.table_id,
        "DeletionDateTime": kept.deletion.time,
        "KeptUntilDateTime": None if kept.deletion.is_endless else kept.deletion.kept_until,
        "Reason": kept.deletion.reason,
        "Unfinished": kept.deletion.is_unfinished,
        "ItemCount": statistics.item_count,
        "SizeBytes": statistics.size_bytes,
        **({} if waits_for is None else {"WaitsFor": waits_for}),
    }
