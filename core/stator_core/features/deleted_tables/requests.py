"""StatorListDeletedTables, StatorUndeleteTable and StatorPurgeTable: members, choice, answers."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.json_types import Members
from stator_core.model.tables.description import TableStatistics, stream_label
from stator_core.model.tables.table import Table
from stator_core.requests.members.shapes import STRING, Shape, Structure, check
from stator_core.requests.tables.members import read_table_name

_CHOICE: dict[str, Shape] = {"TableName": STRING, "TableId": STRING}
PURGE = Structure("StatorPurgeTable", _CHOICE)
UNDELETE = Structure("StatorUndeleteTable", {**_CHOICE, "TargetTableName": STRING})


@dataclass(frozen=True, slots=True)
class Choice:
    """Names a kept table. The TableId is needed where several have one name."""

    table_name: str
    table_id: str | None

    def among(self, deleted: Iterable[Table]) -> Table:
        """Raises ResourceNotFoundException or ValidationException, which name the choices."""
        named = [each for each in deleted if each.name == self.table_name and each.is_kept]
        found = [each for each in named if self.table_id in (None, each.table_id)]
        if len(found) == 1:
            return found[0]
        if not named:
            raise ResourceNotFoundException(
                f"No deleted table {self.table_name} is kept. `stator undelete` lists those that "
                "are, and `stator restore` brings one back from a backup."
            )
        choices = ", ".join(
            f"{each.table_id} (deleted {stream_label(each.deletion.time)})"
            for each in named
            if each.deletion
        )
        raise ValidationException(
            f"Choose a deleted table {self.table_name} by its TableId: {choices}"
        )


def parse_purge(body: Members) -> Choice:
    check(body, PURGE)
    return Choice(read_table_name(body), body.get("TableId"))


def parse_undelete(body: Members) -> tuple[Choice, str]:
    """Return the kept table, and the name that it is to get."""
    check(body, UNDELETE)
    name = read_table_name(body)
    target = read_table_name({"TableName": body.get("TargetTableName", name)})
    return Choice(name, body.get("TableId")), target


def summary(kept: Table, statistics: TableStatistics) -> Members:
    assert kept.deletion is not None
    return {
        "TableName": kept.name,
        "TableId": kept.table_id,
        "DeletionDateTime": kept.deletion.time,
        "KeptUntilDateTime": kept.deletion.kept_until,
        "Reason": kept.deletion.reason,
        "Unfinished": kept.deletion.is_unfinished,
        "ItemCount": statistics.item_count,
        "SizeBytes": statistics.size_bytes,
    }
