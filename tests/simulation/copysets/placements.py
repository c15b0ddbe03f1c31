"""Places 128 partitions in a model of a pool: by the real planner, or in copysets."""

from __future__ import annotations

from collections import defaultdict
from statistics import fmean

from simulation.large_pool import ZONES, Placement
from simulation.promise import PromiseBroken
from stator_core.engine.placement.types import TableSpecification
from support.engine.placement_invariants import leader_node
from support.engine.placement_world import GIB, Machine, PlannedCluster
from support.engine.plans import plan

TABLES = 4
PARTITIONS_EACH = 32
PARTITION_BYTES = 8 * GIB
ROUNDS_MAX = 1_000


def restored(pods: int) -> PlannedCluster:
    """The tables are created with all their partitions, as by a restore or an import."""
    return _with_tables(pods, PARTITIONS_EACH)


def grown(pods: int) -> PlannedCluster:
    """The tables begin with one partition on three pods. Data and pods then double together."""
    world, partitions = _with_tables(len(ZONES), 1), 1
    while partitions < PARTITIONS_EACH:
        partitions *= 2
        _add_pods(world, len(ZONES) * (pods // len(ZONES) * partitions // PARTITIONS_EACH))
        for group in world.groups.values():
            group.size_bytes *= 2
        _settle(world)
    return world


def in_copysets(pods: int, sets_of_a_pod: int = 1) -> PlannedCluster:
    """All partitions lie on a few fixed sets of three pods, which lead in turns."""
    world = PlannedCluster({})
    _add_pods(world, pods)
    zones = [[name for name, it in world.machines.items() if it.zone == zone] for zone in ZONES]
    placed = []
    for number in range(TABLES * PARTITIONS_EACH):
        turn, first = divmod(number, len(zones[0]))
        shift, leader = turn % sets_of_a_pod, turn % len(zones)
        members = [names[(first + at * shift) % len(names)] for at, names in enumerate(zones)]
        placed.append(" ".join(members[leader:] + members[:leader]))
    for table in range(TABLES):
        for group in world.table(*placed[table::TABLES], identifier=table + 1):
            group.size_bytes = PARTITION_BYTES
    return world


def placement_of(world: PlannedCluster) -> Placement:
    return [
        (leader_node(group), *sorted(group.descriptor.node_ids - {leader_node(group)}))
        for group in world.groups.values()
    ]


def mean_peers(placement: Placement) -> float:
    """Return how many others a pod exchanges Raft's messages with. Followers exchange none."""
    peers = defaultdict(set)
    for leader, *followers in placement:
        for follower in followers:
            peers[leader].add(follower)
            peers[follower].add(leader)
    return fmean(map(len, peers.values()))


def _with_tables(pods: int, partitions: int) -> PlannedCluster:
    world = PlannedCluster({})
    _add_pods(world, pods)
    for number in range(1, TABLES + 1):
        world.tables[number] = TableSpecification(
            f"Table{number}", number, "CREATING", partitions_on_creation=partitions
        )
    _settle(world)
    for group in world.groups.values():
        group.size_bytes = PARTITION_BYTES
        world.write(group, 10_000)  # With an empty log, a learner would need no copy.
        world.replicate(group)
    return world


def _add_pods(world: PlannedCluster, total: int) -> None:
    for number in range(len(world.machines), total):
        zone = ZONES[number % len(ZONES)]
        world.machines[f"n{number + 1}"] = Machine(zone, capacity_bytes=2_000 * GIB)


def _settle(world: PlannedCluster) -> None:
    for _ in range(ROUNDS_MAX):
        world.tick(world.configuration.split_rest_seconds)
        if not (actions := plan(world.specification(), world.observation(), world.now)):
            return
        world.run(actions)
    raise PromiseBroken(f"the planner still acts after {ROUNDS_MAX} rounds")
