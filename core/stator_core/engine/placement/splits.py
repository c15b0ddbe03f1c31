"""Splits partitions that are too big, too hot or too few, and merges those that are small and cold.

In: the view and the ledger. Out: SplitPartition, MergePartitions, and for neighbours that could
merge but lie on different nodes the desired moves that bring them together, which `replicas.py`
fulfils. Neither moves data: a split's halves keep the members, a merge needs equal members.

Invariant: a merged partition is far below the thresholds for a split, and a range that has just
changed is left alone for a while. So splits and merges never undo each other in a loop.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Final

from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.types import (
    MergePartitions,
    NodeState,
    ReplicaReport,
    SplitPartition,
    TableSpecification,
    Unsplittable,
)
from stator_core.engine.placement.view import ClusterView, Partition
from stator_core.model.keys.bounds import Bound

Pair = tuple[Partition, Partition]

# A cut at a key is made from this heat on. With enforced capacity, a key's ceiling is the split
# rate itself, so its partition would never quite reach that.
THROTTLED_HEAT: Final = 0.9
HOT_KEY_HEAT: Final = 0.75  # A pod's one core serves little more than one partition's split rate.
OWES_ITEMS: Final = (
    "a trigger of an ended stream has existing items left to send: let it finish, or delete it"
)


def hot_halves(partitions: list[Partition], view: ClusterView) -> list[Partition]:
    """Return the partitions to spread: split lately and too busy to merge, or always spread."""
    least = view.configuration.merge_fraction
    return [
        each
        for each in partitions
        if each.partition_id in view.halves.groups
        if view.heat[each.partition_id] > least or view.is_always_spread(each)
    ]


def _split_bytes(partition: Partition, view: ClusterView) -> int:
    table, limits = view.table_of(partition), view.configuration
    return limits.split_bytes_in_memory if table and table.is_in_memory else limits.split_bytes


def _tokens_start(partition: Partition, view: ClusterView) -> int | None:
    """Return the only hash at which the system partition is split, or None for any other."""
    table = view.table_of(partition)
    return table.tokens_start if table and partition.descriptor.range.start == 0 else None


def _rests(partition: Partition, view: ClusterView, seconds: float) -> bool:
    assert partition.leader is not None
    return view.now - partition.leader.range_since < seconds


# ------------------------------------------------------------------------------------------- split


class SplitRules:
    """The rules for splits. A plan has one instance, because it hands out child ids."""

    def __init__(self, view: ClusterView, ledger: Ledger, next_partition_id: int) -> None:
        self.view = view
        self.ledger = ledger
        self.next_partition_id = next_partition_id

    def split(self, partition: Partition) -> None:
        """Cut a partition that is too big at its byte median, one too hot at its traffic median.

        One that is too wide for its table's units is cut in the middle first. That needs no
        measured traffic, so it does not wait after the last split.
        """
        limits, hashes = self.view.configuration, partition.descriptor.range
        if (tokens_start := _tokens_start(partition, self.view)) is not None:
            is_hot = self.view.heat[partition.partition_id] >= 1.0
            if is_hot and hashes.is_cut_by((tokens_start, b"")):
                self._cut(partition, (tokens_start, b""), self._why_not(partition))
            return
        if self.view.is_too_wide(partition) and self._is_made(partition):
            middle = (hashes.start + hashes.end) // 2
            self._cut(partition, (middle, b""), self._why_not(partition))
            return
        leader = partition.leader
        assert leader is not None
        is_big = partition.size_bytes >= _split_bytes(partition, self.view)
        warmth = self.view.heat[partition.partition_id]
        if not is_big and warmth < THROTTLED_HEAT:
            return
        busiest = _busiest(partition)
        is_lopsided = busiest.hot_key_share > limits.hot_key_share_max
        cut = _key_cut(partition, self.view, leader.byte_cut if is_big else busiest.traffic_cut)
        if not is_big and not is_lopsided:
            cut = None  # A cut between hashes does as well, and keeps each Query in one partition.
        if not is_big and warmth < 1.0 and cut is None:
            return
        why_not = self._why_not(partition)
        if not why_not and _rests(partition, self.view, limits.split_rest_seconds):
            why_not = "should be split, but rests after its last change of range"
        if not why_not and not is_big and is_lopsided and cut is None:
            share = round(100 * busiest.hot_key_share)
            why_not = f"hot, but one key makes {share} % of the traffic: a split would not help"
        at_hash = leader.byte_median if is_big else busiest.traffic_median
        if cut is None and at_hash is not None and hashes.is_cut_by((at_hash, b"")):
            cut = at_hash, b""
        if not why_not and cut is None:
            why_not = f"too {'big' if is_big else 'hot'}, but no hash cuts it in halves"
        self._cut(partition, cut, why_not)

    def _is_made(self, partition: Partition) -> bool:
        """Return whether the table is past CREATING. Until then it keeps its first partitions."""
        table = self.view.table_of(partition)
        return table is not None and table.status != "CREATING"

    def _cut(self, partition: Partition, cut: Bound | None, why_not: str) -> None:
        if why_not or cut is None:
            self.ledger.skip(partition.subject, why_not)
        elif self.ledger.may_disturb(partition):
            at_hash, at_rest = cut
            self.ledger.decide(
                SplitPartition(*partition.as_planned, at_hash, self.next_partition_id, at_rest)
            )
            self.next_partition_id += 1

    def _why_not(self, partition: Partition) -> str:
        limits = self.view.configuration
        known = len(self.view.map_of(partition.descriptor.table_identifier).segments)
        if known >= limits.partitions_per_table_max:
            return f"should be split, but its table has {known} partitions, the most there may be"
        if not self.view.has_good_majority(partition):
            return "should be split, but too few members have caught up"
        if partition.leader is not None and partition.leader.owes_items:
            return f"should be split, but {OWES_ITEMS}"
        return ""


def _busiest(partition: Partition) -> ReplicaReport:
    """Return the busiest replica's report.

    Eventual reads go to the nearest replica, so the leader may have seen none of them.
    """
    assert partition.leader is not None
    return max(
        (partition.leader, *partition.members.values()),
        key=lambda each: each.read_units_per_second + each.write_units_per_second,
    )


def _key_cut(partition: Partition, view: ClusterView, reported: Bound | None) -> Bound | None:
    """Return a reported cut at a key, if the partition may be split there."""
    table = view.table_of(partition)
    if reported is None or table is None or not table.may_cut_at_keys:
        return None
    return reported if partition.descriptor.range.is_cut_by(reported) else None


def unsplittable_keys(partitions: list[Partition], view: ClusterView) -> Iterator[Unsplittable]:
    """Yield the keys that outgrow a partition or take most of its rate, and that no cut divides."""
    limits = view.configuration
    for each in partitions:
        table, leader, heat = view.table_of(each), each.leader, view.heat[each.partition_id]
        if table is None or leader is None or table.tokens_start or table.is_in_memory:
            continue
        is_big = leader.has_one_hash and each.size_bytes >= limits.split_bytes
        if is_big and not table.may_cut_at_keys:
            yield Unsplittable(each.descriptor, None, each.size_bytes, heat)
        if heat < HOT_KEY_HEAT or _rests(each, view, limits.split_rest_seconds):
            continue
        busiest = _busiest(each)
        heat *= busiest.hot_key_share
        is_hot = busiest.hot_hash is not None and heat >= HOT_KEY_HEAT
        if is_hot and _key_cut(each, view, busiest.traffic_cut) is None:
            yield Unsplittable(each.descriptor, busiest.hot_hash, each.size_bytes, heat)


# ------------------------------------------------------------------------------------------- merge


def merging_pair(table: TableSpecification, view: ClusterView) -> Pair | None:
    """Return the table's first two neighbours that should merge. One pair merges at a time."""
    if not view.configuration.merges or table.status not in ("ACTIVE", "UPDATING"):
        return None
    if table.has_shards:
        return None
    in_order = [
        view.led[descriptor.partition_id]
        for descriptor in view.map_of(table.identifier).partitions
        if descriptor.partition_id in view.led
        if not (table.tokens_start and descriptor.range.start == 0)
    ]
    if len(in_order) <= max(1, table.partitions_on_creation):
        return None
    for left, right in pairwise(in_order):
        touching = left.descriptor.range.high == right.descriptor.range.low
        if touching and _is_small_and_cold(left, right, view):
            return left, right
    return None


