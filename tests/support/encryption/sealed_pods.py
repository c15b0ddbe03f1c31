"""Gives the pods of a small cluster encrypted stores, whose keys a test can take away."""

from __future__ import annotations

import asyncio

from stator_node.features.encryption.key_manager import KeyManager
from support.encrypted_stores import Encryption
from support.small_cluster import SmallCluster


class SealedPods:
    """The pods of a small cluster, each with an encrypted store and a key manager."""

    def __init__(self, cluster: SmallCluster) -> None:
        self.cluster = cluster
        self.below = {pod.node_id: pod.store for pod in cluster.pods}
        self.sealings = {pod.node_id: Encryption(pod.node_id) for pod in cluster.pods}
        self.managers: dict[str, KeyManager] = {}
        for pod in cluster.pods:
            self._seal(pod)

    def _seal(self, pod) -> None:
        sealing, below = self.sealings[pod.node_id], self.below[pod.node_id]
        pod.store = sealing(below)
        pod.store.lose_power = below.lose_power
        pod.keys = self.managers[pod.node_id] = KeyManager(pod.store, sealing.keys, is_whole=True)
        pod.keys.shares_secrets = True

    async def restart(self, *pods) -> None:
        for pod in pods:
            await pod.kill()
            self._seal(pod)
            await pod.start()
        await asyncio.sleep(1)

    async def move_key(self, *pods, is_away: bool) -> None:
        for pod in pods:
            self.sealings[pod.node_id].keys.away = {"own"} if is_away else set()
            await self.managers[pod.node_id].round()
