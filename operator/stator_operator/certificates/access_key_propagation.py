"""Propagates a changed access key to the gateways and cache nodes of a pool within seconds.

A kubelet brings a changed Secret into a pod when it next looks at the pod: every minute or two, and
at once when the pod's object changes. So the version of the Secret is written onto the gateways'
pods as an annotation, which nobody but the operator reads. Kubernetes: "Configure a Pod to Use a
ConfigMap", "Mounted ConfigMaps are updated automatically"; kubelets treat Secrets alike.

In: the version of Secret POOL-access-keys, asked for every few seconds; where it is another than
before, the gateways' pods. Out: annotations. Run by `each_pool.py`.
Invariants: of the Secret no more than its metadata is asked for; no pod is restarted; nothing is
written while the Secret stays as it is; a pod that bears another version is found whoever was
killed before writing it. A pod that is made later needs nothing: it begins with what is there then.

The Secret is polled, because the right to watch Secrets would show the operator all of them. The
annotation is no digest of the keys, because a weak key could be guessed from that. The right to
patch pods adds little, since the operator controls their templates. Kubelets that do not watch
Secrets are untested.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.kinds import Object, PoolName, is_live

ROUND_SECONDS = 3.0


def pods_behind(version: str, pods: Iterable[Object]) -> tuple[Object, ...]:
    """Return the pods that still run and have not been told of this version of the access keys."""
    return tuple(each for each in pods if is_live(each) and _told_of(each) != version)


def _told_of(pod: Object) -> str | None:
    annotations = pod["metadata"].get("annotations") or {}
    version: str | None = annotations.get(naming.ACCESS_KEYS_VERSION_ANNOTATION)
    return version


@dataclass(slots=True)
class AccessKeyPropagator:
    """Tells the pods of all pools. `operator_process.py` makes one for the process."""

    api: KubernetesApi
    # The version that all gateways of a pool were told of. Forgotten with the process: then their
    # annotations are looked at once more.
    _told: dict[PoolName, str] = field(default_factory=dict)

    async def once(self, namespace: str, pool: str) -> float:
        """Look at a pool's access keys once, and return the seconds until the next look.

        Raises ApiError. The failure for one pod holds up no other, and is raised when all were
        told.
        """
        name = naming.access_keys_secret_name(pool)
        metadata = await self.api.metadata("Secret", namespace, name)
        if metadata is None:
            return ROUND_SECONDS  # The reconcile of pools makes another.
        version = metadata["resourceVersion"]
        if self._told.get((namespace, pool)) == version:
            return ROUND_SECONDS
        pods: list[Object] = []
        for component in (naming.GATEWAY, naming.CACHE):
            labels = naming.selector_text(naming.selector(pool, component))
            pods += await self.api.items("Pod", namespace, labels)
        annotations = {naming.ACCESS_KEYS_VERSION_ANNOTATION: version}
        refused: ApiError | None = None
        for pod in pods_behind(version, pods):
            name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
            try:
                await self.api.annotate("Pod", namespace, name, uid, annotations)
            except ApiError as error:
                refused = error
        if refused is not None:
            raise refused
        self._told[namespace, pool] = version
        return ROUND_SECONDS