def _is_small_and_cold(left: Partition, right: Partition, view: ClusterView) -> bool:
    limits = view.configuration
    if view.is_too_wide(left, right):
        return False
    if any(_rests(side, view, limits.merge_rest_seconds) for side in (left, right)):
        return False
    # A node that restarts forgets its traffic and its splits, so all would look cold and old.
    leaders = [side.leader for side in (left, right) if side.leader is not None]
    if any(view.now - each.started_at < limits.merge_rest_seconds for each in leaders):
        return False
    small = left.size_bytes + right.size_bytes <= limits.merge_fraction * _split_bytes(left, view)
    heat = view.heat[left.partition_id] + view.heat[right.partition_id]
    return small and heat <= limits.merge_fraction


def desired_moves(view: ClusterView) -> dict[int, frozenset[str]]:
    """Return, for both sides of each merging pair, the nodes to lie on: the left side's.

    A pair is left out while the left side's members are changing or about to.
    """
    wished: dict[int, frozenset[str]] = {}
    for table in view.tables.values():
        pair = merging_pair(table, view)
        if pair is None:
            continue
        left, right = pair
        nodes = left.descriptor.node_ids
        stays = all(view.state_of(node_id) is NodeState.ALIVE for node_id in nodes)
        if stays and not left.is_moving and len(nodes) == table.replication:
            wished[left.partition_id] = wished[right.partition_id] = nodes
    return wished


def merge(table: TableSpecification, view: ClusterView, ledger: Ledger) -> None:
    """Merge the table's pair, once both lie on the same nodes and all voters have caught up."""
    pair = merging_pair(table, view)
    if pair is None:
        return
    left, right = pair
    if left.descriptor.node_ids != right.descriptor.node_ids:
        ledger.skip(right.subject, f"merges with partition {left.partition_id} once moved to it")
        return
    if not all(_is_whole(side, view) for side in pair):
        ledger.skip(right.subject, f"merges with partition {left.partition_id} once both are whole")
        return
    if ledger.may_disturb(left) and ledger.may_disturb(right):
        ledger.decide(
            MergePartitions(*left.as_planned, right.partition_id, right.descriptor.epochs)
        )


def _is_whole(partition: Partition, view: ClusterView) -> bool:
    voters = partition.descriptor.voters
    return not partition.is_moving and len(view.good_voters(partition)) == len(voters)
