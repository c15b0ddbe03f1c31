"""Reconciles a StoragePool: observe, plan, apply, write the status.

In: a pool's key, from the queue. Out: nothing but what `apply.py` and `status_writing.py` write.
Level-triggered: it asks what is there, never what has happened, so it may be called at any time,
be broken off anywhere, and begin again in another process.

kopf's handlers are not used, because they keep their progress in annotations, which can contradict
the objects. Reads of the API server are not cached, which adds up with hundreds of pools.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime

from stator_core.times import time_text
from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition, condition_of, is_true, merged
from stator_operator.kubernetes.errors import RoleLacksRule
from stator_operator.kubernetes.kinds import Object, PoolName, is_ending, kind_and_name
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.metrics import PoolMetrics
from stator_operator.pools.apply import CLAIM, Writer, write_refused
from stator_operator.pools.deleted_tables import sync_deleted_tables
from stator_operator.pools.finalizing import finalize
from stator_operator.pools.generations import Handover, present_generation
from stator_operator.pools.health import HEALTHY
from stator_operator.pools.issuer_change import certificate_objects, certificates_of
from stator_operator.pools.left_pools import end_if_empty, left_by
from stator_operator.pools.observation import ObservedPod, ObservedPool
from stator_operator.pools.observe import Observer, PoolObservation
from stator_operator.pools.planning.actions import Apply, Create, Plan, Reason, Waiting
from stator_operator.pools.planning.auto_scaling import Memory, Scaled, scale
from stator_operator.pools.planning.birth import plan_birth
from stator_operator.pools.planning.inventory import (
    AUTHORITY_SECONDS,
    INVENTORY_ANNOTATION,
    foreign_claims,
    inventory_text,
    lost_conditions,
    missing_objects,
    restored_inventory,
)
from stator_operator.pools.planning.missing_objects import missing_conditions, recorded_conditions
from stator_operator.pools.planning.ownership import separate
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.planning.replace_requests import tie_requests
from stator_operator.pools.planning.scaling_record import ScalingRecord, record_of
from stator_operator.pools.planning.zones import NODES_UNREADABLE, chosen_zones
from stator_operator.pools.quotas import quota_conditions, sync_quotas
from stator_operator.pools.reading import (
    found_cluster_id,
    lacking_of,
    observed_pool,
    unborn_of,
    with_deleted_machines,
    with_new_templates,
)
from stator_operator.pools.roll_progress import (
    awaited_deployments,
    unhealthy_pods,
    what_is_left,
    why_paused,
)
from stator_operator.pools.secrets import certificate_end, plan_secrets
from stator_operator.pools.status import pool_status
from stator_operator.pools.upgrade_queue import UPGRADING, is_upgrade_due, with_release
from stator_operator.pools.upgrades import Roll, UpgradeTurns
from stator_operator.resources.storage_pool import PodSettings, Pool, pool_of

# While something is under way, what the supervisor knows is asked for this often.
AGAIN_SECONDS = 5.0
UNBORN_SECONDS = 1.0  # No object changes when a supervisor hears the last node of a new pool.
NO_ZONES_SECONDS = 30.0
AWAITED = ("Ready", "FullyReplicated", "StandbyReady", "Archiving", "Encrypted", "KeysAvailable")


@dataclass(slots=True)
class PoolReconcile:
    """The reconcile of pools.

    `clock` gives seconds that nobody sets, and `wall` the time of day, as statuses have it.
    `handover` plans whatever concerns more than the present generation of storage.
    """

    observer: Observer
    writer: Writer
    status_writer: StatusWriter
    settings: PodSettings
    clock: Callable[[], float]
    wall: Callable[[], datetime]
    handover: Callable[[Pool, PoolObservation, ObservedPool], Awaitable[Handover]]
    namespaces: tuple[str, ...] | None = None  # those that are served; None: all
    missing: Mapping[PoolName, list[str]] = field(default_factory=dict)  # `ObjectRecords.missing`
    full: Mapping[PoolName, list[str]] = field(default_factory=dict)  # `ObjectRecords.full`
    # Since when each pool has been whole, by uid. Forgotten with the process: then it is waited
    # for again, which is slow and never wrong.
    _whole_since: dict[str, float] = field(default_factory=dict)
    # Likewise, the load of each pool that sizes itself.
    _memories: dict[Key, Memory] = field(default_factory=dict)
    # Likewise, since when each pool's pods have been lost, by their uids.
    _lost_since: dict[Key, dict[str, float]] = field(default_factory=dict)
    # Likewise, since when each restored pool has lacked only its authority.
    _restored_since: dict[Key, float] = field(default_factory=dict)
    # The pools that were seen to have no Certificate, which is then not looked for again.
    _without_certificates: set[Key] = field(default_factory=set)
    _turns: UpgradeTurns = field(init=False)

    def __post_init__(self) -> None:
        self._turns = UpgradeTurns(self.observer, self.namespaces, self.settings.image, self.clock)

    def sizes_itself(self, key: Key) -> bool:
        """Return whether the pool's load is to be sampled, even while nothing happens."""
        return key in self._memories

    async def __call__(self, key: Key) -> float | None:
        """Look at the pool once. Raises ApiError."""
        try:
            found = await self.observer.pool(key)
        except RoleLacksRule as refused:
            if (body := await self.observer.pool_itself(key)) is not None:
                await self._say_not_accepted(body, write_refused(refused))
            raise
        if found is None:
            self.writer.applied.forget(key)
            self._without_certificates.discard(key)
            self._memories.pop(key, None)
            self._lost_since.pop(key, None)
            self._restored_since.pop(key, None)
            self.status_writer.metrics.said(key.kind, key.namespace, key.name, [])
            self.status_writer.metrics.pools.pop((key.namespace, key.name), None)
            return None
        if is_ending(found.body):
            return None  # Kubernetes deletes its children; nothing of ours has to be done before.
        for condition in lost_conditions(found.body):
            found = replace(found, body=await self._say(found.body, condition))
        if (awaited := self._rest_of_restore(key, found)) is not None:
            await self._say_not_accepted(found.body, awaited)
            return AGAIN_SECONDS
        if "zones" not in found.body["spec"]:
            return await self._choose_zones(found)
        return await self._manage(key, self._pool(found), found)

    async def _manage(self, key: Key, pool: Pool, found: PoolObservation) -> float | None:
        observed = observed_pool(
            pool,
            found.children.values(),
            found.facts,
            self._whole_seconds(pool, found),
            self.wall(),
            None if found.supervisor is None else found.supervisor.pod,
        )
        observed = replace(observed, unborn=unborn_of(pool, found.unborn))
        observed = await self._with_machines(found, self._with_losses_as_seen(key, observed))
        observed = await self.observer.with_unheard_problems(found, observed)
        stays = None
        is_held = pool.is_in_maintenance or foreign_claims(pool, found.of_kind(CLAIM))
        if (table_name := left_by(found.body)) and not (is_held or observed.earlier_claims):
            if (stays := await end_if_empty(table_name, found, observed, self.writer)) is None:
                return None
        return await self._converge(key, pool, found, observed, stays)

    async def _converge(
        self,
        key: Key,
        pool: Pool,
        found: PoolObservation,
        observed: ObservedPool,
        stays: Waiting | None,
    ) -> float | None:
        """Plan, apply and write the status. `stays`: why the pool outlasts its deleted Table."""
        found, roll = await self._roll(pool, found, observed)
        observed = replace(observed, roll_obstacle=roll.obstacle)
        before, scaled = found.body.get("status", {}), None
        if pool.auto_scaling is None:
            self._memories.pop(key, None)
        else:
            record = record_of(pool, observed, before)
            pool = replace(pool, pods_by_zone=record.pods)  # A new decision is written first.
            scaled = await self._scale(key, found, pool, observed, record)
        handover = await self.handover(pool, found, observed)
        wanted = self._plan(pool, found, observed, handover)
        wanted.do(*tie_requests(found.of_kind("Pod")))
        wanted = with_release(pool, wanted, found.children, is_queued=roll.queued is not None)
        found, secrets = await self._plan_secrets(key, pool, found, observed)
        done, retemplated = await self._carry_out(key, wanted, secrets, found)
        observed = with_new_templates(pool, observed, retemplated)
        left = what_is_left(pool, observed, found.children, has_new_templates=bool(retemplated))
        upgrading = roll.conditions(pool.image, left, done)
        if not upgrading:
            done.waiting += tuple(awaited_deployments(pool, found.children, retemplated))
        supervisors = self.observer.supervisors
        is_told = await sync_deleted_tables(pool, found, supervisors, self.status_writer.poster)
        is_told &= await sync_quotas(pool, found, supervisors)
        finalized = await finalize(pool, found, supervisors, done, is_upgrading=bool(upgrading))
        if stays is not None:
            done.wait_for(stays)
        now = time_text(self.wall())
        missing = missing_conditions(found.body, self.missing.get((key.namespace, key.name)))
        missing += recorded_conditions(found.body, self.full.get((key.namespace, key.name), ()))
        further = *upgrading, *finalized, *quota_conditions(found.body, found.facts), *missing
        status = pool_status(
            pool, observed, done, before, now, scaled, (*further, *handover.conditions)
        )
        await self.status_writer.write(found.body, status)
        if observed.nodes is not None or "hasTables" in status:  # It has served.
            inventory = inventory_text(pool, observed, (*upgrading, *finalized))
            await self.writer.note(found.body, INVENTORY_ANNOTATION, inventory)
        if observed.unborn is not None:
            return UNBORN_SECONDS
        is_under_way = handover.conditions or _is_under_way(done, status) or not is_told
        return AGAIN_SECONDS if is_under_way else None

    def _plan(
        self, pool: Pool, found: PoolObservation, observed: ObservedPool, handover: Handover
    ) -> Plan:
        if (obstacle := obstacle_to_changes(pool, found)) is not None:
            return Plan(waiting=(obstacle,))
        if pool.is_in_maintenance:
            return plan(pool, observed)
        if handover.changes_generation:
            return Plan(handover.actions)
        wanted = plan(pool, observed)
        plan_birth(pool, observed, self.wall().timestamp(), wanted)
        wanted.do(*handover.actions)
        return wanted

    def _rest_of_restore(self, key: Key, found: PoolObservation) -> Waiting | None:
        """Return what a restored pool still waits for, before anything is created for it."""
        since = self._restored_since.pop(key, self.clock())
        if (inventory := restored_inventory(found.body)) is None:
            return None
        if missing := missing_objects(key.name, inventory, found.of_kind(CLAIM), found.secrets):
            return missing
        name = naming.authority_secret_name(key.name)
        if name in found.secrets or found.body["spec"]["tls"]["issuedBy"] != "Operator":
            return None
        self._restored_since[key] = since
        if self.clock() - since >= AUTHORITY_SECONDS:
            return None
        text = f"a new authority is made unless Secret {name} is restored within a minute"
        return Waiting(Reason.RESTORE_INCOMPLETE, text)

    async def _roll(
        self, pool: Pool, found: PoolObservation, observed: ObservedPool
    ) -> tuple[PoolObservation, Roll]:
        """Take the turn if an upgrade is due. Also returns `found` with its new status."""
        is_upgrading, is_due = is_true(found.body, UPGRADING), is_upgrade_due(pool, found.children)
        is_paused = condition_of(found.body, UPGRADING).get("reason") == Reason.UPGRADE_PAUSED
        paused = why_paused(observed)
        if is_paused and paused and not is_due:
            return found, Roll(paused=paused)
        if (is_due or is_paused) and not is_upgrading:
            async with self._turns.lock:
                why: str | None = "the upgrade begins when the pool can be changed again"
                if not (pool.is_in_maintenance or obstacle_to_changes(pool, found)):
                    why = await self._turns.why_queued(found.body)
                if why is not None:
                    return found, Roll(queued=why) if is_due else Roll(paused=why)
                is_upgrading = True
                found = replace(found, body=await self._take_turn(pool, found.body))
        if is_due:  # None of its pods is new yet.
            return found, Roll(is_upgrading=True, has_old_templates=True)
        present = found.children
        pods = tuple(unhealthy_pods(pool, observed, present, self.wall(), is_upgrade=is_upgrading))
        # A release that has failed here, or still may, must not go on to other pools.
        if is_upgrading and paused and not (pods or any(awaited_deployments(pool, present, ()))):
            return found, Roll(paused=paused)
        return found, Roll(is_upgrading, unhealthy=pods)

    async def _take_turn(self, pool: Pool, body: Object) -> Object:
        """Write that it is this pool's turn to upgrade. Return the object with that."""
        text = f"the pool upgrades to {pool.image}"
        return await self._say(body, Condition(UPGRADING, True, Reason.UPGRADE_ROLLS, text))

    async def _plan_secrets(
        self, key: Key, pool: Pool, found: PoolObservation, observed: ObservedPool
    ) -> tuple[PoolObservation, Plan]:
        """Plan the Secrets, and note the metrics. Also returns `found` with its Certificates."""
        found = await self._with_certificates(key, pool, found)
        issued = certificates_of(pool, found.children)
        self.status_writer.metrics.pools[key.namespace, key.name] = PoolMetrics(
            certificate_end(pool.name, found.secrets),
            pool.tls.lifetime_seconds,
            tuple(each.name for each in observed.claims),
        )
        now = self.wall().timestamp()
        claims = *observed.claims, *observed.earlier_claims
        return found, plan_secrets(pool, found.secrets, now, claims, issued)

    async def _with_certificates(
        self, key: Key, pool: Pool, found: PoolObservation
    ) -> PoolObservation:
        """Add cert-manager's objects, if the pool names an issuer or may have named one before."""
        if pool.tls.issuer is not None:
            self._without_certificates.discard(key)
        elif key in self._without_certificates:
            return found
        try:
            present = await self.observer.named(key.namespace, certificate_objects(pool), {})
        except RoleLacksRule:
            if pool.tls.issuer is not None:
                raise
            present = {}
        if not present and pool.tls.issuer is None:
            self._without_certificates.add(key)
        return replace(found, children=found.children | present)

    async def _scale(
        self,
        key: Key,
        found: PoolObservation,
        pool: Pool,
        observed: ObservedPool,
        record: ScalingRecord,
    ) -> Scaled:
        """Announce the decision that is on record, or take the next."""
        memory = self._memories.get(key, Memory())
        scaled = scale(pool, observed, record, memory, self.wall().timestamp())
        self._memories[key] = scaled.memory
        if record.last is None or record.last.is_announced:
            return scaled
        await self.status_writer.poster.post(found.body, [record.last.announcement()])
        announced = replace(record.last, is_announced=True)
        return replace(scaled, record=replace(scaled.record, last=announced))

    async def _choose_zones(self, found: PoolObservation) -> float:
        """Choose the zones, and write them into the spec.

        There they stay, whatever becomes of the nodes.
        """
        labels = (each["metadata"]["labels"] for each in found.of_kind("PersistentVolumeClaim"))
        earlier = {each[naming.ZONE_LABEL] for each in labels if naming.ZONE_LABEL in each}
        try:
            zones = chosen_zones(found.body["spec"], await self.observer.nodes(), earlier)
        except RoleLacksRule:
            zones = NODES_UNREADABLE
        if isinstance(zones, Waiting):
            await self._say_not_accepted(found.body, zones)
            return NO_ZONES_SECONDS
        await self.writer.set_zones(found.body, zones)
        return AGAIN_SECONDS

    async def _say_not_accepted(self, body: Object, waiting: Waiting) -> None:
        await self._say(body, Condition("Accepted", False, waiting.reason, waiting.message))

    async def _say(self, body: Object, condition: Condition) -> Object:
        """Write one condition, and keep the rest of the status. Return the object with it."""
        now = time_text(self.wall())
        before = body.get("status", {})
        conditions: list[Object] = before.get("conditions", [])
        said = merged((condition,), conditions, body["metadata"]["generation"], now)
        others = [each for each in conditions if each["type"] != condition.type]
        status = {**before, "conditions": [*said, *others]}
        await self.status_writer.write(body, status)
        return body | {"status": status}

    def _pool(self, found: PoolObservation) -> Pool:
        name = found.body["metadata"]["name"]
        ids = (found_cluster_id(name, found.of_kind(each)) for each in ("StatefulSet", CLAIM))
        pool = pool_of(found.body, self.settings, next(filter(None, ids), None))
        services = (each["metadata"] for each in found.of_kind("Service"))
        certified = (it["name"] for it in services if naming.CERTIFIED_LABEL in it["labels"])
        generation = present_generation(name, found.children.values())
        return replace(pool, certified=tuple(sorted(certified)), storage_generation=generation)

    def _whole_seconds(self, pool: Pool, found: PoolObservation) -> float:
        """Return how long every partition has had its replicas, as far as this process has seen."""
        if lacking_of(pool, found.facts) != 0:
            self._whole_since.pop(pool.uid, None)
            return 0.0
        return self.clock() - self._whole_since.setdefault(pool.uid, self.clock())

    async def _with_machines(self, found: PoolObservation, observed: ObservedPool) -> ObservedPool:
        cut_off = [each.name for each in observed.pods if each.cut_off_seconds]
        return with_deleted_machines(observed, await self.observer.deleted_machines(found, cut_off))

    def _with_losses_as_seen(self, key: Key, observed: ObservedPool) -> ObservedPool:
        """Count no pod as lost for longer than this process has seen it so.

        `lost_seconds` compares two machines' wall clocks. If ours were ahead, a pod that only
        restarts would seem long lost, and its volume would be replaced.
        """
        before, now = self._lost_since.get(key, {}), self.clock()
        since = self._lost_since[key] = {}

        def as_seen(pod: ObservedPod) -> ObservedPod:
            if pod.lost_seconds is None:
                return pod
            since[pod.uid] = before.get(pod.uid, now)
            return replace(pod, lost_seconds=min(pod.lost_seconds, now - since[pod.uid]))

        return replace(observed, pods=tuple(map(as_seen, observed.pods)))

    async def _carry_out(
        self, key: Key, wanted: Plan, secrets: Plan, found: PoolObservation
    ) -> tuple[Plan, set[tuple[str, str]]]:
        """Carry out both plans, the Secrets first, because pods wait for them.

        Return what was done, with what was not as further reasons to wait, and the objects that got
        a new template.
        """
        actions = (*secrets.actions, *wanted.actions)
        known = found.children | {("Secret", name): each for name, each in found.secrets.items()}
        names = [kind_and_name(each.body) for each in actions if isinstance(each, Apply)]
        present = known | await self.observer.named(key.namespace, names, known)
        allowed = separate(actions, present)
        supervisor = found.supervisor if found.facts or found.unborn else None
        outcome = await self.writer.carry_out(key, allowed.actions, present, supervisor)
        done = tuple(each for each in outcome.done if not isinstance(each, Create))
        waiting = (*secrets.waiting, *wanted.waiting, *allowed.waiting, *outcome.waiting)
        return Plan(done, waiting), outcome.retemplated


def obstacle_to_changes(pool: Pool, found: PoolObservation) -> Waiting | None:
    """Return why no pod or volume may be changed.

    Without its account, a pod would not come back.
    """
    if not found.lacks_service_account:
        return foreign_claims(pool, found.of_kind(CLAIM))
    text = (
        f"namespace {pool.namespace} has no ServiceAccount {pool.service_account}: make it, or"
        " change spec.serviceAccountName"
    )
    return Waiting(Reason.SERVICE_ACCOUNT_MISSING, text)


def _is_under_way(done: Plan, status: dict[str, object]) -> bool:
    """Return whether to look again soon, even if no object changes."""
    if done.waiting or any(not isinstance(each, Apply) for each in done.actions):
        return True
    conditions = status["conditions"]
    assert isinstance(conditions, list)
    awaited = (*AWAITED, HEALTHY)
    return any(each["type"] in awaited and each["status"] != "True" for each in conditions)
