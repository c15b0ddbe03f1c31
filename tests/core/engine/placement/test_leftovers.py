"""Whatever a node has missed, its leftovers stay while they are needed, and never block for good.

`test_convergence.py` lets a member catch up whatever else its node holds. Here a node refuses a
snapshot of keys that another of its replicas owns, as a real one does.
"""

from __future__ import annotations

from dataclasses import replace

from hypothesis import example, given, settings
from hypothesis import strategies as st

from stator_core.engine.partitions.descriptor import PartitionDescriptor, merge, split, with_learner
from stator_core.engine.placement.types import DeleteStray, ReplicaReport
from support.engine.member_changes import entering_joint, leaving_joint
from support.engine.placement_world import Group, PlannedCluster
from support.engine.plans import explain, plan

picks = st.integers(0, 3)
histories = st.lists(st.tuples(st.sampled_from(["split", "merge", "move"]), picks), max_size=6)
troubles = st.dictionaries(picks, st.sampled_from(["behind", "unaware", "unled"]), max_size=2)


class Absence:
    """Node c1 is away while partitions change. Then it returns with the replicas that it had."""

    def __init__(self) -> None:
        self.world = PlannedCluster({"a1": "a", "b1": "b", "c1": "c", "c2": "c"})
        groups = self.world.table("a1 b1 c1", "a1 b1 c1")
        self.held = {each.descriptor.partition_id: each.descriptor for each in groups}
        self.absorbed: dict[int, set[int]] = {key: set() for key in self.held}
        self.before_move: dict[int, PartitionDescriptor] = {}
        self.troubles: dict[int, str] = {}  # by partition id

    def groups(self) -> list[Group]:
        return sorted(self.world.groups.values(), key=lambda each: each.descriptor.range)

    def pick(self, pick: int) -> Group:
        return self.groups()[pick % len(self.world.groups)]

    def split(self, group: Group) -> None:
        old, child_id = group.descriptor, self.world.next_partition_id
        self.world.next_partition_id += 1
        group.descriptor, child = split(old, (old.range.start + old.range.end) // 2, child_id)
        self.world.groups[child_id] = replace(group, descriptor=child, applied=dict(group.applied))
        self.absorbed[child_id] = set(self.absorbed[old.partition_id])

    def merge(self, group: Group) -> None:
        left = group.descriptor
        for right in (each.descriptor for each in self.groups()):
            # A merge waits until every member has frozen the right partition.
            is_frozen = "c1" not in right.node_ids or self.held.get(right.partition_id) == right
            if right.range.low == left.range.high and left.node_ids == right.node_ids and is_frozen:
                group.descriptor = merge(left, right)
                key = right.partition_id
                self.absorbed[left.partition_id] |= {key, *self.absorbed[key]}
                del self.world.groups[key]

    def move(self, group: Group) -> None:
        if "c1" in group.descriptor.node_ids:
            joint = entering_joint(with_learner(group.descriptor, "c2"), 4, 3)
            self.before_move[joint.partition_id] = joint
            group.descriptor = leaving_joint(joint)
            group.applied[4] = group.last_index

    def reports(self) -> list[ReplicaReport]:
        """A trouble is that of all followers, or of the leader if the partition is unled."""
        reports = [ReplicaReport("c1", 3, each, False, 1, 0, 0) for each in self.held.values()]
        for key, group in self.world.groups.items():
            trouble, last = self.troubles.get(key), group.last_index
            for voter in group.descriptor.voters:
                is_first, known = voter.node_id == "a1", group.descriptor
                if trouble == "unaware" and not is_first:
                    known = self.before_move.get(key, known)
                applied = 0 if trouble == "behind" and not is_first else last
                leads = is_first and trouble != "unled"
                if voter.node_id != "c1" and self.world.machines[voter.node_id].is_up:
                    reports.append(
                        ReplicaReport(
                            voter.node_id, voter.replica_id, known, leads, 1, applied, last
                        )
                    )
        return reports

    def inputs(self):
        seen = replace(self.world.observation(), replicas=tuple(self.reports()))
        return self.world.specification(), seen, self.world.now

    def delete_leftovers(self) -> None:
        deleted = [each for each in plan(*self.inputs()) if isinstance(each, DeleteStray)]
        for action in deleted:
            assert action.node_id == "c1"
            self.check_needless(self.held[action.partition_id])
        for action in deleted:
            del self.held[action.partition_id]

    def check_needless(self, old: PartitionDescriptor) -> None:
        for key, group in self.world.groups.items():
            new, trouble = group.descriptor, self.troubles.get(key)
            if not new.range.overlaps(old.range):
                continue
            is_member = "c1" in new.node_ids
            assert trouble != "unled", "nobody vouches for its keys"
            assert trouble != "behind" or is_member, "it is a spare copy"
            if key == old.partition_id:
                assert not is_member, "it is a member"
                assert trouble != "unaware", "its vote is needed"
            if is_member and key in self.held and old.partition_id in self.absorbed[key]:
                assert self.held[key].range.high != old.range.low, "its neighbour has yet to merge"

    def take_snapshots(self) -> None:
        """A snapshot ends the replicas that it has absorbed. Any other owner refuses it."""
        for key, group in self.world.groups.items():
            new = group.descriptor
            others = {k: v for k, v in self.held.items() if k not in {key, *self.absorbed[key]}}
            if "c1" in new.node_ids and not any(
                new.range.overlaps(v.range) for v in others.values()
            ):
                self.held = {**others, key: new}


@settings(max_examples=max(1, settings().max_examples // 2))
@given(histories, troubles, st.booleans())
@example([("move", 0)], {0: "unaware"}, False)
@example([("split", 0), ("move", 0), ("move", 1)], {1: "behind"}, False)
@example([("merge", 0)], {}, False)
@example([("split", 0), ("move", 0)], {}, True)
@example([("split", 0), ("move", 0)], {1: "unled"}, False)
@example([("split", 1), ("move", 0), ("move", 1), ("merge", 0)], {}, False)
def test_a_leftover_goes_neither_too_early_nor_never(history, troubles, is_another_down):
    absence = Absence()
    for change, pick in history:
        getattr(absence, change)(absence.pick(pick))
    absence.world.machines["b1"].is_up = not is_another_down
    absence.troubles = {absence.pick(k).descriptor.partition_id: v for k, v in troubles.items()}

    absence.delete_leftovers()
    absence.troubles = {}
    for _ in range(3):
        absence.delete_leftovers()
        absence.take_snapshots()

    members = [each.descriptor for each in absence.groups() if "c1" in each.descriptor.node_ids]
    expected = {each.partition_id: each for each in members}
    assert absence.held == expected, explain(*absence.inputs())
