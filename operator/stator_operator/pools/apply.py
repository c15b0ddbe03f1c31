"""Carries out what a plan says: the only writes to the Kubernetes API but status, Events, Lease.

In: actions of `plan.py`, in their order, and what is there. Out: writes, each of which may be
repeated; and for what the API server will not take, the reason, as a plan has it. Whoever is killed
between two writes plans again from what is there, and goes on. An ApiError that says nothing of the
object itself (no answer, too many requests) goes through.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import assert_never

from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.applied import Applied
from stator_operator.kubernetes.errors import (
    BudgetsOverlap,
    Conflict,
    NotFound,
    Refused,
    RoleLacksRule,
    TooManyRequests,
    WebhookFails,
)
from stator_operator.kubernetes.kinds import Object, kind_and_name
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.dropping import Dropping
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.node_writing import request_birth, request_node_change
from stator_operator.pools.observe import Children
from stator_operator.pools.planning.actions import (
    Action,
    Annotate,
    AnnotateClaim,
    Apply,
    Create,
    Delete,
    DeleteClaim,
    GiveBirth,
    GrowClaim,
    LabelClaim,
    LowerClaim,
    MarkClaim,
    NodeAction,
    NotePoolKey,
    ObjectAction,
    OrphanSet,
    Reason,
    RestartPod,
    StopPod,
    Waiting,
)
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
)

CLAIM = "PersistentVolumeClaim"


@dataclass(slots=True)
class Outcome:
    """What has come of a plan: `done`, and the reasons why the rest is not.

    `retemplated`: kinds and names of what now makes other pods than it did.
    """

    done: list[Action] = field(default_factory=list)
    waiting: list[Waiting] = field(default_factory=list)
    retemplated: set[tuple[str, str]] = field(default_factory=set)


@dataclass(frozen=True, slots=True)
class Writer:
    """Carries out plans. `operator_process.py` makes one for the process."""

    api: KubernetesApi
    applied: Applied
    supervisors: Leaders

    async def carry_out(
        self,
        key: Key,
        actions: Iterable[Action],
        present: Children,
        supervisor: SupervisorAddress | None,
    ) -> Outcome:
        """Carry out the actions, except those that are refused. Raises ApiError."""
        outcome = Outcome()
        for action in actions:
            refused = None
            try:
                if isinstance(action, NodeAction):
                    refused = await request_node_change(self.supervisors, supervisor, action)
                elif isinstance(action, GiveBirth):
                    refused = await request_birth(self.supervisors, supervisor, action)
                elif isinstance(action, DeleteClaim):
                    await self.dropping(key.namespace, supervisor).drop_volume(action.evidence)
                else:
                    refused = await self._carry_out(key, action, present, outcome.retemplated)
            except RoleLacksRule as lacking:
                refused = write_refused(lacking)
            except (Refused, WebhookFails) as error:
                outcome.waiting.append(write_refused(error))
                break  # What follows in a plan may count on this.
            except (SupervisorAway, SupervisorRefused) as error:
                text = f"a claim is deleted once the supervisor has recorded that: {error}"
                outcome.waiting.append(Waiting(Reason.SUPERVISOR_AWAY, text))
                break
            if refused is None:
                outcome.done.append(action)
            else:
                outcome.waiting.append(refused)
        return outcome

    def dropping(self, namespace: str, supervisor: SupervisorAddress | None) -> Dropping:
        return Dropping(self.api, self.supervisors, supervisor, namespace)

    async def set_zones(self, pool: Object, zones: list[str]) -> None:
        """Write the zones into the spec. Raises ApiError, and Conflict if the pool has changed."""
        await self.api.merge_if_unchanged(pool, {"spec": {"zones": zones}})

    async def note(self, pool: Object, annotation: str, value: str) -> None:
        """Annotate the pool, unless it has that value already. Raises ApiError."""
        own = pool["metadata"]
        if own.get("annotations", {}).get(annotation) != value:
            place = own["namespace"], own["name"], own["uid"]
            await self.api.annotate("StoragePool", *place, {annotation: value})

    async def _carry_out(
        self, key: Key, action: ObjectAction, present: Children, retemplated: set[tuple[str, str]]
    ) -> Waiting | None:
        match action:
            case Apply():
                return await self._apply(key, action, present, retemplated)
            case GrowClaim():
                return await self._grow(key, action, present)
            case RestartPod():
                return await self._restart(key, action)
            case Create(body):
                with contextlib.suppress(Conflict):  # There is one by now: it stays as it is.
                    await self.api.create(body)
            case LowerClaim():
                # Kubernetes allows it from 1.32 on. A claim that keeps its request serves on.
                with contextlib.suppress(NotFound, Refused):
                    await self._request_size(key, action)
            case MarkClaim(name, uid, departure):
                mark = {naming.DEPARTURE_ANNOTATION: departure.value or None}
                await self.api.annotate(CLAIM, key.namespace, name, uid, mark)
            case Annotate(kind, name, uid, annotations):
                await self.api.annotate(kind, key.namespace, name, uid, annotations)
            case AnnotateClaim(name, uid, annotation, value):
                await self.api.annotate(CLAIM, key.namespace, name, uid, {annotation: value})
            case LabelClaim(name, uid, labels, annotations):
                patch = {"metadata": {"uid": uid, "labels": labels, "annotations": annotations}}
                await self.api.merge(CLAIM, key.namespace, name, patch)
            case StopPod(name, uid, seconds):
                await self.api.delete("Pod", key.namespace, name, uid, grace_seconds=seconds)
            case NotePoolKey(name, uid, secret):
                note = {naming.POOL_KEY_ANNOTATION: secret}
                await self.api.annotate(CLAIM, key.namespace, name, uid, note)
            case OrphanSet(name, uid):
                await self.api.delete("StatefulSet", key.namespace, name, uid, orphan=True)
            case Delete(kind, name, uid):
                await self.api.delete(kind, key.namespace, name, uid)
            case _:
                assert_never(action)
        return None

    async def _apply(
        self, key: Key, action: Apply, present: Children, retemplated: set[tuple[str, str]]
    ) -> Waiting | None:
        body = action.body
        kind, name = kind_and_name(body)
        before = present.get((kind, name))
        if self.applied.still_holds(key, body, before):
            return None
        try:
            answer = await self.api.apply(_sent(action, before))
        except Conflict:
            if action.if_unchanged:
                return None  # Its change has the pool looked at again.
            raise
        except NotFound:
            if kind != "Certificate":
                raise
            return Waiting(
                Reason.CERT_MANAGER_MISSING,
                f"the cluster knows no {kind} of {body['apiVersion']}: install cert-manager, or"
                " set spec.tls.issuedBy to Operator",
            )
        except RoleLacksRule:
            raise
        except Refused as refused:
            return Waiting(
                "ObjectRefused", f"the API server takes no {kind} {name}: {refused.message}"
            )
        self.applied.remember(key, body, answer)
        if before is not None and _template(before) != _template(answer):
            retemplated.add((kind, name))
        return None

    async def _request_size(self, key: Key, action: GrowClaim | LowerClaim) -> None:
        patch = {"spec": {"resources": {"requests": {"storage": action.size}}}}
        await self.api.merge(CLAIM, key.namespace, action.name, patch)

    async def _grow(self, key: Key, action: GrowClaim, present: Children) -> Waiting | None:
        try:
            await self._request_size(key, action)
        except NotFound:
            return None  # It has gone meanwhile; its successor is made with the new size.
        except RoleLacksRule:
            raise
        except Refused as refused:
            claim = present.get((CLAIM, action.name), {})
            return _cannot_grow(action, claim, refused)
        return None

    async def _restart(self, key: Key, action: RestartPod) -> Waiting | None:
        """Restart a pod by eviction, so that the budget keeps all evictions to one at a time."""
        if action.at_once:
            await self.api.delete("Pod", key.namespace, action.name, action.uid, grace_seconds=0)
            return None
        try:
            await self.api.evict(key.namespace, action.name, action.uid)
        except TooManyRequests as refused:
            return Waiting(
                "RestartsWait",
                f"pod {action.name} is to be restarted: its budget does not allow it now"
                f" ({refused.message})",
            )
        except BudgetsOverlap:
            return Waiting(
                Reason.BUDGETS_OVERLAP,
                f"nobody can evict pod {action.name}: a PodDisruptionBudget other than the pool's"
                " own selects it: delete that one, or narrow its selector",
            )
        return None


def write_refused(error: Refused | WebhookFails) -> Waiting:
    """Return the reason for a write that a role, a policy, a quota or a webhook has refused."""
    if isinstance(error, RoleLacksRule):
        return Waiting(
            Reason.ROLE_LACKS_RULE,
            f"the operator's role lacks a rule: {error.message}: upgrade the chart, or copy the"
            " rules of its access/served.yaml into a role that you manage yourself",
        )
    return Waiting("ObjectRefused", f"the API server refuses a write: {error.message}")


def _cannot_grow(action: GrowClaim, claim: Object, refused: Refused) -> Waiting:
    """Return why a claim does not grow, and what to do. One without a volume only has to wait."""
    if claim.get("status", {}).get("phase") == "Pending":
        text = f"claim {action.name} grows to {action.size} when it has a volume"
        return Waiting(Reason.VOLUMES_GROW, text)
    of_class = claim.get("spec", {}).get("storageClassName") or "of the claim"
    return Waiting(
        "VolumesCannotGrow",
        f"claim {action.name} cannot grow to {action.size} and stays as it is, with its data: set"
        f" allowVolumeExpansion of StorageClass {of_class} to true, or set spec.volume.size"
        f" back and have more pods by spec.podsPerZone ({refused.message})",
    )


def _sent(action: Apply, before: Object | None) -> Object:
    if not action.if_unchanged or before is None:
        return action.body
    version = {"resourceVersion": before["metadata"]["resourceVersion"]}
    return {**action.body, "metadata": action.body["metadata"] | version}


def _template(body: Object) -> Object | None:
    template: Object | None = body.get("spec", {}).get("template")
    return template
