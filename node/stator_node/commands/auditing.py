"""The audit, put in place where it is asked for: wiring.

Invariant: without `--audit` nothing is wrapped, and only its settings are imported.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from stator_core.exposition import Family
from stator_node.audit.settings import STANDARD_OUTPUT, TABLE
from stator_node.commands.process import CannotStart
from stator_node.commands.settings import GatewaySettings, LocalSettings
from stator_node.doors import Caller, Clock, Executor

if TYPE_CHECKING:
    from stator_node.access.guard import KnownTables
    from stator_node.audit.trail import Sink, Trail


class Auditing:
    """Of one process that has doors."""

    def __init__(self, settings: LocalSettings | GatewaySettings) -> None:
        self._settings = settings.audit
        self._account, self._region = settings.account, settings.region
        self._trail: Trail | None = None

    def before(
        self, front: Executor, inner: Executor, known: KnownTables, clock: Clock
    ) -> Executor:
        """What the doors ask in place of `front`. `inner` is behind the guard.

        Raises CannotStart.
        """
        if self._settings is None:
            return front
        from stator_node.audit.auditor import Auditor
        from stator_node.audit.trail import Trail
        from stator_node.borders.forwarding import Forwarding

        region = inner.region if isinstance(inner, Forwarding) else self._region
        self._trail = Trail(
            _sink(self._settings.sink, inner, known, Caller("stator", self._account, region))
        )
        parts = self._trail, self._settings, lambda: known.tables, clock
        if isinstance(inner, Forwarding):  # What other Regions pass on is carried out here.
            inner.arrive = Auditor(inner.operations, inner.arrive, *parts).execute
        return Auditor(front.operations, front.execute, *parts)

    def families(self) -> list[Family]:
        return [] if self._trail is None else self._trail.families()

    async def close(self) -> None:
        """Call it when the doors are closed, and while tables still take writes."""
        if self._trail is not None:
            await self._trail.close()


def _sink(sink: str, inner: Executor, known: KnownTables, caller: Caller) -> Sink:
    from stator_node.audit import lines, table

    if sink.startswith(TABLE):
        return table.AuditTable(sink.removeprefix(TABLE), inner, caller, lambda: known.tables)
    if sink == STANDARD_OUTPUT:
        return lines.Lines(lines.Output(1).append)
    try:
        return lines.Lines(lines.RotatedFile(Path(sink)).append)
    except OSError as error:
        raise CannotStart(f"--audit: {sink} cannot be written: {error.strerror}") from error
