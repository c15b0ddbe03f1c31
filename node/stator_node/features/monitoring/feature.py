"""Adds monitoring to each role: all processes count, and the control role collects the counts."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from stator_core.features.access.authorization.required import ALARM
from stator_core.features.monitoring.cloudwatch.levels import Levels
from stator_core.features.monitoring.last_hour import SHED
from stator_core.features.monitoring.safeguards import Safeguard, lacking_in_gateway
from stator_core.features.monitoring.usage.totals import Totals
from stator_core.model.samples import Sample, events, series
from stator_core.services import MONITORING, named
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.records import Records
from stator_node.engine.usage import delivery
from stator_node.features.monitoring.callers.answering import answer_questions
from stator_node.features.monitoring.callers.asking import Callers
from stator_node.features.monitoring.deleters import log_deleters
from stator_node.features.monitoring.incidents import Incidents
from stator_node.features.monitoring.insights import key_counters
from stator_node.features.monitoring.insights.hot_keys import HotKeys
from stator_node.features.monitoring.review import Review
from stator_node.features.monitoring.usage.collector import Collector
from stator_node.features.monitoring.usage.history import History
from stator_node.interfaces import ApiOperation, Caller
from stator_node.roles.archived_records import ArchivedRecords
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.engine.operations.caller_counts import CallerCounts
    from stator_node.features.monitoring.cloudwatch.alarms import Alarms
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.storage import StorageRole

METRICS: Final = named(MONITORING, "GetMetricData", "GetMetricStatistics", "ListMetrics")
ALARMS: Final = named(
    MONITORING,
    *("PutMetricAlarm", "DescribeAlarms", "DescribeAlarmsForMetric", "DeleteAlarms"),
    *("SetAlarmState", "EnableAlarmActions", "DisableAlarmActions"),
    *("TagResource", "UntagResource", "ListTagsForResource"),
)
INSIGHTS: Final = (
    *("DescribeContributorInsights", "ListContributorInsights", "UpdateContributorInsights"),
    *named(MONITORING, "PutInsightRule", "DescribeInsightRules", "GetInsightRuleReport"),
    *named(MONITORING, "DeleteInsightRules", "EnableInsightRules", "DisableInsightRules"),
)


class Monitoring(Feature):
    operations = (
        *(*METRICS, *ALARMS, *INSIGHTS),
        *("StatorListHotKeys", "StatorListCallers", "StatorDescribePool"),
    )
    _own_gateway: GatewayRole | None = None  # the one that shares its process with the control role
    # These belong to the present control role.
    collector: Collector
    callers: Callers
    alarms: Alarms
    hot_keys: HotKeys

    def control(self, role: ControlRole) -> None:
        tables, clock, totals = role.catalog.tables, role.clock, Totals()
        history = History(role.store, clock, role.life.storage_failed)
        loaded = role.leadership.minutes_loaded
        self.collector = Collector(history, role.sources, role.sinks, clock, loaded)
        role.internal[delivery.PUSH_DELTAS] = self.collector.receive
        role.run(self.collector.run)
        role.at_stop(self.collector.close)
        role.sinks.add_samples(lambda samples: totals.take(samples, tables, clock.monotonic()))
        role.add_metrics(lambda: totals.families(tables, clock.monotonic()))
        levels = Levels()
        role.sources.add_samples(lambda: levels.due(tables, clock.now()))
        role.deferred.add(partial(self._add_cloudwatch, role), (*METRICS, *ALARMS))
        self._add_hot_keys(role)
        self.callers = Callers(role.catalog, clock, self._own_caller_counts)
        role.operations["StatorListCallers"] = self.callers.list_callers

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        self.control(role)
        self._add_description(role, partial(_describe_one_process, role))
        own = Incidents(lambda: [(it.cause.value, "") for it in role.problems], role.clock)
        role.sources.add_samples(own.samples)
        meters, tables = data.meters, role.catalog.tables
        role.sources.add_samples(lambda: meters.samples({it.identifier for it in tables.values()}))
        role.add_metrics(meters.families)
        key_counters.attach(meters, role.sources)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.engine.supervisor.requests import AWAIT_QUESTION
        from stator_node.features.monitoring.insights import unsplittable
        from stator_node.features.monitoring.pool_overview import PoolOverview
        from stator_node.features.monitoring.pool_watch import PoolWatch

        self.control(role)
        self.collector.fetches.append(partial(delivery.fetch, data.view))
        found = data.supervisor.unsplittable_keys
        self.hot_keys.unsplittable = partial(unsplittable.listed, found, data.partition_calls)
        overview = PoolOverview(data.view, data.supervisor, role.catalog, role.clock)
        self._add_description(role, overview.describe)
        watch = PoolWatch(data.view, data.supervisor.membership, role.clock)
        incidents = Incidents(watch.present, role.clock)
        role.sources.add_samples(incidents.samples)
        role.run(incidents.run)
        self.callers.connected = data.connected
        role.internal[AWAIT_QUESTION] = self.callers.await_question
        role.at_stop(self.callers.close)

    def _add_description(self, role: ControlRole, describe: ApiOperation) -> None:
        review = Review(role, describe, self.collector.history, self._gateways_lack)
        role.operations["StatorDescribePool"] = review.describe_pool

    def _gateways_lack(self) -> set[str]:
        own = [] if self._own_gateway is None else _lacking_in(self._own_gateway)
        return {*own, *self.callers.gateways_lack()}

    def _own_caller_counts(self) -> CallerCounts | None:
        return None if self._own_gateway is None else self._own_gateway.callers

    def _add_cloudwatch(self, role: ControlRole) -> None:
        from stator_node.features.monitoring.cloudwatch import service

        usage = self.collector.history, self.collector.gather
        cloudwatch = service.Monitoring(role.store, role.life.storage_failed, *usage, role.clock)
        self.alarms = cloudwatch.alarms
        role.operations |= cloudwatch.operations()
        role.finders[ALARM] = self.alarms.resources
        role.archived["alarms"] = ArchivedRecords(
            self.alarms.archived, self.alarms.restore, lambda them: {"alarms": len(them)}
        )
        role.run_with_minutes(cloudwatch.run)
        role.add_metrics(self.alarms.families)

    def _add_hot_keys(self, role: ControlRole) -> None:
        self.hot_keys = hot = HotKeys(role.catalog, role.clock, self.collector.gather)
        role.operations |= hot.operations()
        role.deferred.add(partial(self._add_insights, role, hot), INSIGHTS)
        role.sinks.add(key_counters.TOPIC, hot.take)
        role.run(hot.run)
        role.add_metrics(hot.families)

    def _add_insights(self, role: ControlRole, hot: HotKeys) -> None:
        from stator_node.features.monitoring.insights import rules, settings

        switches = settings.InsightSettings(role.catalog, role.life, role.view, role.clock)
        kept = rules.InsightRules(Records(role.store, rules.RULES, role.life.storage_failed), hot)
        role.operations |= switches.operations() | kept.operations()
        role.archived["insight-rules"] = ArchivedRecords(
            kept.archived, kept.restore, lambda them: {"insight rules": len(them)}
        )

    def gateway(self, role: GatewayRole) -> None:
        log_deleters(role.operations)
        role.sources.add_samples(_ShedRequests(role).samples)
        if (remote := role.control.remote) is None:
            self._own_gateway = role
            return  # It shares its sources with the control role.

        async def send(counts: dict[str, Any]) -> None:
            await remote.answer(delivery.PUSH_DELTAS, counts, Caller("", role.settings.account, ""))

        role.run(partial(delivery.push, role.sources, remote.has_supervisor, send))
        role.run(lambda: answer_questions(role.callers, remote.ask, _lacking_in(role)))

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.monitoring.timings import NodeTimings

        node, host = role.node, role.node.host

        def held() -> set[int]:
            states = (each.state for each in host.partitions.values())
            return {each.table.identifier for each in states if each and not each.is_of_deleted}

        node.sources.add_samples(lambda: host.meters.samples(held()))
        key_counters.attach(host.meters, node.sources)
        node.requests.register({OperationCode.USAGE: partial(delivery.answer, node.sources)})
        role.add_metrics(host.meters.families)
        timings = NodeTimings(host)
        node.requests.register({OperationCode.TIMINGS: timings.answer})
        role.at_stop(timings.tasks.cancel)


class _ShedRequests:
    """Turns the requests that a gateway's queues have shed, or begun late, into samples."""

    def __init__(self, gateway: GatewayRole) -> None:
        self._gateway = gateway
        self._told = 0

    def samples(self) -> Iterator[Sample]:
        total = sum(queue.shed + queue.late for queue in self._gateway.queues)
        before, self._told = self._told, total
        if self._told > before:
            yield series(SHED), events(self._told - before)


def _lacking_in(gateway: GatewayRole) -> list[Safeguard]:
    has_tls = gateway.settings.https is not None
    return lacking_in_gateway(checks_keys=gateway.checks_keys, has_tls=has_tls)


def _describe_one_process(role: ControlRole, body: dict[str, Any], _: Caller) -> bytes:
    from stator_node.features.monitoring.pool_overview import of_one_process

    return of_one_process(role.problems, role.catalog, body)
