"""The interface through which backups, restores and exports use the archive. Times are stamps."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Window
from stator_core.model.tables.table import Table


class ArchiveInterface(Protocol):
    """Runs where the catalog is. What it has answered outlives the process.

    Only `until_whole` and `before_deletion` wait for the store. The others raise DynamoDBError
    within a few seconds where partitions do not answer.
    """

    @property
    def retained_points(self) -> Mapping[str, RetainedPoint]:
        """This cluster's, by name. The store has a copy of each that is whole."""

    @property
    def known_owner(self) -> str:
        """Under which this cluster writes; empty: it has written nothing."""

    def check_found(self) -> None:
        """Raise ServiceUnavailable while `retained_points` may lack some: the record was lost."""

    def window(self, table: Table) -> Window | None:
        """None: recovery is off."""

    async def set_recovery(self, table: Table, days: int) -> None:
        """0 switches it off. On return `window` says so."""

    async def retain_now(self, name: str, table: Table, note: dict[str, Any]) -> RetainedPoint:
        """Keep the table with all that was answered before this call, and nothing begun after it.

        Recovery may be off, and the table DELETING. An existing name gives that point.
        """

    def retain(
        self, name: str, table: Table, moment: Moment, note: dict[str, Any], since: int = 0
    ) -> RetainedPoint:
        """Keep a moment from the window's beginning up to now; with `since`, all back to that."""

    async def until_whole(self, name: str) -> RetainedPoint:
        """Wait until the store alone can restore it. Raises NotRestorable if it never will."""

    def failure_of(self, name: str) -> str | None:
        """Why a retained point will never be whole."""

    def fail(self, point: RetainedPoint, why: str) -> None:
        """Stop waiting for it to be whole."""

    def release(self, name: str) -> None:
        """Safe to do twice."""

    async def before_deletion(self, table: Table) -> None:
        """Wait until no retained point needs the table's partitions, and end its timeline."""

    def status(self) -> dict[str, Any]:
        """JSON: {"trouble": null or {"reason", "message"}, "tables": {NAME: {"lag_seconds"}}}.

        "awaited" says what has not answered yet. The archive is known to work only if both it and
        "trouble" are null.
        """
