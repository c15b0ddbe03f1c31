"""Takes a pool's period from the operator, and tells it of early purges for its Events.

The period is recorded, so that it holds from a new supervisor's first deletion on.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

from stator_core.features.deleted_tables.period import KEPT_SECONDS_MAX
from stator_core.json_types import Members
from stator_core.model.evidence.purges import PurgeEvidence
from stator_core.model.tables.table import Table
from stator_node.engine.storage.records import Records
from stator_node.features.deleted_tables.keeping import Keeping
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    check_members,
    malformed,
)
from stator_node.interfaces import ItemStore
from stator_node.roles.control import ControlRole

UNANNOUNCED_MAX: Final = 200  # The log has the others.
PERIOD: Final = "period"


class OperatorDeletedTables:
    def __init__(self, role: ControlRole, keeping: Keeping) -> None:
        self._keeping, self._retention = keeping, keeping.retention
        self._settings = Records(role.store, "retention", role.life.storage_failed)
        self._purges = Records(role.store, "early-purge", role.life.storage_failed)  # by TableId
        self._retention.on_early_purge = self._record_purge
        self._apply_period()

    def inherit(self, former: ItemStore) -> None:
        self._settings.inherit(former)
        self._apply_period()

    def _apply_period(self) -> None:
        self._keeping.pool_seconds = self._settings.get(PERIOD, {}).get("seconds")

    def facts(self) -> Members:
        """Return a part of GET /v1/pool."""
        by_node = Counter[str]()
        for each in self._retention.measured:
            by_node.update(each.bytes_by_node)
        return {
            "deleted_tables": {
                "seconds": self._keeping.pool_seconds,
                "bytes_by_node": dict(by_node),
                "early_purges": dict(self._purges),
            }
        }

    async def put(self, request: OperatorRequest) -> Members:
        known = {"seconds": int, "announced": list}
        members = check_members(request.members, known, frozenset({"announced"}))
        if not 0 <= members.get("seconds", 0) <= KEPT_SECONDS_MAX:
            raise malformed(f"seconds is no number from 0 to {KEPT_SECONDS_MAX}")
        if not all(isinstance(each, str) for each in members["announced"]):
            raise malformed("announced is a list of strings")
        if (seconds := members.get("seconds")) != self._keeping.pool_seconds:
            self._settings.save({PERIOD: None if seconds is None else {"seconds": seconds}})
            self._apply_period()
        self._purges.save({each: None for each in members["announced"] if each in self._purges})
        return {}

    def _record_purge(self, table: Table, evidence: PurgeEvidence) -> None:
        if len(self._purges) < UNANNOUNCED_MAX:
            self._purges.save({table.table_id: {"table": table.name, "reason": evidence.reason}})
