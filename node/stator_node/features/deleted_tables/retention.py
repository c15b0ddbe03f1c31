"""Decides which deleted tables are kept, and purges them when their time is over."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from stator_core.model.evidence.purges import period_over
from stator_core.model.tables.deletion import Cause
from stator_node import maintenance
from stator_node.features.deleted_tables.flags import KeptPeriod

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

LOOK_SECONDS: Final = 2.0


class Retention:
    def __init__(self, role: ControlRole) -> None:
        self._role = role

    def kept_seconds(self, cause: Cause) -> int:
        period = self._role.settings.of(KeptPeriod)
        return 0 if period is None or cause == "SCRATCH" else period.seconds

    async def run(self) -> None:
        while True:
            await maintenance.sleep(LOOK_SECONDS)
            for table in self._role.catalog.kept():
                if evidence := period_over(table, self._role.clock.now()):
                    self._role.life.purge(table, evidence)
