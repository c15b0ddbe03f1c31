"""From any state with a majority of sound volumes, a right spec leads to a healthy pool.

The real planner reads a model of Kubernetes (`model/`), which also judges each action. A failure
prints its story. `STATOR_PLANNER_SEEDS=1000` tries more seeds.
"""

import os
from dataclasses import replace
from random import Random

import pytest

from model.cluster import CRASHING_IMAGE, Machine
from model.meddled_pool import MeddledPool
from model.operated_pool import ZONES, OperatedPool
from scaling_world import BEGIN, scaling
from stator_operator.pools.observation import Departure
from stator_operator.pools.planning.auto_scaling import Memory, scale
from stator_operator.pools.planning.scaling_record import ScalingRecord

SEEDS = range(int(os.environ.get("STATOR_PLANNER_SEEDS", "30")))
LOCAL = {"size": "10Gi", "storageClassName": "local"}


def memory(amount):
    return {"resources": {"requests": {"cpu": "1", "memory": amount}}}


RIGHT = {"nodeSelector": {}, "image": "stator:2", **memory("2Gi")}
WRONG_PODS = [{"nodeSelector": {"typo": "a"}}, {"image": CRASHING_IMAGE}, memory("64Gi")]
WRONG = [
    *WRONG_PODS,
    memory("7Gi"),  # The first pod leaves no room on its machine, even for a corrected one.
    {"volume": {"size": "10Gi", "storageClassName": "typo"}},
    {"zones": [*ZONES[:2], "typo"]},
]


def a_layout(random):
    volume = {"size": random.choice(("8Gi", "10Gi", "20Gi"))}
    volume["whenScaled"] = random.choice(("Retain", "Delete"))
    if storage_class := random.choice(("local", "local", "zonal", None)):
        volume["storageClassName"] = storage_class
    zones = sorted(random.sample(ZONES, random.choice((3, 3, 3, 4))))
    return {"volume": volume, "zones": zones, "podsPerZone": random.choice((1, 2, 2, 3))}


def part_of(spec, random):
    return {key: spec[key] for key in random.sample(sorted(spec), random.randint(1, 2))}


def healthy(seed=0, **spec):
    world = OperatedPool(Random(seed), **{"podsPerZone": 2, "volume": LOCAL} | RIGHT | spec)
    world.arrive()
    return world


def can_lose(world, volumes):
    return world.replicas.fewest_copies(world.sound() - {each.name for each in volumes}) >= 2


def lose(world, machine, is_node_deleted):
    """The machine never returns, nor do its disks. Another takes its place."""
    cluster = world.cluster
    volumes = [each for each in cluster.volumes.values() if each.machine is machine]
    if machine in cluster.machines and can_lose(world, volumes):
        cluster.power_off(machine)
        for volume in volumes:
            volume.fault = "gone"
        cluster.machines.append(Machine(machine.zone))
        if is_node_deleted:
            cluster.machines.remove(machine)


