"""How many voters the partitions get, from the pool's members and the system partition's voters.

It is three, with two exceptions. A pool that was born in fewer zones has one copy in each, until
it has three. In a large pool the system partition has five, so that any two nodes may be lost.

Invariant: whether a node answers changes neither number. So an outage takes no copy away, and no
partition begins with fewer because of it.

Giving a pod up does not take the five back to three, since its replacement would soon undo that.

On its way between three and five the system partition has four voters for a moment, and then needs
the zone that has two.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Final

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.placement.types import COPIES, Node, NodeState

LARGE_POOL_NODES: Final = 9
LARGE_POOL_SYSTEM_COPIES: Final = 5


def copies_per_zone(copies: int) -> int:
    """Return how many of a partition's voters may share a zone. Of five, that is a minority."""
    return max(1, (copies - 1) // 2)


def table_copies(nodes: Collection[Node], system: PartitionDescriptor | None) -> int:
    """Return the most copies that tables get. A pool that has had three never goes back."""
    if system is None or _voter_count(system) >= COPIES:
        return COPIES
    return min(COPIES, len({node.zone for node in nodes if _is_member(node)}))


def system_copies(nodes: Collection[Node], system: PartitionDescriptor | None) -> int:
    """Return the copies of the system partition, and of the tokens' own partitions.

    A node that is given up is usually replaced. So only a drain ends the five, or the want of
    nodes to spread them over.
    """
    members = [node for node in nodes if _is_member(node)]
    staying = Counter(node.zone for node in members if not node.is_leaving)
    per_zone = copies_per_zone(LARGE_POOL_SYSTEM_COPIES)
    can_spread = sum(min(count, per_zone) for count in staying.values()) >= LARGE_POOL_SYSTEM_COPIES
    has_five = system is not None and _voter_count(system) >= LARGE_POOL_SYSTEM_COPIES
    keeps_five = has_five and staying.total() == len(members)
    if can_spread and (staying.total() >= LARGE_POOL_NODES or keeps_five):
        return LARGE_POOL_SYSTEM_COPIES
    return table_copies(nodes, system)


def _is_member(node: Node) -> bool:
    return node.state is not NodeState.REMOVED and not node.replace_now


def _voter_count(partition: PartitionDescriptor) -> int:
    """While one voter replaces another, only one of them is counted."""
    return len(partition.voters if partition.joint is None else partition.joint.incoming)
