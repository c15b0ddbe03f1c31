"""Makes the audit's stage of a gateway. Without `--audit` it is not imported."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path

from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.features.access.audit import json_lines, table
from stator_node.features.access.audit.auditor import Auditor
from stator_node.features.access.audit.deletions import TAKE, DeletionAuditor
from stator_node.features.access.audit.record_queue import CLOSE_SECONDS, RecordQueue, Sink
from stator_node.features.access.flags import STANDARD_OUTPUT, TABLE, AuditSettings
from stator_node.interfaces import Caller, Executor
from stator_node.roles.gateway import GatewayRole
from stator_node.roles.role import CannotStart


def auditor(role: GatewayRole, settings: AuditSettings, inner: Executor) -> Executor:
    """Return the executor that audits `inner`. Raises CannotStart.

    Writes to an audit table enter behind the authorization, so no policy stops them.
    """
    caller = Caller("stator", role.settings.account, role.settings.region)
    sink = sink_of(settings.sink, role.stages["forwarding"], lambda: role.known.tables, caller)
    trail = RecordQueue(sink)
    role.add_metrics(trail.families)
    role.at_stop(trail.close)
    parts = trail, settings, lambda: role.known.tables, role.clock
    made = Auditor(inner.operations, inner.execute, *parts)
    role.record_event = partial(made.record_event, caller)
    _audit_deletions(role, caller, made)
    return made


def _audit_deletions(role: GatewayRole, caller: Caller, made: Auditor) -> None:
    write, remote = partial(made.record_deletion, caller), role.control.remote
    deletions = DeletionAuditor(role.control.operation(TAKE), caller, write)
    role.run(partial(deletions.run, lambda: remote is None or remote.has_supervisor()))

    async def finish() -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for(deletions.round(), CLOSE_SECONDS)

    if remote is None:  # No other gateway would write them.
        role.at_stop(finish)


def sink_of(
    sink: str, inner: Executor, tables: Callable[[], Mapping[str, Table]], caller: Caller
) -> Sink:
    if sink.startswith(TABLE):
        return table.AuditTable(sink.removeprefix(TABLE), inner, caller, tables)
    if sink == STANDARD_OUTPUT:
        return machine.part(json_lines.Lines)(json_lines.Output(1).append)
    try:
        return json_lines.Lines(json_lines.RotatedFile(Path(sink)).append)
    except OSError as error:
        raise CannotStart(f"--audit: {sink} cannot be written: {error.strerror}") from error
