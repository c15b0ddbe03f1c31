"""Reads the observed state from the Kubernetes API and a pool's supervisor. Decides nothing.

In: the key of an object, from a reconcile. Out: objects, as they are now; what is not there is None
or absent. ApiError goes through: without a whole picture nothing is planned.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable
from dataclasses import dataclass, replace

from stator_core.json_types import Members
from stator_core.problems import PartProblem
from stator_operator import naming
from stator_operator.certificates.supervisor_tls import (
    IdentityRefused,
    identity_of,
    identity_secret_name,
)
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Refused
from stator_operator.kubernetes.kinds import Object, has_labels, kind_and_name
from stator_operator.kubernetes.work_queue import Key
from stator_operator.objects.gateway_autoscaler import AUTOSCALER
from stator_operator.objects.pod import HEALTH_PORT
from stator_operator.objects.stateful_set import DATA
from stator_operator.pools.generations import present_generation
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.machines import machine_of
from stator_operator.pools.observation import ObservedPod, ObservedPool
from stator_operator.pools.pod_reading import is_being_created
from stator_operator.pools.secrets import secret_names
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
    is_unborn,
    supervisor_address,
)

logger = logging.getLogger(__name__)

# The kinds that a pool's children are of, and what its children make.
CHILD_KINDS = (
    "StatefulSet",
    "Deployment",
    "Service",
    "PodDisruptionBudget",
    "NetworkPolicy",
    "PersistentVolumeClaim",
    "Pod",
)

POD_ANSWER_SECONDS = 1.0  # A pod on a lost machine delays each reconcile by this.

Children = dict[tuple[str, str], Object]  # by kind and name


@dataclass(frozen=True, slots=True)
class PoolObservation:
    """A pool's object and everything with its label, and what its supervisor says."""

    body: Object
    children: Children
    secrets: dict[str, Object]  # by name: those of `secrets.secret_names`
    supervisor: SupervisorAddress | None
    facts: Members | None  # the answer to GET /v1/pool; None: nobody answers
    lacks_service_account: bool = False
    unborn: Members | None = None  # the answer to GET /v1/birth, if the supervisor is unborn

    def of_kind(self, kind: str) -> list[Object]:
        return [each for (found, _), each in self.children.items() if found == kind]


