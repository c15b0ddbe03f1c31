"""The figures and the audit of `stator local`, of one process or three zones: wiring.

Requests are always counted, for CloudWatch's operations. The port and the collector are optional.
"""

from __future__ import annotations

import logging
from functools import partial

from stator_node.clock import SystemClock
from stator_node.cluster import figures
from stator_node.cluster.view import ClusterView
from stator_node.commands.auditing import Auditing
from stator_node.commands.oversight import Oversight
from stator_node.commands.process import CannotStart
from stator_node.commands.settings import LocalSettings
from stator_node.doors import Executor
from stator_node.health import Health, HealthDoor
from stator_node.operations.request_figures import CountedExecutor
from stator_node.printing import host_and_port
from stator_node.tables.catalog import Catalog
from stator_node.telemetry.metrics import Figures, Metrics
from stator_node.throttling.fairness import FairExecutor, in_turns

logger = logging.getLogger(__name__)


class LocalFigures:
    """`counted` is for the doors, in place of the router. `parts` may grow until it opens."""

    def __init__(
        self, settings: LocalSettings, router: Executor, catalog: Catalog, oversight: Oversight
    ) -> None:
        fair, turns = in_turns(router, SystemClock(), is_on=settings.enforce_capacity)
        self.fair = fair if isinstance(fair, FairExecutor) else None
        self.counted = CountedExecutor(fair, SystemClock(), lambda: catalog.tables)
        oversight.sources.add_samples(self.counted.samples)
        self._settings = settings
        self.parts: list[Figures] = [self.counted.families, turns, oversight.families]
        self.audit = Auditing(settings)
        self._health = Health(Metrics(settings.telemetry))
        self._door = HealthDoor(self._health)

    async def open(self, *parts: Figures, view: ClusterView | None = None) -> None:
        """Show these figures too, and those of the nodes in `view`. Raises CannotStart."""
        host, port = self._settings.host, self._settings.metrics_port
        if port is not None:
            try:
                await self._door.start(port, host)
            except OSError as error:
                where = host_and_port(host, port)
                raise CannotStart(f"cannot listen on {where} (--metrics-port): {error}") from error
            logger.info("metrics are at http://%s/metrics", host_and_port(host, self._door.port))
        if view is not None:
            self._health.metrics.of_others = partial(figures.fetch, view)
        every = (*self.parts, *parts, self.audit.families)
        self._health.serves(None, lambda: [family for part in every for family in part()])

    async def close(self) -> None:
        await self.audit.close()
        self._health.ends()
        await self._door.stop()
