"""StatorDescribeQuorumLoss and StatorRecoverQuorum at a gateway, and the audit of recoveries."""

from __future__ import annotations

from contextlib import closing
from typing import Any, Final

import orjson

from stator_core.engine.system_partition import birth
from stator_core.errors import ServiceUnavailable
from stator_core.features.quorum_recovery import answers, recovery
from stator_core.features.quorum_recovery.answers import State
from stator_core.features.quorum_recovery.recovery import Scope, Wish
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, Structure, check
from stator_node import periodic
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.incarnation import Incarnation
from stator_node.features.quorum_recovery.coordinator import Consent, Coordinator
from stator_node.features.quorum_recovery.reach import Pool
from stator_node.interfaces import ApiOperation, Caller, Executor
from stator_node.pending import Pending, Tasks
from stator_node.roles.gateway import GatewayRole

SHAPE: Final = Structure(
    "QuorumRecovery",
    {"PlanId": STRING, "AcceptEmpty": BOOLEAN, "AcceptOutdated": BOOLEAN, "Action": STRING},
)
LOOK_SECONDS: Final = 2.0
AUDITED_SECONDS: Final = 86_400  # A gateway that starts later does not record a recovery again.


def of_gateway(pool: Pool) -> dict[str, ApiOperation]:
    tasks = Tasks()

    async def describe(body: dict[str, Any], caller: Caller) -> bytes:
        check(body, SHAPE)
        with closing(Coordinator(pool)) as coordinator:
            plan = await coordinator.describe(_consent(body))
        shown = [_for_caller(status, caller) for status in plan["Recoveries"]]
        return orjson.dumps(plan | {"Recoveries": shown})

    async def recover(body: dict[str, Any], caller: Caller) -> bytes:
        check(body, SHAPE)
        violations = Violations()
        violations.require("planId", body.get("PlanId"))
        violations.enum("action", body.get("Action"), tuple(Wish))
        violations.raise_any()
        by = caller.principal.arn if caller.principal else f"access key {caller.access_key}"
        with closing(Coordinator(pool)) as coordinator:
            status = await coordinator.act(
                body["PlanId"], body.get("Action"), by, _consent(body), is_audited=True
            )
        return orjson.dumps(_for_caller(status, caller))

    return {
        "StatorDescribeQuorumLoss": lambda body, caller: tasks.start(describe(body, caller)),
        "StatorRecoverQuorum": lambda body, caller: tasks.start(recover(body, caller)),
    }


def _consent(body: dict[str, Any]) -> Consent:
    return Consent(bool(body.get("AcceptEmpty")), bool(body.get("AcceptOutdated")))


def _for_caller(status: dict[str, Any], caller: Caller) -> dict[str, Any]:
    """Without a quorum, nobody knows whether a table's policy denies a user its items."""
    return status if caller.principal is None else answers.without_keys(status)


class ClosedWhileProvisional:
    """A stage for a gateway beside the supervisor that copies. Other gateways do not join yet."""

    def __init__(self, incarnation: Incarnation, allowed: tuple[str, ...], inner: Executor) -> None:
        self._incarnation = incarnation
        self._allowed = allowed
        self._inner = inner

    @property
    def operations(self) -> frozenset[str]:
        return self._inner.operations

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        if self._incarnation.is_provisional and operation not in self._allowed:
            raise ServiceUnavailable(answers.PROVISIONAL)
        return self._inner.execute(operation, body, caller)


async def audit_direct_recoveries(role: GatewayRole, view: ClusterView, pool: Pool) -> None:
    """Record the recoveries that passed no gateway of this incarnation, under one event id each."""
    if (record_event := role.record_event) is None:
        return
    seen: set[str] = set()
    while True:
        await periodic.tick(LOOK_SECONDS)
        incarnation = view.links.hello.incarnation
        wanted = {plan_id for node in view.fresh() for plan_id in node.report.sources_of}
        if birth.predecessor_of(incarnation.name) and not incarnation.is_provisional:
            wanted.add(recovery.plan_id_of(incarnation.name))
        if not wanted - seen:
            continue
        with closing(Coordinator(pool)) as coordinator:
            seals = await coordinator.seals()
        for stored in recovery.furthest(each for held in seals.values() for each in held).values():
            is_recent = role.clock.now() - stored.confirmed_at < AUDITED_SECONDS
            is_inherited = stored.scope is Scope.POOL and stored.incarnation != incarnation.name
            is_due = stored.confirmed_by and is_recent and (is_inherited or not stored.is_audited)
            if is_due and stored.plan_id in wanted - seen:
                members = answers.status(stored, State.COPYING)
                record_event(
                    "StatorRecoverQuorum", members, stored.confirmed_by, stored.confirmed_at
                )
        seen |= wanted
