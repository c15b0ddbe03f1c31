"""A pool's objects come back in any order, without UIDs, statuses and owners."""

import random

import pytest

from fake_cluster import KEY, MovingSupervisor, pool_body
from model.objects import apply_from_git, lose, restore, snapshot
from pool_scenes import change, condition, events, play, pool_of
from stator_operator import naming

CLAIM = "PersistentVolumeClaim"
INVENTORY = "stator.dev/inventory"


def essentials(server):
    secrets = {it["metadata"]["name"]: it["data"] for it in server.of("Secret")}
    secrets["default-tls"] = secrets["default-tls"]["ca.crt"]
    specs = {it["metadata"]["name"]: it["spec"] for it in snapshot(server, "StatefulSet", CLAIM)}
    return pool_of(server)["status"]["clusterId"], secrets, specs


@pytest.mark.parametrize("seed", range(4))
def test_a_pool_that_comes_back_before_its_claims_and_secrets_keeps_them(seed):
    async def scene(operators, server):
        await operators.until_rest()
        for claim in server.of(CLAIM):
            claim["spec"]["volumeName"] = claim["metadata"]["uid"]
        before, pool = essentials(server), lose(server, "StoragePool")
        others = lose(server, CLAIM, "Secret", "StatefulSet")
        lose(server)
        random.Random(seed).shuffle(others)
        for body in (*pool, *others):
            restore(server, [body])
            await operators.reconcile(KEY)
        await operators.until_rest()
        assert essentials(server) == before
        owners = {it["metadata"]["ownerReferences"][0]["uid"] for it in server.of("StatefulSet")}
        assert owners == {pool_of(server)["metadata"]["uid"]}

    play(scene)


@pytest.mark.parametrize("annotations", [{}, {INVENTORY: "[1"}, {INVENTORY: "7"}])
def test_a_pool_without_its_volumes_says_so_and_starts_empty_only_on_request(annotations):
    async def scene(operators, server):
        await operators.until_rest()
        restore(server, [each for each in lose(server) if each["kind"] == "StoragePool"])
        for _ in range(5):
            await operators.once()
        assert {each["kind"] for each in snapshot(server)} == {"StoragePool", "Event"}
        assert events(server) == [("Warning", "RestoreIncomplete")]
        assert "claim data-default-zone-1-0" in condition(server, "Accepted")[2]

        pool_of(server)["metadata"]["annotations"] = annotations
        await operators.once()
        assert pool_of(server)["status"]["clusterId"] == pool_of(server)["metadata"]["uid"]

    play(scene)


def test_an_authority_that_went_with_its_pool_is_not_awaited_for_ever():
    async def scene(operators, server):
        await operators.until_rest()
        server.remove("secrets", "music", "default-authority")
        server.remove("secrets", "music", "default-tls")
        restore(server, lose(server, "StoragePool"))
        await operators.until_rest()
        assert len(server.of("Secret")) == 4

    play(scene)


@pytest.mark.parametrize("bring_back", [restore, apply_from_git])
def test_a_suspended_pool_stays_protected_without_its_status(bring_back):
    async def scene(operators, server):
        await operators.until_rest()
        change(server, suspend=True)
        await operators.once()
        bring_back(server, lose(server, "StoragePool"))
        await operators.once()
        assert pool_of(server)["status"]["hasTables"]

    play(scene)


@pytest.mark.parametrize("other_id", ["a-lower-id", "z-higher-id"])
def test_claims_of_an_earlier_cluster_that_come_late_are_kept_and_named(other_id):
    async def scene(operators, server):
        change(server, volume=pool_body()["spec"]["volume"] | {"whenScaled": "Delete"})
        await operators.until_rest()
        late = snapshot(server, CLAIM)[0]
        late["metadata"]["name"] = name = "data-default-zone-1-1"
        late["metadata"]["annotations"][naming.CLUSTER_ANNOTATION] = other_id
        restore(server, [late])
        before = essentials(server)
        for _ in range(8):
            await operators.once()
        assert essentials(server) == before
        assert ("Warning", "ForeignVolumes") in events(server)
        server.remove("persistentvolumeclaims", "music", name)
        await operators.until_rest()

    play(scene)


@pytest.mark.parametrize("mark", ["Leaving", "Empty"])
def test_a_mark_that_comes_back_on_a_claim_in_use_deletes_nothing(mark):
    async def scene(operators, server):
        operators.supervisor = MovingSupervisor(server=server)
        operators.begin()
        volume = pool_body()["spec"]["volume"] | {"whenScaled": "Delete"}
        change(server, podsPerZone=2, volume=volume)
        await operators.until_rest()
        for claim in server.of(CLAIM):
            claim["metadata"]["annotations"][naming.DEPARTURE_ANNOTATION] = mark
        lose(server, "Pod")
        restore(server, lose(server))
        await operators.until_rest()
        assert not [each for each in server.writes if each.method == "DELETE"]
        assert not operators.supervisor.draining

    play(scene)


def test_the_pods_that_auto_scaling_added_stay():
    async def scene(operators, server):
        change(server, podsPerZone=2)
        for _ in range(4):
            await operators.once()
        bounds = {"minPodsPerZone": 1, "maxPodsPerZone": 3}
        targets = {"targetCpuPercent": 60, "targetDiskPercent": 70}
        delays = {"scaleOutAfterSeconds": 60, "scaleInAfterSeconds": 3600}
        change(server, podsPerZone=1, autoScaling=bounds | targets | delays)
        await operators.once()
        saved = lose(server, "StoragePool", "Secret") + lose(server, CLAIM)
        lose(server)
        for body in saved:
            restore(server, [body])
            await operators.once()
        assert [it["pods"] for it in pool_of(server)["status"]["autoScaling"]["zones"]] == [2] * 3

    play(scene)
