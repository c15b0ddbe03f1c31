"""Finds the ranges of keys that have lost their majority."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor, gaps_between
from stator_core.engine.partitions.map import PartitionMap
from stator_core.features.quorum_recovery import sources
from stator_core.features.quorum_recovery.survey import Condition, Survey, Survivor


class LostNode(NamedTuple):
    node_id: str
    zone: str = ""
    pod: str = ""


class Loss(NamedTuple):
    """`survivor` is the replica that would be read, or else one that lacks its key."""

    range: HashRange
    partition_id: int | None = None
    survivor: Survivor | None = None


class Losses:
    """What the surveys of one incarnation show. A node that is rewound counts for no majority."""

    def __init__(self, surveys: Sequence[Survey]) -> None:
        self._surveys = {survey.node_id: survey for survey in surveys}
        self.survivors = sources.by_identifier(surveys)
        self._by_partition: dict[int, list[Survivor]] = defaultdict(list)
        for survey in surveys:
            for survivor in survey.survivors:
                self._by_partition[survivor.partition_id].append(survivor)
        self._newest = {
            partition_id: max((each.descriptor for each in held), key=lambda of: of.seniority)
            for partition_id, held in self._by_partition.items()
        }
        self.nodes = self._silent()
        # With fewer, whatever looks like a gap is a partition that is being made or destroyed.
        self._are_two_lost = len(self.nodes) + sum(survey.is_rewound for survey in surveys) >= 2

    def of(self, identifier: int) -> list[Loss]:
        """Return the lost ranges of a table or index, in order."""
        held, owners = self.survivors.get(identifier, []), PartitionMap(identifier)
        for survivor in held:
            owners = owners.updated(survivor.descriptor)
        found = [
            _loss(segment.range, segment.descriptor, held)
            for segment in owners.segments
            if not self._will_serve(segment.descriptor.partition_id, segment.range)
        ]
        if self._are_two_lost:
            found += map(Loss, gaps_between(segment.range for segment in owners.segments))
        return sorted(found, key=lambda loss: loss.range.low)

    def _will_serve(self, partition_id: int, hashes: HashRange) -> bool:
        """A member that has missed a split catches up, and then has the child too."""
        newest = self._newest[partition_id]
        members = (
            held for held in self._by_partition[partition_id] if newest.replica(held.replica_id)
        )
        ranges = [newest.range, *(held.descriptor.range for held in members)]
        return self._has_majority(newest) and any(map(hashes.overlaps, ranges))

    def _has_majority(self, partition: PartitionDescriptor) -> bool:
        """Return whether it can elect a leader that has its items. A replica yet to come votes."""
        held = self._by_partition[partition.partition_id]
        if self._are_two_lost and all(each.condition is Condition.PARTIAL for each in held):
            return False
        able = set(self._able_voters(partition))
        joint, voters = partition.joint, frozenset(voter.replica_id for voter in partition.voters)
        sides = (voters,) if joint is None else (joint.incoming, joint.outgoing)
        return all(2 * len(able & side) > len(side) for side in sides)

    def _able_voters(self, partition: PartitionDescriptor) -> Iterator[int]:
        for voter in partition.voters:
            if (survey := self._surveys.get(voter.node_id)) is None or survey.is_rewound:
                continue
            is_destroyed = survey.tombstones.get(partition.partition_id, 0) >= voter.replica_id
            if not (is_destroyed and self._are_two_lost):
                yield voter.replica_id

    def _silent(self) -> tuple[LostNode, ...]:
        known = {
            node_id: LostNode(node_id)
            for partition in self._newest.values()
            for node_id in partition.node_ids
        }
        for survey in self._surveys.values():
            for node_id, member in survey.members.items():
                known[node_id] = LostNode(node_id, member["zone"], member.get("pod", ""))
        excluded = {node_id for survey in self._surveys.values() for node_id in survey.excluded}
        silent = known.keys() - self._surveys.keys() - excluded
        return tuple(known[node_id] for node_id in sorted(silent))


def _loss(hashes: HashRange, owner: PartitionDescriptor, held: Sequence[Survivor]) -> Loss:
    holders = [survivor for survivor in held if survivor.descriptor.range.overlaps(hashes)]
    for condition in (Condition.WHOLE, Condition.KEYLESS):
        if fitting := [survivor for survivor in holders if survivor.condition is condition]:
            return Loss(hashes, owner.partition_id, sources.newest_first(fitting)[0])
    return Loss(hashes, owner.partition_id)
