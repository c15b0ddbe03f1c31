"""Tells a pool's supervisor its teams' storage quotas, and says whether quotas hold."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from typing import Final

from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import PoolObservation
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import Pool

logger = logging.getLogger(__name__)

WITHIN_QUOTA: Final = "WithinStorageQuota"
ENFORCED: Final = "QuotasEnforced"
BYTES_MAX: Final = (1 << 63) - 1


async def sync_quotas(pool: Pool, found: PoolObservation, supervisors: Leaders) -> bool:
    """Send the quotas.

    Return whether the supervisor had them already, so that its facts are about them.
    """
    facts, wanted = found.facts, settings_of(found.body)
    if facts is None or found.supervisor is None or facts["cluster_id"] != pool.cluster_id:
        return True
    if facts["quotas"]["settings"] == wanted:
        return True
    try:
        await supervisors.ask(found.supervisor, "PUT", "/v1/quotas", wanted)
    except (SupervisorAway, SupervisorRefused) as error:
        logger.info("pool %s lacks its teams' storage quotas: %s", pool.name, error)
    return False


def settings_of(body: Object) -> Object:
    """Return the body of PUT /v1/quotas."""
    sizes = {
        team: min(int(amount(quota["storage"])), BYTES_MAX)
        for team, quota in _quotas(body).items()
        if "storage" in quota
    }
    audit = body["spec"].get("audit", {}).get("table")
    return {"bytes": sizes, "exempt": [audit] if audit and sizes else []}


def quota_conditions(body: Object, facts: Object | None) -> Iterator[Condition]:
    limited = set[str]().union(*_quotas(body).values())
    if limited & {"readUnits", "writeUnits"} and not body["spec"].get("enforceCapacity"):
        text = "teams have quotas of units, but no table is throttled: set spec.enforceCapacity"
        yield Condition(ENFORCED, False, "CapacityNotEnforced", text)
    elif limited:
        yield Condition(ENFORCED, True, "Enforced")
    if "storage" in limited:
        yield _within_quota(facts)


def _within_quota(facts: Object | None) -> Condition:
    if facts is None:
        return Condition(WITHIN_QUOTA, None, "NotAsked", "no supervisor answers")
    if teams := ", ".join(facts["quotas"]["exceeded"]):
        text = f"these teams cannot add data until they delete some, or get more: {teams}"
        return Condition(WITHIN_QUOTA, False, "StorageQuotaExceeded", text)
    return Condition(WITHIN_QUOTA, True, "WithinQuota")


def _quotas(body: Object) -> dict[str, Object]:
    teams, home = body["spec"].get("teams", ()), body["metadata"]["namespace"]
    return {it["namespace"]: it.get("quota", {}) for it in teams if it["namespace"] != home}
