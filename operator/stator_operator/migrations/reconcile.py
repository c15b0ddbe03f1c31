"""The gate before a pool's reconcile: one of 0.5.0 or earlier is upgraded by `short_stop.py`.

Nothing else of the operator meets such a pool. It has no supervisor that could be asked
(`supervisor_address`), so all other objects wait, and quote its condition Managed.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.times import time_text
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.migrations.old_pool_status import old_pool_status
from stator_operator.migrations.short_stop import RELEASE, old_parts, plan_stop, plan_waiting
from stator_operator.pools.observe import PoolObservation
from stator_operator.pools.planning.actions import PASSING, Plan, Reason
from stator_operator.pools.reading import observed_pool
from stator_operator.pools.reconcile import AGAIN_SECONDS, PoolReconcile, obstacle_to_changes
from stator_operator.resources.storage_pool import Pool

STOPPING_SECONDS = 1.0


@dataclass(slots=True)
class MigratingReconcile(PoolReconcile):
    """The reconcile of pools. `allowed_stop` is the release for which pools may be stopped."""

    allowed_stop: str = ""

    async def _manage(self, key: Key, pool: Pool, found: PoolObservation) -> float | None:
        old, now = old_parts(pool.name, found.children.values()), self.wall()
        if not old.is_old:
            return await PoolReconcile._manage(self, key, pool, found)
        observed = observed_pool(pool, found.children.values(), None, 0.0, now)
        # Its pods would stop serving if their certificate expired, or not start without a Secret.
        found, secrets = await self._plan_secrets(key, pool, found, observed)
        lacking = (each for each in secrets.waiting if each.reason not in PASSING)

        async def carry_out(wanted: Plan, body: Object) -> float:
            done, _ = await self._carry_out(key, Plan(wanted.actions), Plan(secrets.actions), found)
            waiting = (*done.waiting, *wanted.waiting)[0]  # A refused write comes first.
            stops = old.is_stopping or waiting.reason == Reason.UPGRADE_ROLLS
            status = old_pool_status(pool, observed, body, waiting, time_text(now), stops=stops)
            await self.status_writer.write(body, status)
            return STOPPING_SECONDS if stops else AGAIN_SECONDS

        if old.is_stopping:
            return await carry_out(plan_stop(pool, old, observed, now), found.body)
        wanted = plan_waiting(
            pool,
            old,
            observed,
            now,
            is_allowed=self.allowed_stop == RELEASE,
            obstacle=obstacle_to_changes(pool, found) or next(lacking, None),
        )
        if not wanted.waiting:
            async with self._turns.lock:
                if (why := await self._turns.why_queued(found.body)) is None:
                    body = await self._take_turn(pool, found.body)
                    return await carry_out(plan_stop(pool, old, observed, now), body)
            wanted.wait(Reason.UPGRADE_QUEUED, why)
        return await carry_out(wanted, found.body)
