"""Reconciles a Trigger: tells its table's supervisor of it, and writes its status.

Its Services and Secrets are not watched, but read at each look. It has no finalizer, which would
hold up a namespace whose operator or role goes first: `remove_orphans` finds what is left of it.
The mapping of an object that Kubernetes has only forgotten pauses, and keeps its position.
"""

from __future__ import annotations

import logging
from contextlib import suppress
from typing import Final

from stator_operator import naming
from stator_operator.backups.context import ReconcileContext
from stator_operator.backups.object_reconcile import ObjectReconcile
from stator_operator.backups.outcome import Blocked, Outcome
from stator_operator.kubernetes.errors import RoleLacksRule
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.supervisor_client import SupervisorAway
from stator_operator.teams.shares import NO_ACCESS
from stator_operator.triggers import own_secrets, plan, urls
from stator_operator.triggers.target import check_names, target_of

logger = logging.getLogger(__name__)

ORPHANS_SECONDS: Final = 30.0


class TriggerReconcile(ObjectReconcile):
    ends = False

    async def __call__(self, key: Key) -> float | None:
        again = await super().__call__(key)
        if again is None:  # It has gone.
            for pool in await self.observer.api.items("StoragePool", key.namespace):
                await self.remove_orphans(key.namespace, pool["metadata"]["name"])
            for shared in self.observer.shared_pools(key.namespace):
                await self.remove_orphans(*shared)
        return again

    async def step(self, context: ReconcileContext, body: Object) -> Outcome | None:
        if is_ending(body):
            return None
        pool = await self._pool_of(context, body)
        context = context.of_remains()
        its_pool = await context.any_pool(pool)
        targets, flaw = {}, None
        try:
            targets = await _targets(context, body, its_pool)
        except Blocked as held:
            flaw = held
        path = f"/v1/triggers/{context.namespace}/{body['metadata']['name']}"
        async with context.records(pool) as records:
            record = await records.identify(its_pool, body, plan.subject(body["spec"]))
        asked = plan.request(plan.as_first_created(body, record), targets)
        asked |= plan.past(body, record) | {"continues": plan.continues(record)}
        if context.is_shared(pool):
            asked["team"] = context.namespace
        try:
            said = await context.ask(pool, "PUT", path, asked)
        except Blocked as held:
            return plan.blocked(plan.refusal(held), Outcome(fields={"pool": pool}))
        async with context.records(pool) as records:
            await records.save(its_pool, record, {plan.HAS_MAPPING: True})
        return plan.outcome(body, pool, said, flaw, self.wall())

    async def _pool_of(self, context: ReconcileContext, body: Object) -> str:
        """Return the Trigger's pool. With no Table and no status, it is that with its record."""
        try:
            return await context.last_pool_of(body)
        except Blocked as held:
            if held.reason != "TableUnknown":
                raise
            own = [each["metadata"]["name"] for each in await context.items("StoragePool")]
            for pool in (*own, *map("/".join, self.observer.shared_pools(context.namespace))):
                with suppress(Blocked, SupervisorAway):
                    its_pool, name = await context.any_pool(pool), body["metadata"]["name"]
                    asked = its_pool, "Trigger", context.namespace, name
                    if await self.observer.records.was_deleted(*asked) is False:
                        return str(pool)
            raise

    def blocked(self, held: Blocked) -> Outcome:
        return plan.blocked(held)

    async def remove_orphans(self, namespace: str, pool: str) -> float:
        """Remove the mappings and functions whose Triggers are gone or belong to another pool.

        Returns the seconds to the next round. Raises ApiError.
        """
        context = ReconcileContext(self.observer, namespace)
        with suppress(Blocked, SupervisorAway):
            said = await context.ask(pool, "GET", "/v1/triggers", None)
            for owner in said["owners"]:
                path, table_name = f"/v1/triggers/{owner}", said["tables"].get(owner, "")
                its_namespace, _, name = owner.partition("/")
                reference = naming.pool_reference((namespace, pool), its_namespace)
                try:
                    body = await self.observer.api.get("Trigger", its_namespace, name)
                except RoleLacksRule:
                    if its_namespace == namespace:
                        raise
                    # The team's Trigger may still exist, so its mapping keeps its position.
                    await context.ask(pool, "DELETE", f"{path}/targets", None)
                    continue
                if await self._must_pause(context, pool, owner, body):
                    await context.ask(pool, "DELETE", f"{path}/targets", None)
                elif body is None or not _belongs(body, reference):
                    await context.ask(pool, "DELETE", path, None)
                    logger.info("pool %s/%s has given up Trigger %s", namespace, pool, owner)
                elif table_name and await self._is_withdrawn(its_namespace, reference, table_name):
                    await context.ask(pool, "DELETE", f"{path}/targets", None)
        return ORPHANS_SECONDS

    async def _must_pause(
        self, context: ReconcileContext, pool: str, owner: str, body: Object | None
    ) -> bool:
        """Return whether the mapping's object is forgotten, or replaced by one not yet at work."""
        if body is not None and (is_ending(body) or "pool" in body.get("status", {})):
            return False
        its_pool, (namespace, _, name) = await context.any_pool(pool), owner.partition("/")
        was_deleted = await self.observer.records.was_deleted(its_pool, "Trigger", namespace, name)
        return was_deleted is False if body is None else was_deleted is True

    async def _is_withdrawn(self, namespace: str, pool: str, table_name: str) -> bool:
        """Return whether the pool no longer lets a team have this Trigger."""
        context = ReconcileContext(self.observer, namespace, table_name).of_remains()
        try:
            if context.is_shared(pool):
                await context.any_pool(pool)
        except Blocked as held:
            return held.reason in NO_ACCESS
        return False


def _belongs(body: Object, pool: str) -> bool:
    return not is_ending(body) and body.get("status", {}).get("pool", pool) == pool


async def _targets(context: ReconcileContext, body: Object, pool: Object) -> Object:
    """Return the members of the request that say where records go. Raises Blocked."""
    check_names(body)
    spec, secret, targets = body["spec"], None, {}
    team = context.team(pool)
    found = await _checked_secrets(context, spec)
    if "header" in spec:
        secret = found["Secret", spec["header"]["secretKeyRef"]["name"]]
    if "service" in spec:
        service = await context.get("Service", spec["service"]["name"])
        targets["target"] = target_of(body, service, secret)
    for member, field in (("target", "target"), ("on_failure", "onFailure")):
        if (named := spec.get(field)) is not None:
            wanted = [("Secret", name) for name in urls.secret_names(named)]
            if name := urls.service_name(named, context.namespace, pool, team):
                wanted.append(("Service", name))
            found |= {each: await context.get(*each) for each in wanted if each not in found}
            targets[member] = urls.target_of(body, named, pool, found, team)
    return targets


async def _checked_secrets(
    context: ReconcileContext, spec: Object
) -> dict[tuple[str, str], Object | None]:
    """Return the Secrets with a Trigger's credentials, by kind and name. Raises Blocked."""
    uses, found = [*own_secrets.uses_of(spec)], {}
    pools = await context.items("StoragePool") if uses else []
    for use in uses:
        secret = found["Secret", use.name] = await context.get("Secret", use.name)
        own_secrets.check(use, secret, pools)
    return found
