"""Decides the interval between a pool's bundles, which is what the loss of the whole pool may cost.

A pool keeps the default with which it was created, so that no upgrade lengthens it. Only a new pool
records one. Whatever loses that record therefore leaves the shorter default of older versions.

    archive-interval/default   {"seconds"}, as one of the control store's `Records`
"""

from __future__ import annotations

from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS, INTERVAL_SECONDS_MAX
from stator_node.engine.storage.records import Records

KIND = "archive-interval"
NAME = "default"


class Interval:
    """The interval between bundles. `chosen` is the user's setting. Changes raise StorageFailed."""

    def __init__(self, chosen: float | None = None, records: Records | None = None) -> None:
        self._chosen = chosen
        self._records = records

    @property
    def seconds(self) -> float:
        return self._chosen or self.default_seconds

    @property
    def default_seconds(self) -> int:
        return int(self._records[NAME]["seconds"]) if self._records else INTERVAL_SECONDS

    def begin_new_pool(self) -> None:
        self._save(INTERVAL_SECONDS_MAX)

    def inherit(self, default_seconds: int) -> None:
        """Take over the default of a lost pool that this one replaces, if that is shorter."""
        if default_seconds < self.default_seconds:
            self._save(default_seconds)

    def _save(self, seconds: int) -> None:
        assert self._records is not None
        self._records.save({NAME: {"seconds": seconds}})
