"""The reconcile of a GlobalTable: tell this cluster's supervisor what is wanted, say how it is.

The supervisors of the Regions agree among themselves, and no operator speaks to another cluster.
Invariant: the finalizer is there before the Region joins, and stays until it has left.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime

from stator_operator.backups.outcome import Held, Outcome, status_of
from stator_operator.backups.surroundings import Surroundings
from stator_operator.global_tables import plan
from stator_operator.kubernetes.errors import Refused, WebhookFails
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.apply import write_refused
from stator_operator.tables.observing import TableObserver

# For these an object has nothing to leave, or nobody who could do it.
_LETS_GO = ("NameInUse", "TableUnknown", "PoolUnknown", "NoRegion")


@dataclass(frozen=True, slots=True)
class GlobalTableReconcile:
    """`wall`: the time of day."""

    observer: TableObserver
    status_writer: StatusWriter
    wall: Callable[[], datetime]

    async def __call__(self, key: Key) -> float | None:
        """Look at the object once. Raises ApiError."""
        around = Surroundings(self.observer, self.status_writer.metrics, key.namespace)
        body = await around.get(key.kind, key.name)
        if body is None:
            around.metrics.said(key.kind, key.namespace, key.name, [])
            return None
        try:
            outcome = await _want(around, body)
        except Held as held:
            goes = plan.is_ending(body) and held.reason in _LETS_GO
            outcome = None if goes else plan.hindered(held)
        except (Refused, WebhookFails) as error:
            refused = write_refused(error)
            outcome = plan.hindered(Held(refused.reason, refused.message))
        if outcome is None:
            await around.set_finalizers(body, plan.finalizers(body, holds=False))
            return None
        await self.status_writer.write(body, status_of(body, outcome, self.wall(), ends=False))
        return outcome.again


async def _want(around: Surroundings, body: Object) -> Outcome | None:
    """None: the object may go. Raises Held."""
    if plan.is_ending(body) and plan.FINALIZER not in body["metadata"].get("finalizers", ()):
        return None
    speaker = plan.speaker(body, await around.namesakes(body))
    if speaker != body["metadata"]["name"]:
        raise Held("NameInUse", f"GlobalTable {speaker} has this tableName: delete one of them")
    pool = await _pool_of(around, body)
    spec = (await around.any_pool(pool))["spec"]
    if "region" not in spec:
        raise Held("NoRegion", f"StoragePool {pool} is no Region: set its spec.region")
    own = spec["region"]["name"]
    await around.set_finalizers(body, plan.finalizers(body, holds=True))
    table = await around.ask(pool, "PUT", "/v1/replicas", plan.request(body, own))
    if plan.is_ending(body) and not plan.is_member(table):
        return None
    return plan.outcome(body, pool, own, table)


async def _pool_of(around: Surroundings, body: Object) -> str:
    """A retained table outlives its Table object, and is still a replica."""
    try:
        return await around.pool_of(body["spec"]["tableName"])
    except Held:
        if "pool" not in body.get("status", {}):
            raise
        return str(body["status"]["pool"])
