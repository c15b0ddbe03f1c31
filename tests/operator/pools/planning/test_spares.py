"""The replicas of a volume out of reach are rebuilt on a spare pod before that volume goes."""

from random import Random

import pytest

from model.operated_pool import OperatedPool
from stator_operator import naming
from stator_operator.kubernetes.event_reasons import changes
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.planning.spares import SPARES_MAX
from stator_operator.pools.status import pool_status

POD, SPARE = "default-zone-1-0", "default-zone-1-1"


def drained(**spec):
    world = OperatedPool(Random(1), 2, volume={"size": "10Gi", "storageClassName": "local"}, **spec)
    world.arrive()
    world.cluster.drain(world.cluster.pods[POD].machine)
    return world


def warning(world):
    status = pool_status(world.pool, world.seen, plan(world.pool, world.seen), {}, "now")
    (event,) = [it for it in changes([], status["conditions"]) if it.reason == "NoRoom"]
    assert (event.type, status["conditions"][0]["status"]) == ("Warning", "False")
    return event.message


def test_a_long_drain_moves_the_pod_by_way_of_a_spare():
    world = drained()
    world.arrive()
    assert world.deleted_volumes == [POD, SPARE]


@pytest.mark.parametrize(
    "remedy, deleted", [("uncordon", [SPARE]), ("machine", [POD, SPARE]), ("replace", [POD])]
)
def test_without_room_the_volume_stays_and_each_named_remedy_works(remedy, deleted):
    world = drained()
    cluster, machines = world.cluster, world.cluster.machines[:2]
    cluster.checks_volumes_first = True
    for machine in machines:
        machine.is_full = not machine.is_cordoned
    world.run(25)
    assert world.deleted_volumes == []
    assert f"no machine takes the spare pod {SPARE}" in warning(world)
    assert f"kubectl stator replace {POD}" in warning(world)

    if remedy == "replace":
        cluster.pods[POD].body["metadata"]["annotations"] = {naming.REPLACE_ANNOTATION: "true"}
    elif remedy == "uncordon":
        cluster.volumes[POD].machine.is_cordoned = False
    world.run(8)
    for machine in machines:
        machine.is_full = False
    world.arrive()
    assert world.deleted_volumes == deleted


def test_a_spare_that_takes_the_last_room_restores_three_copies_and_asks_for_a_machine():
    world = drained(resources={"requests": {"cpu": "1", "memory": "7Gi"}})
    world.run(30)
    assert world.replicas.fewest_copies(world.replicas.heard) == 3
    assert f"no machine takes pod {POD}" in warning(world)


def test_spares_are_bounded_while_no_volume_of_a_zone_can_be_mounted():
    world = drained(replaceAfterSeconds=60)
    for _ in range(40):
        world.round()
        for name, volume in world.cluster.volumes.items():
            volume.fault = "gone" if "zone-1" in name else ""
    assert (len(world.cluster.claims), world.deleted_volumes) == (3 + SPARES_MAX, [])


def test_a_replacement_that_waits_for_a_supervisor_names_the_other_way():
    world = drained()
    world.replicas.facts = lambda _: None
    world.run(2)
    world.cluster.pods[POD].body["metadata"]["annotations"] = {naming.REPLACE_ANNOTATION: "true"}

    world.run(5)

    assert world.deleted_volumes == []
    assert any(f"delete claim data-{POD} and then the pod" in it.message for it in world.waiting)


def test_a_zone_is_exchanged_without_a_supervisor_once_its_volume_is_given_up():
    world = drained()
    cluster, world.replicas.facts = world.cluster, lambda _: None
    world.change(zones=["zone-2", "zone-3", "zone-4"])
    world.run(5)

    cluster.delete(cluster.claims[POD])
    world.run(5)

    assert "default-zone-4-0" in cluster.pods
