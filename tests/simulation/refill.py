"""How a large pool makes lost copies anew: the real planner over a model of its pods.

A copy takes `COPY_SECONDS` if nothing slows it. With `is_shared` that is all that a pod can send or
receive, so its copies share it. The planner is asked every `ROUND_SECONDS`, and what it decides is
done by the next round. "By four moves" is the best that four at a time could do: without a pause.
"""

from __future__ import annotations

import itertools
import random
import time
from collections import Counter
from dataclasses import dataclass

from stator_core.engine.placement.types import Action
from support.engine.placement_invariants import leader_node
from support.engine.placement_world import GIB, Group, Machine, PlannedCluster
from support.engine.plans import plan

ZONES = ("z1", "z2", "z3")
COPY_SECONDS = 100.0
ROUND_SECONDS = 5.0
TABLE_PARTITIONS = 1_024  # A few large tables: no table may make its partitions take turns.


@dataclass(frozen=True)
class Refill:
    """`senders`: the most pods that sent at one time. `plan_seconds`: of the longest plan."""

    replicas: int
    seconds: float
    senders: int
    plan_seconds: float

    @property
    def times_four_moves(self) -> float:
        return self.replicas * COPY_SECONDS / 4 / self.seconds


def pool(pods: int, partitions: int) -> PlannedCluster:
    """Replicas and leaders lie evenly, but not always with the same peers."""
    world, chance = PlannedCluster({f"n{n}": ZONES[n % 3] for n in range(pods)}), random.Random(1)
    zones = [[name for name, it in world.machines.items() if it.zone == zone] for zone in ZONES]
    turns = [
        itertools.chain.from_iterable(chance.sample(of, len(of)) for of in itertools.repeat(it))
        for it in zones
    ]
    led, placements = Counter[str](), []
    for _ in range(partitions):
        names = sorted((next(each) for each in turns), key=lambda name: led[name])
        led[names[0]] += 1
        placements.append(" ".join(names))
    for identifier, first in enumerate(range(0, partitions, TABLE_PARTITIONS), 1):
        own = placements[first : first + TABLE_PARTITIONS]
        for group in world.table(*own, identifier=identifier, partitions_on_creation=len(own)):
            group.size_bytes = GIB
    return world


def replace_pods(world: PlannedCluster, lost: list[str]) -> None:
    """Each gets an empty volume, as the operator gives it: it is a new node in the same zone."""
    for name in lost:
        machine = world.machines[name]
        machine.is_up, machine.replace_now, machine.since = False, True, world.now - 60
        world.machines[f"new-{name}"] = Machine(machine.zone, since=world.now)
    world.tick()


def last_zone(world: PlannedCluster) -> list[str]:
    return [name for name, machine in world.machines.items() if machine.zone == ZONES[-1]]


def timed_plan(world: PlannedCluster) -> tuple[tuple[Action, ...], float]:
    """The actions, and the processor time that the planner took."""
    given, began = (world.specification(), world.observation(), world.now), time.thread_time()
    return plan(*given), time.thread_time() - began


def refill(world: PlannedCluster, lost: list[str], *, is_shared: bool = False) -> Refill:
    """Until no partition names a lost pod any more."""
    replace_pods(world, lost)
    lacking = [group for group in world.groups.values() if group.descriptor.node_ids & set(lost)]
    began, senders, longest = world.now, 0, 0.0
    copied: Counter[int] = Counter()  # by partition: the seconds of its copy that are done
    while any(group.descriptor.node_ids & set(lost) for group in lacking):
        actions, seconds = timed_plan(world)
        longest = max(longest, seconds)
        world.start(actions)
        for flight in list(world.pending):
            world.finish(flight)
        world.tick()
        copying = [group for group in lacking if _receiver(world, group)]
        senders = max(senders, len(set(map(leader_node, copying))))
        # Rounds in which only copies go on would decide nothing of them, and are skipped.
        is_due = not copying or sum(group.descriptor.learners != () for group in lacking) > len(
            copying
        )
        while not (_copy_for_a_round(world, copying, copied, is_shared) or is_due):
            pass
    return Refill(len(lacking), world.now - began, senders, longest)


def _receiver(world: PlannedCluster, group: Group) -> str | None:
    behind = (each for each in group.descriptor.learners if not world.is_good(group, each))
    return next((each.node_id for each in behind), None)


def _copy_for_a_round(
    world: PlannedCluster, copying: list[Group], copied: Counter[int], is_shared: bool
) -> bool:
    """Returns whether any copy has ended."""
    world.now += ROUND_SECONDS
    ends = [(leader_node(group), _receiver(world, group)) for group in copying]
    sending, receiving = Counter(one for one, _ in ends), Counter(other for _, other in ends)
    for group, (sender, receiver) in zip(copying, ends, strict=True):
        key = group.descriptor.partition_id
        copied[key] += ROUND_SECONDS / (
            max(sending[sender], receiving[receiver]) if is_shared else 1
        )
        if copied[key] >= COPY_SECONDS:
            world.replicate(group)
    return any(_receiver(world, group) is None for group in copying)
