"""What capacity adds to each role. The meters themselves are the engine's, on the path of items."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Final

from stator_core.services import SCALING, named
from stator_node import machine, periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.features.backups.feature import Backups
from stator_node.features.capacity.cost.watched import WATCHED, WatchedSeconds
from stator_node.features.capacity.flags import prices_of
from stator_node.features.capacity.throttling.warm_throughput import WarmThroughputRaiser
from stator_node.features.monitoring.feature import Monitoring
from stator_node.interfaces import Clock, Executor
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings, ServerSettings

if TYPE_CHECKING:
    from stator_core.model.tables.table import Table
    from stator_node.engine.commit.group_commit import GroupCommit
    from stator_node.features.capacity.scaling.target_store import TargetStore
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.storage import StorageRole

AUTO_SCALING: Final = (
    *named(
        SCALING, "RegisterScalableTarget", "DeregisterScalableTarget", "DescribeScalableTargets"
    ),
    *named(SCALING, "PutScalingPolicy", "DeleteScalingPolicy", "DescribeScalingPolicies"),
    *named(SCALING, "PutScheduledAction", "DeleteScheduledAction", "DescribeScheduledActions"),
    *named(SCALING, "DescribeScalingActivities"),
    *named(SCALING, "TagResource", "UntagResource", "ListTagsForResource"),
    *("DescribeTableReplicaAutoScaling", "UpdateTableReplicaAutoScaling"),
)


class Capacity(Feature):
    operations = (*AUTO_SCALING, "StatorEstimateCost")
    targets: TargetStore  # of the present control role
    _clock: Clock  # of its tables, which tests may move

    def prepare(self, settings: ServerSettings) -> None:
        """Refuse to start with a bad price file. A supervisor runs all the same, and logs it."""
        if settings.refuses_mistakes and (prices := prices_of(settings)) is not None:
            from stator_node.features.capacity.cost import price_file

            try:
                price_file.read(prices)
            except price_file.PricesRefused as error:
                raise CannotStart(str(error)) from None

    def node_flags(self, settings: LocalSettings) -> list[str]:
        return ["--enforce-capacity"] if settings.enforce_capacity else []

    def must_preload(self, settings: LocalSettings, tables: Iterable[Table]) -> bool:
        return settings.strict  # It asks auto scaling for its policies, and cannot wait.

    def control(self, role: ControlRole) -> None:
        self._clock = role.clock
        # A topic apart: it is no metric to show.
        role.sources.add(WATCHED.metric, WatchedSeconds(role.catalog, role.clock).take)
        role.sinks.add(WATCHED.metric, self.find(Monitoring).collector.history.take)
        role.deferred.add(partial(self._add_costs, role), ["StatorEstimateCost"])
        role.deferred.add(partial(self._add_scaling, role), AUTO_SCALING)
        warming = WarmThroughputRaiser(role.catalog.tables, role.life.save)
        role.sinks.add_samples(warming.take)
        role.run(warming.run)
        role.add_metrics(warming.families)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.features.capacity.throttling.sharing import Sharing

        self.control(role)
        role.run(Sharing(data.view, machine.clock()).run)

    def _add_costs(self, role: ControlRole) -> None:
        from stator_node.features.capacity.cost.costs import Costs

        collector = self.find(Monitoring).collector
        usage = role.life.statistics, collector.history, collector.gather
        prices, backups = prices_of(role.settings), self.find(Backups).service
        of_backups = backups.billed_amounts, backups.interval_seconds
        costs = Costs(role.catalog, *usage, role.clock, prices, role.view, *of_backups)
        role.operations |= costs.operations()
        role.run(costs.run)
        role.add_metrics(costs.families)

    def _add_scaling(self, role: ControlRole) -> None:
        from stator_node.features.capacity import wiring

        self.targets = wiring.attach(role, self.find(Monitoring))

    def local_gateway(self, role: GatewayRole, data: LocalData) -> None:
        self.gateway(role, data.commit)

    def gateway(self, role: GatewayRole, commit: GroupCommit | None = None) -> None:
        """Add the stages of fairness and `--strict`.

        `commit` learns if tables share the gateway.
        """
        settings, tables = role.settings, role.known.tables
        if settings.enforce_capacity:
            role.add_stage("fairness", partial(self._fairness, role, commit))
        if settings.strict:
            from stator_node.features.capacity.strict import executor, region_isolation

            role.add_stage(
                "strict rules", partial(executor.StrictExecutor, tables=tables, clock=self._clock)
            )
            if settings.regions is None:
                apart = partial(
                    region_isolation.RegionIsolation, tables=tables, account=settings.account
                )
                role.add_stage("own Region", apart)

    def _fairness(
        self, role: GatewayRole, commit: GroupCommit | None, executor: Executor
    ) -> Executor:
        from stator_node.features.capacity.throttling.fairness import FairExecutor

        fair = FairExecutor(executor, role.clock)
        role.queues.append(fair)
        if commit is not None:
            commit.is_shared = fair.is_shared
        return fair

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.capacity.throttling import sharing

        holdings, clock = role.node.host.meters.holdings, role.node.host.clock
        role.node.requests.reported[sharing.ONLY_COUNTS] = lambda: (
            not role.node.host.meters.enforces
        )
        role.node.requests.register(
            {
                OperationCode.CLAIM_UNITS: partial(sharing.claim, holdings, clock),
                OperationCode.SHARE_UNITS: partial(sharing.take, holdings, clock),
            }
        )
        role.node.background.append(periodic.start(sharing.watch, holdings, clock))
