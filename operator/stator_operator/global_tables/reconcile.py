"""Reconciles a GlobalTable: sends its spec to this cluster's supervisor, and writes its status.

The supervisors of the Regions agree among themselves, and no operator speaks to another cluster.
Invariants: the finalizer is there before the Region joins, and stays while it has to leave; an
object that is refused or deleted asks for no join, and retracts what it has asked before. If the
supervisor does not hear that, the spec lapses there.
"""

from __future__ import annotations

from stator_operator.backups.context import ReconcileContext
from stator_operator.backups.object_reconcile import ObjectReconcile
from stator_operator.backups.outcome import Blocked, Outcome
from stator_operator.global_tables import outdated, status
from stator_operator.global_tables.request import (
    FINALIZER,
    has_to_leave,
    is_strong,
    replicas_request,
    speaker_of,
    within_share,
)
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.pools.supervisor_client import path_of
from stator_operator.tables.object import supervisor_entry, table_object
from stator_operator.teams.shares import NO_ACCESS, NotAllowed

# For these an object has nothing to leave, or nobody who could do it.
_LETS_GO = ("NameInUse", "TableUnknown", "PoolUnknown", "NoRegion", *NO_ACCESS)


class GlobalTableReconcile(ObjectReconcile):
    ends = False

    async def step(self, context: ReconcileContext, body: Object) -> Outcome | None:
        try:
            if outcome := await _want(context, body):
                return outcome
        except (Blocked, NotAllowed) as held:
            if not (is_ending(body) and held.reason in _LETS_GO):
                if isinstance(held, NotAllowed) or not held.passes:
                    await _retract(context, body)
                raise
        await _retract(context, body)
        await context.set_finalizer(body, FINALIZER, holds=False)
        return None

    def blocked(self, held: Blocked) -> Outcome:
        return status.blocked(held)


async def _want(context: ReconcileContext, body: Object) -> Outcome | None:
    """Send the spec, and return the outcome, or None if the object may go. Raises Blocked."""
    if is_ending(body) and FINALIZER not in body["metadata"].get("finalizers", ()):
        return None
    may_be_renamed = context.observer.sole.may_be_renamed(body)
    speaker = speaker_of(body, await context.observer.sole.namesakes(body))
    if speaker != body["metadata"]["name"]:
        raise Blocked("NameInUse", f"GlobalTable {speaker} has this tableName: delete one of them")
    pool = await _pool_of(context, body)
    its_pool = await context.any_pool(pool)
    spec = its_pool["spec"]
    if "region" not in spec:
        raise Blocked("NoRegion", f"StoragePool {pool} is no Region: set its spec.region")
    own = spec["region"]["name"]
    leaves = is_ending(body) and not await _goes_with_table(context)
    request = replicas_request(body, own, leaves=leaves)
    request |= {"ObjectUid": body["metadata"]["uid"], "Ending": is_ending(body)}
    if (team := context.team(its_pool)) is not None:
        request = within_share(request, body, own, team)
    await context.set_finalizer(body, FINALIZER, holds=True)
    if may_be_renamed and not is_strong(body):
        await _retract(context, body)
        text = "the Region leaves in a few seconds, unless another GlobalTable names the table"
        return Blocked("Postponed", text, passes=True).outcome()
    await _record(context, body, pool, own, request)
    table = await context.ask(pool, "PUT", "/v1/replicas", request)
    if is_ending(body) and not has_to_leave(table):
        return None
    return status.outcome(body, pool, own, table)


async def _retract(context: ReconcileContext, body: Object) -> None:
    if pool := body.get("status", {}).get("pool"):
        await context.retract(pool, path_of("replicas", context.table_name), body)


async def _goes_with_table(context: ReconcileContext) -> bool:
    """Return whether the replica is deleted with its Table, so that it need not leave.

    The other Regions would take its leaving for the loss of a copy, and keep their tables.
    """
    tables = [table_object(found) for found in await context.tables(context.table_name)]
    return bool(tables) and all(table.is_ending and table.deletes_items for table in tables)


async def _record(
    context: ReconcileContext, body: Object, pool: str, own: str, request: Object
) -> None:
    """Note the spec in object and pool. Raises Blocked if it is old and would remove `own`."""
    name, version = context.table_name, outdated.version(body)
    entry = supervisor_entry(await context.ask(pool, "GET", path_of("tables", name), None))
    if entry.object_uid is None:
        return
    stays = any(region["Name"] == own for region in request["Regions"])
    if not stays and outdated.is_outdated(body, entry.holder.global_table):
        table = await context.ask(pool, "PUT", "/v1/replicas", request | {"DryRun": True})
        if has_to_leave(table):
            if is_ending(body):
                await context.set_finalizer(body, FINALIZER, holds=False)
            raise outdated.refusal(body, own)
    if not is_ending(body):
        await context.observer.records.annotate(body, outdated.SENT_ANNOTATION, version)
        if entry.holder.global_table != version:
            await context.ask(pool, "PUT", path_of("holders", name), {"global_table": version})


async def _pool_of(context: ReconcileContext, body: Object) -> str:
    """Return the object's pool. A witness has no Table object, so the spec names its pool."""
    if witness := body["spec"].get("witness"):
        pool = await context.find_pool(witness["pool"])
        if pool and pool["spec"].get("region", {}).get("name") == witness["region"]:
            return str(witness["pool"])
    try:
        return await context.last_pool_of(body)
    except Blocked as held:
        if witness and not held.passes:
            held.message += (
                f". If this is the witness, it needs a StoragePool {witness['pool']}"
                f" whose spec.region.name is {witness['region']}"
            )
        raise
