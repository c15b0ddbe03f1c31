"""Keeps a request for a deleted table from reaching the table that was undeleted from it.

Some requests name their table only by its identifier, which an undeletion keeps. A gateway that was
frozen or cut off could send one for the old name, judged by the old policies. So the upper four
bits of a request's flags count the undeletions that its sender knew of.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from stator_core.errors import ServiceUnavailable
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.transport.frame_format import UNDELETIONS, UNDELETIONS_SHIFT

UNDELETED: Final = "The table has been deleted and undeleted meanwhile: try again."
NAMELESS: Final = frozenset(
    (
        *(OperationCode.PLAIN_GET, OperationCode.PLAIN_PUT, OperationCode.WRITE_ONCE),
        *(OperationCode.PREPARE, OperationCode.DECIDE, OperationCode.READ_TOGETHER),
        OperationCode.SEARCH_VECTORS,
    )
)


def flags_by_identifier(tables: Iterable[Table]) -> dict[int, int]:
    """Return the flags for the undeleted tables and their indexes."""
    undeleted = (each for each in tables if each.undeletion is not None)
    return {it: _flags_of(each) for each in undeleted for it in identifiers_of(each)}


def check_not_undeleted(known: Mapping[int, int], tables: Iterable[Table]) -> None:
    """Raise ServiceUnavailable if a call would now get other flags than these descriptions have.

    A request that makes calls after a wait asks this first, for the tables that it has found.
    """
    for table in tables if known else ():
        if known.get(table.identifier, own := _flags_of(table)) != own:
            raise ServiceUnavailable(UNDELETED)


def is_for_former(table: Table, operation: int, flags: int) -> bool:
    return operation in NAMELESS and table.is_served and flags & UNDELETIONS != _flags_of(table)


def _flags_of(table: Table) -> int:
    return table.undeletions << UNDELETIONS_SHIFT & UNDELETIONS
