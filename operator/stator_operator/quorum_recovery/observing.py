"""Reads a pool's other generations, and asks its storage pods while that can decide anything.

The pods are asked on their health port, because a leader that has lost its store knows of no
recovery, and no supervisor leads before the birth.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime

from stator_core.problems import Cause
from stator_operator import naming
from stator_operator.kubernetes.kinds import has_labels, is_ending
from stator_operator.pools.generations import Handover, generation_of, storage_objects
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.observe import Observer, PoolObservation
from stator_operator.pools.pod_reading import is_on_silent_machine
from stator_operator.pools.reading import observed_pool
from stator_operator.quorum_recovery.observation import ObservedRecovery, PodWord, RecoveryStatus
from stator_operator.quorum_recovery.plan import plan_handover
from stator_operator.resources.storage_pool import Pool

# A rewound node gives no report, so a supervisor may not know of its seal.
MAY_BE_SEALED = Cause.VOLUME_SEALED.value, Cause.VOLUME_REWOUND.value


async def recovery_handover(
    observer: Observer,
    wall: Callable[[], datetime],
    pool: Pool,
    found: PoolObservation,
    present: ObservedPool,
) -> Handover:
    children = found.children.values()
    numbers = set(map(generation_of, storage_objects(pool.name, children)))
    others = {
        number: observed_pool(replace(pool, storage_generation=number), children, None, 0.0, wall())
        for number in sorted(numbers - {pool.storage_generation})
    }
    listed = found.facts["recoveries"] if found.facts and present.nodes is not None else ()
    statuses = tuple(map(RecoveryStatus.from_json, listed))
    recovery = ObservedRecovery(pool, present, others, {}, statuses, _cut_off(pool, found))
    if present.earlier_claims or any(each.cause in MAY_BE_SEALED for each in present.problems):
        recovery = replace(recovery, words=await _words(observer, found, recovery))
    return plan_handover(recovery, found.children)


async def _words(
    observer: Observer, found: PoolObservation, recovery: ObservedRecovery
) -> dict[str, PodWord]:
    """Ask the storage pods. One on a lost machine may show an address that another has by now."""
    pods = *recovery.present.pods, *recovery.other_pods
    names = [pod.name for pod in pods if pod.is_started and pod.lost_seconds is None]
    answers = await asyncio.gather(*(observer.ask_pod(found, name, "/v1/node") for name in names))
    return {
        name: PodWord.from_json(told)
        for name, told in zip(names, answers, strict=True)
        if told and (told["cluster_id"], told["pod"]) == (recovery.pool.cluster_id, name)
    }


def _cut_off(pool: Pool, found: PoolObservation) -> tuple[tuple[str, str], ...]:
    """Return the pods without data that Kubernetes would move only after five minutes."""
    selectors = [naming.selector(pool.name, part) for part in (naming.SUPERVISOR, naming.GATEWAY)]
    return tuple(
        (pod["metadata"]["name"], pod["metadata"]["uid"])
        for pod in found.of_kind("Pod")
        if any(has_labels(pod, selector) for selector in selectors)
        if is_on_silent_machine(pod) and not is_ending(pod)
    )
