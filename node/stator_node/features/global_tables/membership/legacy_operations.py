"""CreateGlobalTable and the other 2017 operations. They join or create tables, and delete none."""

from __future__ import annotations

import asyncio
from functools import partial

from stator_core.errors import (
    GlobalTableAlreadyExistsException,
    ReplicaAlreadyExistsException,
    ReplicaNotFoundException,
    TableNotFoundException,
    ValidationException,
)
from stator_core.features.global_tables import legacy_requests as legacy
from stator_core.json_types import Members
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.tables.table import Table
from stator_core.model.values.rules import INVALID
from stator_core.requests.tables.replica_updates import check_at_rest, check_known, check_overrides
from stator_node.features.global_tables.membership import joining
from stator_node.features.global_tables.membership.context import Operation, RegionsContext
from stator_node.features.global_tables.membership.replica_changes import ReplicaChanges


class LegacyOperations:
    def __init__(self, context: RegionsContext, changes: ReplicaChanges) -> None:
        self._context = context
        self._changes = changes

    def operations(self) -> dict[str, Operation]:
        return {name: partial(self._answer, name) for name in legacy.MEMBERS}

    async def _answer(self, operation: str, body: Members) -> Members:
        legacy.check_members(operation, body)
        tables = self._context.tables
        if operation == "ListGlobalTables":
            return legacy.listing(body, tables)
        name = body[legacy.NAME]
        if operation == "CreateGlobalTable":
            return await self._create(name, body["ReplicationGroup"])
        agreement = legacy.agreement_of(tables.get(name))
        if agreement is None:
            raise legacy.not_found(operation, name)
        table = tables[name]
        if operation == "UpdateGlobalTable":
            await self._update(table, agreement, body)
            agreement = legacy.agreement_of(tables.get(name)) or agreement
        elif operation == "UpdateGlobalTableSettings":
            self._update_settings(table, agreement, body)
        shown = legacy.described_settings if operation.endswith("Settings") else legacy.described
        return shown(table, agreement)

    async def _create(self, name: str, group: list[Members]) -> Members:
        own, table = self._context.region, self._context.tables.get(name)
        regions = dict.fromkeys(each.get("RegionName", "null") for each in group)
        if own not in regions or len(regions) < 2:
            raise ValidationException(
                f"{INVALID}ReplicationGroup must name this Region, {own}, and at least one other"
            )
        if table is None:
            raise TableNotFoundException(f"Table not found: {name}")
        if table.replication is not None:
            message = f"Global table with name: '{name}' already exists."
            raise GlobalTableAlreadyExistsException(message)
        with self._changes.holding(name):
            agreement = await self._add(name, [each for each in regions if each != own])
        return legacy.described(table, agreement)

    async def _update(self, table: Table, agreement: Agreement, body: Members) -> None:
        added, removed = legacy.regions_of(body, "Create"), legacy.regions_of(body, "Delete")
        if not added and not removed:
            raise ValidationException(f"{INVALID}ReplicaUpdates has no action")
        _check_members(agreement, removed)
        if present := [each for each in added if agreement.in_region(each)]:
            raise ReplicaAlreadyExistsException(f"Replicas already exist: [{', '.join(present)}]")
        check_at_rest(table)
        if added and self._context.region in removed:
            raise ValidationException(f"{INVALID}A Region cannot add replicas while it leaves")
        with self._changes.holding(table.name):
            if added:
                await self._add(table.name, added)
            for region in sorted(removed, key=self._context.region.__eq__):
                await self._changes.remove(table.name, region, keeps=True)

    async def _add(self, name: str, regions: list[str]) -> Agreement:
        context = self._context
        check_known(regions, context.endpoints)
        looks = await asyncio.gather(
            *(joining.fetch_summary(context, each, name) for each in regions)
        )
        table = context.table(name)
        check_at_rest(table)
        agreement, likeness = context.agreement(table), settings.likeness_of(table)
        for region, there in zip(regions, looks, strict=True):
            if there and (
                problem := joining.obstacle(likeness, there, region)
                or joining.items_obstacle(there, region)
            ):
                raise ValidationException(problem.message)
            joining.invite(context, table, agreement, region, there)
        now = context.clock.now()
        agreement.put("legacy", agreement.get("legacy") or int(now * 1000), now)
        context.save(table, agreement)
        return agreement

    def _update_settings(self, table: Table, agreement: Agreement, body: Members) -> None:
        shared, by_region = legacy.wanted_settings(body)
        _check_members(agreement, list(by_region))
        check_at_rest(table)
        for each in (shared, *by_region.values()):
            check_overrides(settings.settings_of(table) | shared, each)
        settings.note(agreement, {}, shared, self._context.clock.now())
        self._changes.override(agreement, by_region)
        self._context.save(table, agreement)


def _check_members(agreement: Agreement, regions: list[str]) -> None:
    if absent := [each for each in regions if not agreement.in_region(each)]:
        raise ReplicaNotFoundException(f"Replicas do not exist: [{', '.join(absent)}]")
