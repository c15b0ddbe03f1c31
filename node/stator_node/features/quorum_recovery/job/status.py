"""Describes a recovery's job for the command, the cluster's status and the operator."""

from __future__ import annotations

from collections.abc import Sequence

from stator_core.features.quorum_recovery import answers
from stator_core.features.quorum_recovery.answers import State
from stator_core.features.quorum_recovery.recovery import Seal
from stator_core.json_types import Json
from stator_node.features.backups.jobs.jobs import FOR_TURN
from stator_node.features.backups.jobs.restore.restores import copied
from stator_node.features.quorum_recovery.job.facts import (
    LISTED_MAX,
    FillingJob,
    PlannedCopy,
    RecoveryJob,
    recovery_of,
)

Fillings = Sequence[tuple[PlannedCopy, FillingJob | None]]


def of_job(job: RecoveryJob, fillings: Fillings) -> Json:
    facts, state = job.facts, _state(job)
    children = [child for _, child in fillings if child is not None]
    damaged = [listed for child in children for listed in child.facts["damaged"]][:LISTED_MAX]
    notes = list(facts["notes"])
    if (count := sum(child.facts["damaged_count"] for child in children)) > len(damaged):
        notes.append(f"{count:,} items or ranges were damaged, and {len(damaged)} are listed.")
    message = {State.COPYING: _waits_for(job, fillings), State.FAILED: job.failure}.get(state)
    return answers.status(recovery_of(job), state, message) | {
        **_progress(fillings, is_done=facts["is_copied"]),
        "Tables": [_table(copy, is_named=facts["serves"]) for copy, _ in fillings],
        "Notes": notes,
        "DoubtfulItems": facts["doubtful"],
        "DamagedItems": damaged,
    }


def _state(job: RecoveryJob) -> State:
    seal = recovery_of(job).seal
    if seal in (Seal.ACCEPTED, Seal.CANCELLED):
        return State(seal)
    if seal is Seal.SEALED and job.failure is not None:
        return State.FAILED
    return State.RECOVERED if job.facts["is_copied"] else State.COPYING


def _waits_for(job: RecoveryJob, fillings: Fillings) -> str | None:
    for copy, child in fillings:
        if child is not None and child.waits_for not in (None, FOR_TURN):
            return f"{copy['name']}: {child.waits_for}"
    of_kept = "the tables serve, and the deleted ones are being copied"
    return job.waits_for or (of_kept if job.facts["serves"] else None)


def _progress(fillings: Fillings, *, is_done: bool) -> Json:
    items = size = 0
    done = total = 0.0
    for copy, child in fillings:
        figures = copied(child.facts["shares"] if child else [])
        items, size = items + figures["Items"], size + figures["Bytes"]
        done, total = done + figures["Percent"] * (1 + copy["size"]), total + 1 + copy["size"]
    return {"Percent": 100 if is_done else int(done / (total or 1)), "Items": items, "Bytes": size}


def _table(copy: PlannedCopy, *, is_named: bool) -> Json:
    shown = {
        "Name": copy["name"],
        "TableId": copy["source_id"],
        "Becomes": copy["becomes"],
        "Outcome": "COPIED" if copy["serves"] else "KEPT",
        "MissingSince": copy["missing_since"] or None,
    }
    return shown | ({"NewTableId": copy["copy_id"]} if is_named else {})
