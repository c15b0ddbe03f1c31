"""Reads a Cache's pods from the Kubernetes API."""

from __future__ import annotations

from stator_operator import naming
from stator_operator.caches.object import Cache
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.kinds import Object


async def pods_of(api: KubernetesApi, cache: Cache) -> list[Object]:
    """Raises ApiError."""
    return await api.items("Pod", cache.namespace, naming.selector_text(cache.selector))
