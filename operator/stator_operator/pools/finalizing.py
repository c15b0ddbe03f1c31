"""Finalizes a pool's upgrade when `spec.formatLevel` asks for it, and reports the level.

The field is a number and not a switch, so that one that stays in a chart's values does not finalize
the next upgrade too. The supervisor refuses to raise the level while an old process runs.

Invariant: the first number in the condition's message is the highest level that the data may have.
`reported_level` reads it there for the Lease, and so does the chart's `rollback-protection.yaml`.
"""

from __future__ import annotations

import re
from urllib.parse import urlencode

from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import PoolObservation
from stator_operator.pools.planning.actions import Plan, Reason
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused
from stator_operator.resources.storage_pool import Pool, audit_sink

FINALIZED = "Finalized"


async def finalize(
    pool: Pool, found: PoolObservation, supervisors: Leaders, report: Plan, *, is_upgrading: bool
) -> tuple[Condition, ...]:
    """Raise the level if that is due, and return the condition. `report` gets reasons to wait."""
    facts, wanted = found.facts or {}, pool.format_level
    if found.supervisor is None or facts.get("cluster_id") != pool.cluster_id:
        return _as_last_reported(found)
    level, newest = facts["format_level"], facts["newest_format_level"]
    if wanted <= level or pool.is_in_maintenance:
        return (level_condition(level, newest),)
    if is_upgrading:
        report.wait(Reason.FINALIZE_WAITS, f"format level {wanted} follows when all pods are new")
    elif wanted > newest:
        report.wait(
            Reason.POOL_TOO_OLD,
            f"image {pool.image} supports format level {newest}, and spec.formatLevel is {wanted}:"
            " name a newer image, or remove that field",
        )
    else:
        try:
            await supervisors.ask(found.supervisor, "PUT", _path(pool), {"level": wanted})
        except SupervisorRefused as refused:
            report.wait(Reason.FINALIZE_WAITS, refused.message)
        except SupervisorAway:
            text = f"the supervisor has not confirmed format level {wanted}"
            report.wait(Reason.FINALIZE_WAITS, text)
            return (Condition(FINALIZED, None, Reason.FINALIZE_WAITS, text),)
        else:
            level = wanted
    return (level_condition(level, newest),)


def level_condition(level: int, newest: int) -> Condition:
    if level >= newest:
        return Condition(FINALIZED, True, "NewestFormat", f"the data has format level {level}")
    text = (
        f"the data has format level {level}, so the upgrade can be rolled back. To finalize it for"
        f" good, set spec.formatLevel to {newest}"
    )
    return Condition(FINALIZED, False, "RollbackPossible", text)


def reported_level(body: Object) -> int:
    """Return the highest format level that a pool's data may have by its status, or 0."""
    number = re.search("[0-9]+", condition_of(body, FINALIZED).get("message", ""))
    return int(number[0]) if number else 0


def _path(pool: Pool) -> str:
    if pool.audit is None:
        return "/v1/format-level"
    query = {"audit": audit_sink(pool.audit), "object": f"StoragePool/{pool.name}"}
    return f"/v1/format-level?{urlencode(query)}"


def _as_last_reported(found: PoolObservation) -> tuple[Condition, ...]:
    """Return the condition as it was last reported.

    The guards against a rollback read it, even of a pool that is down.
    """
    if not (last := condition_of(found.body, FINALIZED)):
        return ()
    is_so = {"True": True, "False": False}.get(last["status"])
    return (Condition(FINALIZED, is_so, last["reason"], last["message"]),)
