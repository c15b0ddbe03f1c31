"""StatorDescribeQuorumLoss and StatorRecoverQuorum at a gateway, and the audit of recoveries."""

from __future__ import annotations

import asyncio
from typing import Any, Final

import orjson

from stator_core.engine.quorum_recovery import answers
from stator_core.engine.quorum_recovery.record import MARGIN
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, Structure, check
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.quorum_recovery.coordinator import Coordinator, stored_recoveries
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Tasks
from stator_node.roles.gateway import GatewayRole

SHAPE: Final = Structure("QuorumRecovery", {"PlanId": STRING, "AcceptEmpty": BOOLEAN})
LOOK_SECONDS: Final = 2.0
AUDITED_SECONDS: Final = 86_400  # A gateway that starts later does not record a recovery again.


def of_gateway(view: ClusterView) -> dict[str, ApiOperation]:
    coordinator, tasks = Coordinator(view), Tasks()

    async def describe(body: dict[str, Any]) -> bytes:
        check(body, SHAPE)
        return orjson.dumps(await coordinator.describe(accepts_empty=bool(body.get("AcceptEmpty"))))

    async def recover(body: dict[str, Any], caller: Caller) -> bytes:
        check(body, SHAPE)
        violations = Violations()
        violations.require("planId", body.get("PlanId"))
        violations.raise_any()
        result = await coordinator.recover(
            body["PlanId"],
            caller.principal.arn if caller.principal else f"access key {caller.access_key}",
            accepts_empty=bool(body.get("AcceptEmpty")),
            is_audited=True,
        )
        if caller.principal is not None:
            # Without a quorum, nobody knows whether a table's policy denies this user its items.
            for listed in ("DoubtfulItems", "DamagedItems"):
                result[listed] = [{**each, "Key": ""} for each in result[listed]]
        return orjson.dumps(result)

    return {
        "StatorDescribeQuorumLoss": lambda body, _: tasks.start(describe(body)),
        "StatorRecoverQuorum": lambda body, caller: tasks.start(recover(body, caller)),
    }


async def audit_direct_recoveries(role: GatewayRole, view: ClusterView) -> None:
    """Record the recoveries that passed no gateway. All gateways give one the same event id."""
    if (record_event := role.record_event) is None:
        return
    has_excluded, seen = asyncio.Event(), 0
    view.links.hello.excluded.listen(lambda _: has_excluded.set())
    if not view.links.hello.excluded:
        await has_excluded.wait()
    while True:
        if (epoch := view.epoch) // MARGIN > seen // MARGIN:
            recoveries, answered = await stored_recoveries(view)
            for each in recoveries:
                is_recent = role.clock.now() - each.confirmed_at < AUDITED_SECONDS
                if seen < each.epoch <= epoch and is_recent and not each.is_audited:
                    members = answers.of_recovery(each, each.epoch)
                    record_event(
                        "StatorRecoverQuorum", members, each.confirmed_by, each.confirmed_at
                    )
            seen = epoch if answered else seen
        await asyncio.sleep(LOOK_SECONDS)
