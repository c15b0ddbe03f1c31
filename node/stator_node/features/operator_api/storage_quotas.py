"""Adds up the bytes of each team's tables, and marks them while the team is at its quota.

    quotas/storage   a record of the control store, version 1: {"bytes": by namespace, "exempt"}

Partitions refuse the growth of a marked table (`tables/storage_quota.py`), and this refuses new
tables and indexes. What has been promised goes on: index entries, other Regions' writes, dead
letters and a restore that has begun.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Final

from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import LimitExceededException
from stator_core.exposition import Family
from stator_core.features.triggers import dead_letters
from stator_core.json_types import Members
from stator_core.model.tables.storage_quota import quota_message
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    check_members,
    malformed,
)
from stator_node.interfaces import Clock, ItemStore, StorageFailed
from stator_node.scheduler import running_scheduler

LOOK_SECONDS: Final = 2.0
# Partitions report no size for a moment after a start. For this long, that lifts no refusal.
UNCOUNTED_SECONDS: Final = 60.0
STORAGE: Final = "storage"
_PUT: Final = {"bytes": dict, "exempt": list}


class StorageQuotas:
    def __init__(
        self,
        store: ItemStore,
        catalog: Catalog,
        life: TableLifecycle,
        view: ClusterView,
        clock: Clock,
    ) -> None:
        self._catalog, self._life, self._view, self._clock = catalog, life, view, clock
        self._records = Records(store, "quotas", life.storage_failed)
        self.inherit = self._records.inherit
        self._used: dict[str, int] = {}  # by namespace
        self._uncounted_since: dict[str, float] = {}  # likewise
        marked = (each for each in catalog.tables.values() if each.is_over_quota)
        self._exceeded = set(filter(None, map(self._team_of, marked)))
        life.check_growth = self._check_growth

    @property
    def _settings(self) -> Members:
        stored = self._records.get(STORAGE, {})
        return {"bytes": stored.get("bytes", {}), "exempt": stored.get("exempt", [])}

    async def put(self, request: OperatorRequest) -> Members:
        """Store the teams' quotas.

        `exempt` names the tables that no quota may stop. Raises StorageFailed.
        """
        members = check_members(request.members, _PUT, frozenset(_PUT))
        if not all(type(each) is int and each >= 0 for each in members["bytes"].values()):
            raise malformed("bytes has a whole number from 0 for each namespace")
        self._records.save({STORAGE: members})
        return {}

    def facts(self) -> Members:
        """Return a part of GET /v1/pool."""
        return {"quotas": {"settings": self._settings, "exceeded": sorted(self._exceeded)}}

    def families(self) -> Iterator[Family]:
        for name, text, figures in (
            ("stator_team_stored_bytes", "bytes that a team's quota counts", self._used),
            ("stator_team_quota_bytes", "a team's storage quota", self._settings["bytes"]),
        ):
            yield Family(name, "gauge", text, [({"team": it}, figures[it]) for it in figures])

    async def run(self) -> None:
        while True:
            await periodic.tick(LOOK_SECONDS)
            await self._measure()
            with contextlib.suppress(StorageFailed):  # The next look tries again.
                await self._mark()

    def _check_growth(self, table: Table) -> None:
        if self._is_refused(table):
            raise LimitExceededException(quota_message(table.name))

    def _is_refused(self, table: Table) -> bool:
        is_exceeded = self._team_of(table) in self._exceeded
        return is_exceeded and not table.name.endswith(dead_letters.SUFFIX)

    def _team_of(self, table: Table) -> str | None:
        return None if table.name in self._settings["exempt"] else table.owner

    async def _measure(self) -> None:
        limits, now = self._settings["bytes"], self._clock.monotonic()
        used, uncounted = dict.fromkeys(limits, 0), set[str]()
        for table in self._catalog.selected(None) if limits else ():
            await running_scheduler().give_way(WorkClass.PAGES)
            if (team := self._team_of(table)) is not None and team in limits:
                counted = self._view.statistics(table)
                used[team] += sum(each.size_bytes for each in counted.indexes.values())
                used[team] += counted.size_bytes
                if team in self._exceeded and table.is_served and not self._is_counted(table):
                    uncounted.add(team)
        self._uncounted_since = {team: self._uncounted_since.get(team, now) for team in uncounted}
        doubtful = {
            team for team, at in self._uncounted_since.items() if now - at < UNCOUNTED_SECONDS
        }
        self._used = used
        self._exceeded = doubtful | {team for team in limits if used[team] >= limits[team]}

    def _is_counted(self, table: Table) -> bool:
        for replicas in map(self._view.replicas_of, identifiers_of(table)):
            if any(gaps_between(sorted(it.descriptor.range for it in replicas if it.has_counted))):
                return False
        return True

    async def _mark(self) -> None:
        for name in list(self._catalog.tables):
            if self._exceeded:
                await running_scheduler().give_way(WorkClass.PAGES)
            table = self._catalog.visible(name)
            is_refused = table is not None and self._is_refused(table)
            if table is not None and table.is_served and table.is_over_quota != is_refused:
                self._life.save(table.changed(has_quota_mark=is_refused))
                await running_scheduler().give_way(WorkClass.PAGES)
