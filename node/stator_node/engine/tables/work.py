"""What `lifecycle.py` asks of one process or a cluster, to take a table to its next state."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Index, Table
from stator_node.interfaces import StorageFailed
from stator_node.pending import Pending


class TableWork(Protocol):
    """The work behind tables' states. `local/table_work.py` does it in one process."""

    async def activate(self, table: Table) -> None:
        """Make a table in CREATING or UPDATING ready, then save its next state."""

    async def close(self, table: Table) -> None:
        """Return when a table in DELETING can take no more writes. It destroys nothing."""

    def awaited_partitions(self, table: Table) -> str | None:
        """Say why a deleted table's partitions have not given their word, or return None.

        For a table in DELETING, say only what will not end without a person.
        """

    def purge(self, table: Table) -> None:
        """Begin to delete the items and indexes of a table that is recorded as collected."""

    async def remove_index(self, table: Table, index: Index) -> None:
        """Delete the entries of a global index, then the index."""

    async def fill_index(self, table: Table, index: Index) -> None:
        """Backfill a new global index, then save it as ACTIVE."""

    def statistics(self, table: Table) -> TableStatistics:
        """Return how many items a table has and how large it is, as far as it has been counted."""

    def when_counted(self, table: Table, answer: Callable[[], bytes]) -> bytes | Pending[bytes]:
        """Call `answer` once `statistics` is cheap for this table."""

    def warming(self, table: Table) -> frozenset[int]:
        """Return the identifiers of the table and indexes that lack partitions for their units."""

    def storage_failed(self, error: StorageFailed) -> None:
        """Handle the store's refusal of a change of the catalog."""
