"""Makes the audit's stage of a gateway. Without `--audit` it is not imported."""

from __future__ import annotations

from pathlib import Path

from stator_node.audit import lines, table
from stator_node.audit.auditor import Auditor
from stator_node.audit.choices import STANDARD_OUTPUT, TABLE
from stator_node.audit.trail import Sink, Trail
from stator_node.commands.settings import AuditSettings
from stator_node.doors import Caller, Executor
from stator_node.roles.gateway import GatewayRole, KnownTables
from stator_node.roles.role import CannotStart


def auditor(role: GatewayRole, settings: AuditSettings, inner: Executor) -> Executor:
    """A table of records is written behind the authorization. Raises CannotStart."""
    caller = Caller("stator", role.settings.account, role.settings.region)
    trail = Trail(_sink(settings.sink, role.stages["forwarding"], role.known, caller))
    role.add_metrics(trail.families)
    role.at_stop(trail.close)
    parts = trail, settings, lambda: role.known.tables, role.clock
    return Auditor(inner.operations, inner.execute, *parts)


def _sink(sink: str, inner: Executor, known: KnownTables, caller: Caller) -> Sink:
    if sink.startswith(TABLE):
        return table.AuditTable(sink.removeprefix(TABLE), inner, caller, lambda: known.tables)
    if sink == STANDARD_OUTPUT:
        return lines.Lines(lines.Output(1).append)
    try:
        return lines.Lines(lines.RotatedFile(Path(sink)).append)
    except OSError as error:
        raise CannotStart(f"--audit: {sink} cannot be written: {error.strerror}") from error
