"""Reconciles a Table: observe, plan, apply, write the status.

In: a table's key, from the queue. Out: nothing but what `writing.py` and `status_writing.py`
write. Level-triggered, like that of a pool: it may be called at any time, be broken off anywhere,
and begin again in another process.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime

from stator_core.times import time_text
from stator_operator.kubernetes.conditions import conditions_of, merged, with_cause
from stator_operator.kubernetes.kstatus import STORAGE_READY
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.apply import Writer
from stator_operator.pools.planning.actions import Waiting
from stator_operator.tables.object import SupervisorEntry
from stator_operator.tables.observing import TableObserver
from stator_operator.tables.plan import plan, policy_of_claims
from stator_operator.tables.status import PASSING, storage_condition, table_status
from stator_operator.tables.writing import carry_out, mark_claims
from stator_operator.teams.sharing import CREDENTIALS_READY

# How soon to look again though no object changes: the first for a table that is changing, the
# second if nobody answers, something else must come first, or partitions lack something.
CHANGING_SECONDS = 1.0
WAITING_SECONDS = 5.0
# These may end without any change of the Table itself.
_POLLED = PASSING | {
    *("PoolUnknown", "ObjectRefused", "QuotaExceeded"),
    *("NameInUse", "TableMissing", "ChangesWithheld", "StepRefused"),
}


@dataclass(frozen=True, slots=True)
class TableReconcile:
    """The reconcile of Tables. `wall` returns the time of day for their statuses."""

    observer: TableObserver
    writer: Writer
    status_writer: StatusWriter
    wall: Callable[[], datetime]

    async def __call__(self, key: Key) -> float | None:
        """Look at the table once. Raises ApiError."""
        found = await self.observer.table(key)
        if found is None:
            self.writer.applied.forget(key)
            self.status_writer.metrics.said(key.kind, key.namespace, key.name, [])
            return None
        sharing, planned = self.observer.sharing, plan(found.observed)
        if policy := policy_of_claims(found.observed, planned):
            await mark_claims(self.writer.api, found.observed.table, policy)
        entry, waiting = await carry_out(self.writer, sharing, key, planned, found)
        observed = replace(found.observed, entry=entry)
        before = found.body.get("status", {})
        now = time_text(self.wall())
        if waiting is not None and waiting.reason in ("PoolStarts", "SupervisorAway"):
            waiting = replace(waiting, message=with_cause(waiting.message, found.pool))
        status = table_status(observed, waiting, before, now)
        status.pop("volumeSizeMin", None)
        if observed.table.storage is not None and observed.pool_owner == observed.table.uid:
            assert found.pool is not None
            storage = (storage_condition(found.body, found.pool),)
            generation = observed.table.generation
            status["conditions"] += merged(storage, conditions_of(found.body), generation, now)
            # The API server judges a smaller spec.storage.volume.size by the Table's own status.
            if least := found.pool.get("status", {}).get("volumeSizeMin"):
                status["volumeSizeMin"] = least
        await self.status_writer.write(found.body, status)
        return _again(entry, waiting, status)


def _again(
    entry: SupervisorEntry | None, waiting: Waiting | None, status: dict[str, object]
) -> float | None:
    conditions = status["conditions"]
    assert isinstance(conditions, list)
    said = {each["type"]: each["status"] for each in conditions}
    if waiting is not None and waiting.reason != "ItemsGo":
        return WAITING_SECONDS if waiting.reason in _POLLED else None
    if waiting is not None:
        return CHANGING_SECONDS
    if entry is not None and entry.mirror:
        return WAITING_SECONDS
    if entry is None or not entry.is_settled:
        # Where clients are served already, or DynamoDB refuses, nobody waits for it.
        is_awaited = said["Ready"] != "True" and (entry is None or entry.refused is None)
        return CHANGING_SECONDS if is_awaited else WAITING_SECONDS
    awaited = ("Accepted", "FullyReplicated", "Ready", CREDENTIALS_READY, STORAGE_READY)
    return None if all(said.get(each, "True") == "True" for each in awaited) else WAITING_SECONDS
