"""Decides what the acceptance of a pool's recovery does to the recoveries before it.

A recovery's job is in its successor's control store. Once a later pool has served, that job never
runs again, and its final seals are *orphans*. The command ends them: when it accepts their own
recovery, or a later one. No job vouches for their copy, so it looks for their tables in the pool.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from stator_core.features.backups.archive.pool_plan import some
from stator_core.features.quorum_recovery import copies, plan
from stator_core.features.quorum_recovery.plan import Plan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal, plan_id_of
from stator_core.features.quorum_recovery.succession import served_after
from stator_core.features.quorum_recovery.survey import Survey
from stator_core.json_types import Json
from stator_core.model.tables.table import Table

ORPHANED: Final = "A later recovery has replaced its result. Accepting that accepts this one too."

Held = tuple[str, Recovery]  # a node's id, and what it has stored


def final_seals(surveys: Sequence[Survey]) -> list[Held]:
    return [
        (survey.node_id, stored)
        for survey in surveys
        for stored in survey.recoveries
        if stored.scope is Scope.POOL and stored.seal is Seal.FINAL
    ]


def is_orphan(stored: Recovery, surveys: Sequence[Survey]) -> bool:
    is_final = stored.scope is Scope.POOL and stored.seal is Seal.FINAL
    return is_final and bool(served_after(stored.successor, surveys))


def orphans_up_to(plan_id: str, surveys: Sequence[Survey]) -> list[Held]:
    """Return the orphans of this recovery and of earlier ones."""
    seals = final_seals(surveys)
    born = {stored.successor for _, stored in seals} | served_after("", surveys)
    last = max((each for each in born if plan_id_of(each) == plan_id), default="")
    return [held for held in seals if held[1].successor <= last and is_orphan(held[1], surveys)]


def obstacles(
    plan_id: str, orphans: Sequence[Recovery], planned: Plan, statuses: Mapping[str, Json]
) -> Iterator[str]:
    """Yield the reasons for which their sources must stay, each with the way on."""
    ending = {stored.plan_id: stored for stored in orphans}
    released = {stored.incarnation for stored in orphans}
    for _, stored in final_seals(planned.others):
        if stored.incarnation in released and stored.plan_id not in (plan_id, *ending):
            yield f"A later recovery has the same sources. Run --accept {stored.plan_id} instead."
            return
    for stored in () if planned.accepts_empty else ending.values():
        if names := _only_in_sources(stored, planned, statuses):
            yield (
                f"The sources of recovery {stored.plan_id} may have the only copy of some or all "
                f"items of {some(names)}. With --accept-empty they are deleted all the same."
            )


def _only_in_sources(orphan: Recovery, planned: Plan, statuses: Mapping[str, Json]) -> list[str]:
    """A pool that needs a recovery itself proves no copy, nor does a table copied only in part."""
    partial = {
        table["Becomes"]
        for status in statuses.values()
        for table in status["Tables"]
        if table["MissingSince"] is None and status["PlanId"] != orphan.plan_id
    }
    present = plan.tables_of(planned.surveys) if planned.scope is Scope.NONE else []
    whole = {(it.name, _deleted_at(it)): it for it in present if it.name not in partial}

    def is_copied(source: Table) -> bool:
        found = whole.get((copies.name_of_copy(source, orphan.plan_id), _deleted_at(source)))
        return found is not None and copies.stems_from(found, source)

    sources = [survey for survey in planned.others if survey.incarnation == orphan.incarnation]
    return [
        table.name + (plan.OF_DELETED if table.deletion else "")
        for table in plan.tables_of(sources)
        if not is_copied(table)
    ]


def _deleted_at(table: Table) -> float | None:
    """A copy keeps this, so it tells the deleted tables of one name apart."""
    return None if table.deletion is None else table.deletion.time
