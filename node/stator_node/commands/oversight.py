"""What watches over the tables' use, in the process with the catalog: wiring.

One process, three zones and a supervisor pod all make one `Oversight`. Each part that keeps
figures or acts on them is put in here once.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from stator_core.exposition import Family
from stator_core.permissions.needs import ALARM, TARGET
from stator_core.usage.totals import Totals
from stator_node.access.policy_warnings import warn_forever
from stator_node.access.resources import Resources
from stator_node.accounts.book import Book as AccountBook
from stator_node.clock import SystemClock
from stator_node.cluster.view import ClusterView
from stator_node.cost.costs import WATCHED, Costs
from stator_node.doors import Caller, Clock, ItemStore
from stator_node.encryption import standing
from stator_node.encryption.describing import describe_key
from stator_node.insights import tallies
from stator_node.insights.hot_keys import HotKeys
from stator_node.insights.rules import RULES, InsightRules
from stator_node.insights.settings import InsightSettings
from stator_node.monitoring.service import Monitoring
from stator_node.operations.streams import StreamOperation
from stator_node.scaling import operations as scaling
from stator_node.scaling.book import Book
from stator_node.scaling.objects import ObjectScaling
from stator_node.scaling.scaler import Scaler
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife
from stator_node.throttling.meters import Meters
from stator_node.usage import carrying
from stator_node.usage.history import History
from stator_node.usage.news import ROUND_SECONDS, SAMPLES, Sinks, Sources
from stator_node.usage.operation_names import DESCRIBE_KEY
from stator_node.usage.records import Records
from stator_node.usage.sharing import Sharing
from stator_node.usage.warming import Warming

if TYPE_CHECKING:
    from stator_node.sealing.steward import Steward

# A round ends this long before the clock's next five seconds, so that every minute has twelve.
EARLY_SECONDS = 0.5


class Oversight:
    """`sources` are this process's own. `view` is None where it holds all data itself."""

    def __init__(
        self,
        store: ItemStore,
        catalog: Catalog,
        life: TableLife,
        view: ClusterView | None,
        clock: Clock,
        caller: Caller,
        prices: Path | None = None,
    ) -> None:
        """`caller` is who the service acts as by itself."""
        self.sources, self._sinks = Sources(), Sinks()
        self._catalog = catalog
        self._view, self._clock = view, clock
        self.past = History(store, clock, life.storage_failed)  # `gather` brings it up to date
        self._sinks.add(SAMPLES, self.past.take)
        # Answered at the doors; `usage/operation_names.py` names them too.
        self._operations: dict[str, StreamOperation] = {}
        self._runs: list[Callable[[], Coroutine[Any, Any, None]]] = [self._gather_forever]
        self._families: list[Callable[[], Iterable[Family]]] = []
        self.accounts = AccountBook(store, life.storage_failed, clock, caller.account)
        self._operations |= self.accounts.operations()
        self._runs.append(self.accounts.run)
        self.resources = Resources(catalog.tables, caller.region)
        self._runs.append(partial(warn_forever, lambda: self.accounts.account, catalog.tables))
        self._add_totals(catalog, clock)
        self._add_monitoring(store, catalog, life)
        self._add_insights(store, catalog, life)
        self._add_costs(catalog, life, prices)
        self._operations[DESCRIBE_KEY] = partial(describe_key, life)
        self.key_facts: Callable[[], dict[str, Any]] = dict  # for the operator
        if (steward := getattr(store, "steward", None)) is not None:
            self._add_keys(steward, store, life)
        # The table operations as clients reach them: on Kubernetes they go through the object.
        self._tables: Mapping[str, StreamOperation] = life.operations()
        self.object_scaling = self._add_scaling(Book(store, catalog, life, clock))
        warming = Warming(catalog.tables, life.save)
        self._sinks.add_samples(warming.take)
        self._runs.append(warming.run)
        self._families.append(warming.families)
        if view is not None:
            self._runs.append(Sharing(view, SystemClock()).run)

    def watches(self, meters: Meters) -> None:
        """The meters of a process that holds all data itself."""
        tables = self._catalog.tables.values()
        self.sources.add_samples(lambda: meters.samples({each.identifier for each in tables}))
        self._families.append(meters.families)
        tallies.attach(meters, self.sources)

    def _add_costs(self, catalog: Catalog, life: TableLife, prices: Path | None) -> None:
        costs = Costs(catalog, life.statistics, self.past, self.gather, self._clock, prices)
        self.sources.add(WATCHED.metric, costs.watched)  # A topic apart: it is no figure to show.
        self._sinks.add(WATCHED.metric, self.past.take)
        self._operations |= costs.operations()
        self._runs.append(costs.run)
        self._families.append(costs.families)

    def _add_keys(self, steward: Steward, store: ItemStore, life: TableLife) -> None:
        from stator_node.encryption.table_keys import AWAY, TableKeys

        def nodes() -> dict[str, standing.Standing | None]:
            fresh = () if self._view is None else self._view.fresh()
            return {
                f"{it.pod} ({it.node_id[:8]})": it.report.get(standing.REPORTED) for it in fresh
            }

        own = partial(standing.standing_of, steward)
        records = Records(store, AWAY, life.storage_failed)
        life.keys = keys = TableKeys(
            steward.source,
            self._catalog,
            records,
            self._clock,
            lambda: (steward.away, steward.failing),
            nodes,
        )
        self._runs.append(partial(keys.run, life.save))
        self._families.append(lambda: standing.families(own()))
        self.key_facts = lambda: {
            "encryption": standing.facts({"the supervisor": own(), **nodes()})
        }

    def _add_insights(self, store: ItemStore, catalog: Catalog, life: TableLife) -> None:
        hot = HotKeys(catalog, self._clock, self.gather)
        settings = InsightSettings(catalog, life, self._view, self._clock)
        rules = InsightRules(Records(store, RULES, life.storage_failed), hot)
        self._sinks.add(tallies.TOPIC, hot.take)
        self._operations |= settings.operations() | hot.operations() | rules.operations()
        self._runs.append(hot.run)
        self._families.append(hot.families)

    def _add_totals(self, catalog: Catalog, clock: Clock) -> None:
        """All processes' samples, under CloudWatch's names for Prometheus and OTLP."""
        totals = Totals()
        self._sinks.add_samples(lambda told: totals.take(told, catalog.tables, clock.monotonic()))
        self._families.append(lambda: totals.families(catalog.tables, clock.monotonic()))

    def _add_monitoring(self, store: ItemStore, catalog: Catalog, life: TableLife) -> None:
        """CloudWatch. `self.alarms.derive` has it describe alarms that others own."""
        monitoring = Monitoring(
            store, life.storage_failed, catalog.tables, self.past, self.gather, self._clock
        )
        self.alarms = monitoring.alarms
        self.resources.finders[ALARM] = monitoring.alarms.resources
        self.sources.add_samples(monitoring.samples)
        self._operations |= monitoring.operations()
        self._runs.append(monitoring.run)
        self._families.append(monitoring.alarms.families)

    def _add_scaling(self, book: Book) -> ObjectScaling:
        scaler = Scaler(book, self.past, lambda: self._tables)
        self._operations |= scaling.operations(book)
        self.resources.finders[TARGET] = book.resources
        self._runs.append(scaler.run)
        self._families.append(scaler.families)
        self.alarms.derive(scaler.alarms)
        return ObjectScaling(book)

    def operations(self) -> dict[str, StreamOperation]:
        return dict(self._operations)

    def told(self, news: dict[str, Any], _: Caller) -> bytes:
        """The operation `carrying.TELL`."""
        self._sinks.take(news)
        return b"{}"

    def begin(self, tables: Mapping[str, StreamOperation]) -> list[asyncio.Task[None]]:
        """Start what runs in the background. `tables`: the operations that clients get."""
        self._tables = tables
        return [asyncio.create_task(run()) for run in self._runs]

    def families(self) -> Iterable[Family]:
        return (family for families in self._families for family in families())

    async def gather(self) -> None:
        """Take the news of this process and of the storage nodes now."""
        self._sinks.take(self.sources.drain())
        if self._view is not None:
            await carrying.fetch(self._view, self._sinks)
        await self._sinks.settle()
        await self.past.settle()

    def close(self) -> None:
        """Store the last figures, while the store is open."""
        self._sinks.take(self.sources.drain())
        while self._sinks.take_waiting():
            pass
        self.past.close()
        self.accounts.save_uses()

    async def _gather_forever(self) -> None:
        while True:
            left = -(self._clock.now() + EARLY_SECONDS) % ROUND_SECONDS
            await asyncio.sleep(max(left, EARLY_SECONDS))
            await self.gather()
