"""Decides the interval between a pool's bundles, which is what the loss of the whole pool may cost.

The default is five seconds in a cluster, and two in one process. A pool may have a shorter one on
record, which a pool that replaces it inherits.

    archive-interval/default   {"seconds"}, as one of the control store's `Records`
"""

from __future__ import annotations

from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS, INTERVAL_SECONDS_MAX
from stator_node.engine.storage.records import Records

KIND = "archive-interval"
NAME = "default"


class Interval:
    """The interval between bundles. `chosen` is the user's setting. One process has no records."""

    def __init__(self, chosen: float | None = None, records: Records | None = None) -> None:
        self._chosen = chosen
        self._records = records

    @property
    def seconds(self) -> float:
        return self._chosen or self.default_seconds

    @property
    def default_seconds(self) -> int:
        if self._records is None:
            return INTERVAL_SECONDS
        return int(self._records[NAME]["seconds"]) if self._records else INTERVAL_SECONDS_MAX

    def inherit(self, default_seconds: int) -> None:
        """Take over the default of a lost pool, if that is shorter. Raises StorageFailed."""
        if self._records is not None and default_seconds < self.default_seconds:
            self._records.save({NAME: {"seconds": default_seconds}})
