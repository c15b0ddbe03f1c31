"""The parts of `stator local` that `--strict` changes, with one zone or three: wiring."""

from __future__ import annotations

from stator_core.strict.rules import EASY, STRICT
from stator_node.commands.settings import LocalSettings
from stator_node.doors import Clock, Executor
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife, TableWork


def table_life(
    settings: LocalSettings, catalog: Catalog, work: TableWork, clock: Clock
) -> TableLife:
    return TableLife(
        catalog,
        work,
        clock,
        delay_seconds=settings.table_delay_seconds,
        account=settings.account,
        rules=STRICT if settings.strict else EASY,
    )


def guarded(settings: LocalSettings, router: Executor, catalog: Catalog, clock: Clock) -> Executor:
    """What answers the clients of this Region: without either switch, the router itself."""
    if settings.strict:
        from stator_node.strict.front import StrictFront
        from stator_node.strict.regions_apart import RegionsApart

        router = StrictFront(router, catalog.tables, clock)
        if not settings.regions:
            return RegionsApart(router, catalog.tables, settings.account)
    if settings.regions:
        from stator_node.operations.own_region import OwnRegion

        return OwnRegion(router, lambda: catalog.tables, settings.account)
    return router