@dataclass(frozen=True, slots=True)
class Observer:
    """Reads the observed state. `operator_process.py` makes one for the process."""

    api: KubernetesApi
    supervisors: Leaders

    async def pool(self, key: Key) -> PoolObservation | None:
        """Observe a pool with its children, or return None if there is none. Raises ApiError."""
        body = await self.pool_itself(key)
        if body is None:
            self.supervisors.forget((key.namespace, key.name))
            return None
        labels = naming.selector_text(naming.pool_selector(key.name))
        lists = await asyncio.gather(
            *(self.api.items(kind, key.namespace, labels) for kind in CHILD_KINDS)
        )
        children = {kind_and_name(each): each for listed in lists for each in listed}
        generation = present_generation(key.name, children.values())
        sets = [
            ("StatefulSet", naming.stateful_set_name(key.name, zone, generation))
            for zone in body["spec"].get("zones", ())
        ]
        children |= await self.named(key.namespace, sets, children)
        autoscaler = AUTOSCALER, naming.gateway_name(key.name)
        children |= await self.named(key.namespace, [autoscaler], {})
        children |= await self._warnings(key, children)
        secrets = await self._secrets(key.namespace, secret_names(body))
        account = body["spec"].get("serviceAccountName")
        is_missing = bool(account) and not await self.api.get(
            "ServiceAccount", key.namespace, account
        )
        wanted = naming.selector(key.name, naming.SUPERVISOR)
        pods = [it for it in children.values() if it["kind"] == "Pod" and has_labels(it, wanted)]
        supervisor = await self._leader(key.namespace, key.name, pods, secrets)
        facts, unborn = await self._facts(supervisor)
        if supervisor is not None and not self.supervisors.leads(supervisor):  # not any more
            supervisor = await self._leader(key.namespace, key.name, pods, secrets)
            facts, unborn = await self._facts(supervisor)
        return PoolObservation(body, children, secrets, supervisor, facts, is_missing, unborn)

    async def _warnings(self, key: Key, children: Children) -> Children:
        """Return the Events of storage pods that may be waiting for their volumes."""
        storage = naming.selector(key.name, naming.STORAGE)
        selectors = [
            f"regarding.uid={each['metadata']['uid']},type=Warning"
            for each in children.values()
            if has_labels(each, storage) and is_being_created(each)
        ]
        lists = [await self.api.items("Event", key.namespace, fields=it) for it in selectors]
        return {kind_and_name(each): each for listed in lists for each in listed}

    async def pool_itself(self, key: Key) -> Object | None:
        """Return the pool's object without its children. Raises ApiError."""
        return await self.api.get("StoragePool", key.namespace, key.name)

    async def all_pools(self, namespaces: Iterable[str] | None) -> list[Object]:
        """Return the pools' objects in these namespaces, or in all. Raises ApiError."""
        lists = [await self.api.items("StoragePool", each) for each in namespaces or (None,)]
        return [body for listed in lists for body in listed]

    async def nodes(self) -> list[Object]:
        """Return the cluster's machines. Raises ApiError."""
        return await self.api.items("Node", None)

    async def with_unheard_problems(
        self, found: PoolObservation, observed: ObservedPool
    ) -> ObservedPool:
        """Add why the storage pods that run, and that no supervisor hears, are not ready."""
        known = observed.problems
        unheard = [
            pod
            for pod in observed.pods
            if pod.is_started and not (pod.is_ready or pod.is_ending)
            if not observed.is_heard(pod.name) and all(each.pod != pod.name for each in known)
        ]
        told = await asyncio.gather(*(self._problems_of(found, pod) for pod in unheard))
        more = [problem for each in told for problem in each]
        return replace(observed, problems=(*known, *more)) if more else observed

    async def _problems_of(self, found: PoolObservation, pod: ObservedPod) -> list[PartProblem]:
        if (told := await self.ask_pod(found, pod.name, "/v1/problems")) is None:
            return []
        place = "storage", pod.name, pod.zone, ""
        return [PartProblem(*place, each["cause"], each["detail"]) for each in told["problems"]]

    async def ask_pod(self, found: PoolObservation, pod: str, path: str) -> Members | None:
        """Return what a pod's health port says, or None if it does not answer."""
        if not (host := found.children["Pod", pod]["status"].get("podIP")):
            return None
        address = SupervisorAddress(host, pod, HEALTH_PORT)
        try:
            return await self.supervisors.ask(address, "GET", path, seconds=POD_ANSWER_SECONDS)
        except SupervisorAway, SupervisorRefused:
            return None

    async def deleted_machines(self, found: PoolObservation, pods: Iterable[str]) -> dict[str, str]:
        """Return the deleted Nodes that had these pods' volumes, by claim. Raises ApiError."""
        claims = (found.children.get(("PersistentVolumeClaim", f"{DATA}-{it}")) for it in pods)
        try:
            return {
                claim["metadata"]["name"]: machine
                for claim in filter(None, claims)
                if (machine := await self._deleted_machine(claim))
            }
        except Refused:
            return {}  # An operator of some namespaces sees no machines, so none counts as deleted.

    async def _deleted_machine(self, claim: Object) -> str | None:
        name = claim["spec"].get("volumeName")
        volume = await self.api.get("PersistentVolume", None, name) if name else None
        if volume is None or (selector := machine_of(claim, volume)) is None:
            return None
        label, machine = selector
        if await self.api.items("Node", None, f"{label}={machine}"):
            return None
        # A Node that has registered again lacks a driver's label until that driver runs.
        named = await self.api.items("Node", None, fields=f"metadata.name={machine}")
        return None if named else machine

    async def named(
        self, namespace: str, names: Iterable[tuple[str, str]], known: Children
    ) -> Children:
        """Read the objects of these kinds and names that are not `known`, as they lack our label.

        Raises ApiError.
        """
        missing = [each for each in names if each not in known]
        found = await asyncio.gather(
            *(self.api.get(kind, namespace, name) for kind, name in missing)
        )
        return {each: body for each, body in zip(missing, found, strict=True) if body is not None}

    async def supervisor(self, namespace: str, pool: str) -> SupervisorAddress | None:
        """Return where a pool's leading supervisor answers, or None if none does.

        Raises ApiError.
        """
        pods = await self.pods(namespace, naming.selector(pool, naming.SUPERVISOR))
        return await self._leader(namespace, pool, pods, {})

    async def pods(self, namespace: str, labels: dict[str, str]) -> list[Object]:
        """Return the pods with these labels. Raises ApiError."""
        return await self.api.items("Pod", namespace, naming.selector_text(labels))

    async def _secrets(self, namespace: str, names: Iterable[str]) -> dict[str, Object]:
        found = await self.named(namespace, [("Secret", name) for name in names], {})
        return {name: each for (_, name), each in found.items()}

    async def _leader(
        self, namespace: str, pool: str, pods: list[Object], secrets: dict[str, Object]
    ) -> SupervisorAddress | None:
        """Return which of these pods to ask, with the certificate to show it. Raises ApiError."""
        names = {name for each in pods if (name := identity_secret_name(each))} - set(secrets)
        secrets = secrets | await self._secrets(namespace, names)
        addresses = [address for each in pods if (address := _address(each, secrets))]
        return await self.supervisors.find((namespace, pool), addresses)

    async def _facts(
        self, address: SupervisorAddress | None
    ) -> tuple[Members | None, Members | None]:
        """Return what a leader says of its pool, and what an unborn supervisor says instead."""
        if address is None:
            return None, None
        try:
            try:
                return await self.supervisors.ask(address, "GET", "/v1/pool"), None
            except SupervisorRefused as refused:
                if not is_unborn(refused):
                    raise
                return None, await self.supervisors.ask(address, "GET", "/v1/birth")
        except (SupervisorAway, SupervisorRefused) as error:
            logger.info("nothing is known of %s: %s", address.name, error)
            return None, None


def _address(pod: Object, secrets: dict[str, Object]) -> SupervisorAddress | None:
    name = identity_secret_name(pod)
    if name is None:
        return supervisor_address(pod)
    if name not in secrets:
        return None  # The pod has not begun either: it waits for the same Secret.
    try:
        return supervisor_address(pod, identity_of(secrets[name]))
    except IdentityRefused as error:
        logger.info("supervisor %s cannot be asked: %s", pod["metadata"]["name"], error)
        return None