def go_wrong(world, random, powered_off):
    cluster = world.cluster
    placed = [
        it for it in cluster.pods.items() if it[1].machine and it[1].machine.down_since is None
    ]
    if not placed:
        return
    name, pod = random.choice(placed)
    fault = random.choice(("lost", "lost", "off", "full", "cordon", "gone", "damaged", "claim"))
    world.say("fault:", fault, name)
    match fault:
        case "lost":
            lose(world, pod.machine, is_node_deleted=random.random() < 0.5)
        case "off":
            cluster.power_off(pod.machine)
            powered_off.append(pod.machine)
        case "full" | "cordon":
            pod.machine.is_full |= fault == "full"
            pod.machine.is_cordoned |= fault == "cordon"
            cluster.delete_pod(pod)
        case "gone" | "damaged" if can_lose(world, [cluster.volumes[name]]):
            cluster.volumes[name].fault, pod.runs = fault, False
        case "claim" if can_lose(world, [cluster.volumes[name]]):
            cluster.delete(cluster.claims[name])
            world.run(3)


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_a_right_spec_leads_to_a_healthy_pool_after_any_mistakes_and_faults(seed):
    random, powered_off = Random(seed), []
    right = [RIGHT | a_layout(random)]
    mistake = random.choice(WRONG) if random.random() < 0.3 else {}
    world = OperatedPool(random, random.randint(1, 2), **right[0] | mistake)
    world.sees_machines = seed % 2 == 0
    world.run(6)
    for _ in range(random.randint(1, 8)):
        match random.choice(("fault", "fault", "fault", "mistake", "change", "change", "back")):
            case "fault":
                go_wrong(world, random, powered_off)
            case "mistake":
                world.change(**random.choice([*WRONG, {"suspend": True}]))
            case "change":
                right.append(right[-1] | part_of(a_layout(random) | {"image": "stator:3"}, random))
                world.change(**right[-1])
            case "back":
                world.change(**random.choice(right))
        world.run(random.choice((0, 1, 2, 4, 8, 20)), interruptions=0.15)
    for machine in powered_off:
        machine.down_since = None
    for machine in world.cluster.machines:
        machine.is_full = machine.is_cordoned = False
    # A full machine makes the scheduler's message ambiguous for every pod of its zone.
    world.cluster.machines.append(Machine(random.choice(ZONES), is_full=True))
    world.change(**random.choice(right), suspend=False)
    world.arrive()


