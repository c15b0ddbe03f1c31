"""The only functions that delete a claim or a pool. Each takes the evidence of `evidence.py`."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from dataclasses import dataclass

from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.evidence import PoolEmptied, VolumeEvidence
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.supervisor_client import SupervisorAddress

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Dropping:
    """Deletes claims and pools.

    `supervisor` writes the audit. If it is None, a deletion is only logged.
    """

    api: KubernetesApi
    supervisors: Leaders
    supervisor: SupervisorAddress | None
    namespace: str

    async def drop_volume(self, evidence: VolumeEvidence) -> None:
        """Delete a claim.

        Raises ApiError. After SupervisorAway or SupervisorRefused, the claim is still there.

        The audit comes first, because an operator that is killed would not make up for it.
        """
        await self._audit(evidence)
        await self.api.delete("PersistentVolumeClaim", self.namespace, evidence.claim, evidence.uid)
        logger.warning(
            "claim %s/%s is deleted, because %s", self.namespace, evidence.claim, evidence.reason
        )

    async def drop_pool(self, pool: Object, evidence: Iterable[PoolEmptied]) -> None:
        """Delete a pool and its claims.

        Raises as `drop_volume` does, and Conflict if a Table has just taken the pool over.
        """
        # The chart protects a pool that has tables, and the dead letters may still be there.
        allowed = {"metadata": {"annotations": {naming.ALLOW_DELETION_ANNOTATION: "true"}}}
        await self.api.merge_if_unchanged(pool, allowed)
        for each in evidence:
            await self.drop_volume(each)  # Kubernetes keeps a claim until its pod has ended.
        name, uid = pool["metadata"]["name"], pool["metadata"]["uid"]
        await self.api.delete("StoragePool", self.namespace, name, uid)
        logger.warning("pool %s/%s is deleted, because its table is gone", self.namespace, name)

    async def _audit(self, evidence: VolumeEvidence) -> None:
        if self.supervisor is None or not evidence.is_audited:
            return
        members = {
            "volume": evidence.claim,
            "uid": evidence.uid,
            "evidence": type(evidence).__name__,
            "reason": evidence.reason,
        }
        await self.supervisors.ask(self.supervisor, "POST", "/v1/deletions", members)
