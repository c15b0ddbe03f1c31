"""Keeps Argo CD and Flux from pruning the Secrets that 0.4.0 and earlier made without marks."""

from __future__ import annotations

from typing import Final

from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.kinds import has_labels
from stator_operator.objects.secrets import NEVER_PRUNED

AGAIN_SECONDS: Final = 3_600.0  # A restore may bring such a Secret back.


async def mark_secrets(api: KubernetesApi, namespace: str, pool: str) -> float:
    """Mark a pool's irreplaceable Secrets. What a person has set or brought stays.

    For `each_pool.py`. Raises ApiError.
    """
    for name in (
        naming.access_keys_secret_name(pool),
        naming.authority_secret_name(pool),
        naming.pool_key_secret_name(pool),
    ):
        metadata = await api.metadata("Secret", namespace, name)
        if metadata is None or not has_labels({"metadata": metadata}, naming.MANAGED_BY_US):
            continue
        present = metadata.get("annotations") or {}
        if missing := {key: text for key, text in NEVER_PRUNED.items() if key not in present}:
            await api.annotate("Secret", namespace, name, metadata["uid"], missing)
    return AGAIN_SECONDS