def be_unlucky(world, random):
    cluster = world.cluster
    if random.random() < 0.7 or not cluster.volumes:
        world.meddle()
    elif world.replicas.fewest_copies(world.sound()) == 3:
        name, volume = random.choice(list(cluster.volumes.items()))
        if random.random() < 0.5:
            world.say("the claim is deleted:", name)
            cluster.delete(cluster.claims[name])
        else:
            world.say("the machine is lost:", name)
            lose(world, volume.machine, is_node_deleted=True)


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_it_arrives_and_loses_nothing_while_pods_stall_and_people_meddle(seed):
    random = Random(seed)
    world = MeddledPool(random, 3, podsPerZone=random.randint(1, 3), volume=LOCAL)
    world.arrive()
    for size in (20, 30, 40, 50):
        volume = {"size": f"{size}Gi", "whenScaled": random.choice(("Retain", "Delete"))}
        world.change(
            podsPerZone=random.randint(1, 3),
            image=f"stator:{random.randint(1, 3)}",
            volume=LOCAL | volume,
            suspend=random.random() < 0.2,
        )
        for _ in range(random.choice((3, 12, 24))):
            is_whole_look = random.random() < 0.5
            world.round(interruptions=0 if is_whole_look else 0.4)
            if is_whole_look and random.random() < 0.3:
                world.evict()
            if random.random() < 0.3:
                be_unlucky(world, random)
        if random.random() < 0.5:
            world.stop_meddling()
    world.stop_meddling()
    world.change(suspend=False)
    world.arrive()

    assert {claim.departure for claim in world.seen.claims} <= {Departure.NONE, Departure.EMPTY}
    assert {found.volume_size for found in world.seen.sets} == {"50Gi"}


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS[: len(SEEDS) // 3])
def test_nothing_is_lost_while_load_comes_and_goes_and_the_pool_sizes_itself(seed):
    random = Random(seed)
    volume = LOCAL | {"whenScaled": random.choice(("Retain", "Delete"))}
    bounds = scaling(1, 3, scaleOutAfterSeconds=10, scaleInAfterSeconds=30)
    world, memory = MeddledPool(random, 3, autoScaling=bounds, volume=volume), Memory()
    pool, sizes = world.pool, set()
    record = ScalingRecord(dict.fromkeys(pool.zones, 1))
    for number in range(200):
        is_calm = number > 60
        world.pool = replace(pool, pods_by_zone=record.pods)
        world.round(interruptions=0 if is_calm else 0.1)
        cores, nodes = 0.5 if number % 30 < 8 and not is_calm else 0.0, world.seen.nodes
        seen = replace(world.seen, nodes=nodes and tuple(replace(n, cores=cores) for n in nodes))
        if not is_calm and random.random() < 0.1:  # The operator is killed.
            memory = Memory()
        else:
            scaled = scale(pool, seen, record, memory, BEGIN + 30.0 * number)
            last = scaled.record.last and replace(scaled.record.last, is_announced=True)
            record, memory = replace(scaled.record, last=last), scaled.memory
        sizes.add(len(world.cluster.pods))
        if is_calm:
            world.stop_meddling()
        elif random.random() < 0.15:
            be_unlucky(world, random)
    world.arrive()

    assert max(sizes) > 3 == len(world.cluster.pods)


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS[: len(SEEDS) // 3])
def test_class_size_and_zones_change_while_every_partition_keeps_three_copies(seed):
    random = Random(seed)
    layouts = [a_layout(random)]
    world = healthy(seed, **layouts[0])
    world.keeps_three_copies = True
    for _ in range(random.randint(1, 4)):
        layouts.append(layouts[-1] | part_of(a_layout(random), random))
        world.change(**layouts[-1] | random.choice([{}, {}, {}, *WRONG[-2:]]))
        world.run(random.choice((1, 2, 6, 12, 25)), interruptions=0.15)
    world.change(**random.choice(layouts))
    world.arrive(interruptions=0.1)


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS[: len(SEEDS) // 3])
def test_no_sound_volume_goes_early_however_long_its_machine_is_away(seed):
    random = Random(seed)
    volume = LOCAL | {"whenScaled": random.choice(("Retain", "Delete"))}
    world = healthy(seed, machines_per_zone=2, podsPerZone=random.randint(1, 2), volume=volume)
    cluster = world.cluster
    cluster.checks_volumes_first = random.random() < 0.5
    for _ in range(3):
        machine = random.choice([it.machine for it in cluster.volumes.values()])
        if random.random() < 0.5:
            cluster.power_off(machine)
        else:
            cluster.drain(machine)
        random.choice(cluster.machines).is_full = True
        world.change(podsPerZone=random.randint(1, 2))
        for _ in range(random.choice((5, 20, 30))):
            world.round(interruptions=0.15)
            assert world.replicas.fewest_copies(world.sound()) == 3
    for machine in cluster.machines:
        machine.down_since, machine.is_full, machine.is_cordoned = None, False, False
    world.arrive()


@pytest.mark.parametrize("mistake", WRONG, ids=str)
def test_a_mistake_at_the_install_can_be_corrected(mistake):
    right = RIGHT | {"podsPerZone": 2, "volume": LOCAL, "zones": ZONES[:3]}
    world = OperatedPool(Random(0), **right | mistake)
    world.run(6)
    world.change(**right)
    world.arrive()


@pytest.mark.parametrize("mistake", WRONG_PODS, ids=str)
def test_a_broken_template_stops_one_pod_and_costs_no_volume(mistake):
    world = healthy(machines_per_zone=2)
    world.change(**mistake)
    world.run(25)
    assert sum(each.runs for each in world.cluster.pods.values()) == 5
    world.change(**RIGHT)
    world.arrive()
    assert world.deleted_volumes == []


@pytest.mark.parametrize("is_node_deleted", [True, False])
@pytest.mark.parametrize("storage_class, deleted", [("local", 2), ("zonal", 0)])
def test_a_machine_is_lost_with_two_pods(storage_class, deleted, is_node_deleted):
    world = healthy(volume=LOCAL | {"storageClassName": storage_class})
    lose(world, world.cluster.machines[0], is_node_deleted)
    world.arrive()
    spares = bool(deleted) and not is_node_deleted
    assert len(world.deleted_volumes) == deleted + spares


def test_a_zone_that_is_away_keeps_its_volumes_and_can_be_exchanged():
    world = healthy()
    world.cluster.power_off(world.cluster.machines[0])
    world.run(30)
    world.change(zones=ZONES[1:])
    world.arrive()
    assert world.deleted_volumes == []
