"""Decides which volumes the spec no longer describes, and whether the data fits the new ones.

In: a `Pool` and what is there. Out: answers for `sets.py` and `migration.py`. Invariant: only a
change of the spec makes a volume outdated. One that a person has enlarged or provided stays.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable

from stator_core.engine.placement.types import GIBIBYTE, Configuration
from stator_operator.pools.observation import ObservedClaim, ObservedPool
from stator_operator.pools.planning.actions import Reason, Waiting
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import Pool

# A drain fills a volume further than this, which leaves room for what is written meanwhile.
FILLED_FRACTION_MAX = Configuration().filled_fraction_max


def is_larger(pool: Pool, claim: ObservedClaim) -> bool:
    return amount(claim.size_given) > amount(pool.volume_size)


def differs(pool: Pool, claim: ObservedClaim) -> bool:
    """Return whether only a new volume can be as the spec says."""
    return claim.has_other_class or is_larger(pool, claim)


def is_outdated(pool: Pool, claim: ObservedClaim) -> bool:
    return claim.predates_template and differs(pool, claim)


def shrink_obstacle(
    pool: Pool, claims: Iterable[ObservedClaim], observed: ObservedPool
) -> Waiting | None:
    """Return why these claims may not be replaced by volumes of the spec's size."""
    if not any(is_larger(pool, each) and not each.is_unprovided for each in claims):
        return None
    if not observed.hears_any_node:
        text = f"volumes shrink to {pool.volume_size} once the supervisor reports the data's size"
        return Waiting(Reason.VOLUMES_MIGRATE, text)
    share = _bytes_of_fullest_zone(observed) / min(map(pool.pods_in, pool.zones))
    needed = max(share, observed.largest_partition_bytes) / FILLED_FRACTION_MAX
    if needed <= amount(pool.volume_size):
        return None
    more_pods = ", or add pods" if share > observed.largest_partition_bytes else ""
    return Waiting(
        Reason.VOLUME_TOO_SMALL,
        f"the data would fill volumes of {pool.volume_size} to more than {FILLED_FRACTION_MAX:.0%},"
        f" so the present ones stay: set spec.volume.size to at least"
        f" {math.ceil(needed / GIBIBYTE)}Gi{more_pods}",
    )


def _bytes_of_fullest_zone(observed: ObservedPool) -> int:
    """Return the bytes of the fullest zone.

    Zones without a spare pod are preferred, because a replica that moves is on two disks.
    """
    by_zone: Counter[str] = Counter()
    for node in observed.nodes or ():
        if node.is_heard and node.replicas:
            by_zone[node.zone] += max(node.living_bytes, node.folder_bytes - node.kept_bytes)
    calm = by_zone.keys() - {each.zone for each in observed.claims if each.is_spare}
    return max((by_zone[zone] for zone in calm or by_zone), default=0)
