"""A recovery of a whole pool, with the real reconcile on a model that judges every deletion."""

import json

import pytest

from model import objects
from model.recovered_pool import CLAIM, FIRST, play
from stator_operator import naming
from stator_operator.pools.planning.inventory import INVENTORY_ANNOTATION

LOST = "zone-2", "zone-3"


def two_lost_zones(pool):
    pool.lose(*LOST)


def two_empty_volumes(pool):
    pool.wipe(*LOST)


def three_rewound_volumes(pool):
    pool.rewind()


def awaits_acceptance(pool):
    return lambda: pool.reason() == "AcceptanceAwaited"


def has_only(pool, claims):
    return lambda: pool.reason() is None and set(pool.uids(CLAIM)) == set(claims)


def claims_of(generation, pods=1):
    names = (naming.stateful_set_name("default", f"zone-{n}", generation) for n in (1, 2, 3))
    return {f"data-{name}-{ordinal}" for name in names for ordinal in range(pods)}


async def recover(pool, loss, pods=1):
    claims, sets, pods_before = pool.uids(CLAIM), pool.uids("StatefulSet"), pool.uids("Pod")
    secrets = objects.snapshot(pool.server, "Secret", "Service")
    loss(pool)
    pool.confirm("a1")
    await pool.until(awaits_acceptance(pool))
    await pool.run(1)

    assert "kubectl stator recover --accept a1" in pool.condition("Recovering")["message"]
    assert set(pool.uids(CLAIM)) == claims_of(0, pods) | claims_of(1, pods)
    for kind, before in ((CLAIM, claims), ("StatefulSet", sets), ("Pod", pods_before)):
        assert before.items() <= pool.uids(kind).items()

    pool.accept()
    await pool.until(has_only(pool, claims_of(1, pods)))

    assert {f"data-{name}" for name in pool.uids("Pod")} == claims_of(1, pods)
    assert pool.body["status"]["incarnation"] == pool.served != FIRST
    assert objects.snapshot(pool.server, "Secret", "Service") == secrets
    assert set(pool.audited) == {"ResultAccepted"}


async def cancel(pool, loss, pods=1):
    claims, supervisors = pool.uids(CLAIM), pool.uids("Pod", naming.SUPERVISOR)
    loss(pool)
    pool.holds_copy = True
    pool.confirm("a1")
    await pool.until(lambda: pool.reason() == "RecoveryCopies")
    assert pool.body["status"]["incarnation"] == FIRST and pool.body["status"]["hasTables"]

    pool.cancel()
    await pool.until(has_only(pool, claims))

    assert set(pool.followed.values()) == {FIRST}
    assert not set(supervisors.values()) & set(pool.followed)
    assert pool.uids(CLAIM)["data-default-zone-1-0"] == claims["data-default-zone-1-0"]
    assert all(volume.incarnation <= FIRST for volume in pool.volumes.values())


CASES = [
    (two_lost_zones, 1),
    (two_lost_zones, 3),
    (two_empty_volumes, 1),
    (three_rewound_volumes, 1),
]


@pytest.mark.parametrize("loss, pods", CASES)
@pytest.mark.parametrize("story", [recover, cancel])
def test_one_generation_is_left_in_the_end(story, loss, pods):
    play(lambda pool: story(pool, loss, pods), podsPerZone=pods)


@pytest.mark.long
@pytest.mark.parametrize(
    "loss, pods",
    [
        pytest.param(loss, pods, marks=pytest.mark.thorough if pods > 1 else ())
        for loss, pods in CASES
    ],
)
@pytest.mark.parametrize("story", [recover, cancel])
def test_the_operator_may_be_killed_at_any_write(story, loss, pods):
    async def killed(pool, number):
        # Every other time the supervisors go on without an operator, and take any empty pod.
        pool.killed_at, pool.downtime = pool.writes + number, 5 * (number % 2)
        await story(pool, loss, pods)
        return pool.killed_at is None

    number = 1
    while play(lambda pool, number=number: killed(pool, number), podsPerZone=pods):
        number += 1
    assert number > 15


def test_a_recovery_that_is_cancelled_before_any_birth_can_be_repeated():
    async def story(pool):
        pool.lose(*LOST)
        pool.confirm("a0")
        await pool.until(lambda: len(pool.uids(CLAIM)) == 6)
        assert "--cancel a0" in pool.condition("Recovering")["message"]
        pool.cancel()
        await pool.until(has_only(pool, claims_of(0)))

        await recover(pool, two_lost_zones)

    play(story)


def test_a_copy_is_thrown_away_if_another_plan_is_confirmed_before_the_operator_looks():
    async def story(pool):
        pool.rewind()
        pool.holds_copy = True
        pool.confirm("a1")
        await pool.until(lambda: pool.reason() == "RecoveryCopies")
        pool.cancel()
        pool.confirm("b2")
        pool.provisional, pool.holds_copy = "", False
        await pool.until(awaits_acceptance(pool))

        assert "--accept b2" in pool.condition("Recovering")["message"]
        assert len(pool.uids(CLAIM)) == 6

    play(story)


def test_if_the_lost_pods_return_first_the_new_ones_are_drained_before_a_cancellation():
    async def story(pool):
        pool.lose(*LOST)
        pool.confirm("a1")
        await pool.until(lambda: len(pool.uids(CLAIM)) == 6)
        pool.lost_zones, pool.has_majority = set(), True
        await pool.run(3)
        assert sum(volume.incarnation == FIRST for volume in pool.volumes.values()) == 6
        assert not any(volume.is_draining for volume in pool.volumes.values())
        assert "has its majority again" in pool.condition("Recovering")["message"]

        pool.cancel()
        await pool.until(has_only(pool, claims_of(0)))

    play(story)


async def recover_twice(pool):
    pool.rewind()
    pool.confirm("a1")
    await pool.until(awaits_acceptance(pool))
    pool.lose(*LOST)
    pool.confirm("b2")
    await pool.until(lambda: "--accept b2" in pool.condition("Recovering")["message"])
    assert set(pool.uids(CLAIM)) == claims_of(0) | claims_of(1) | claims_of(2)


def test_a_second_recovery_keeps_both_earlier_generations_until_it_is_accepted():
    async def story(pool):
        await recover_twice(pool)

        pool.accept()
        await pool.until(has_only(pool, claims_of(2)))

    play(story)


def test_the_sources_of_an_earlier_recovery_stay_until_one_says_that_it_is_accepted():
    async def story(pool):
        await recover_twice(pool)

        pool.accept(tells_nodes=False)
        await pool.until(lambda: set(pool.uids(CLAIM)) == claims_of(0) | claims_of(2))
        await pool.run(1)
        assert pool.reason() == "EarlierClaimsKept"
        assert {f"data-{name}" for name in pool.uids("Pod")} == claims_of(0) | claims_of(2)

        pool.tell_nodes()
        await pool.until(has_only(pool, claims_of(2)))

    play(story)


@pytest.mark.long
def test_the_operator_may_be_killed_while_it_deletes_two_generations():
    async def killed(pool, number):
        await recover_twice(pool)
        pool.killed_at = pool.writes + number
        pool.accept()
        await pool.until(has_only(pool, claims_of(2)))
        return pool.killed_at is None

    number = 1
    while play(lambda pool, number=number: killed(pool, number)):
        number += 1
    assert number > 12


def test_a_suspension_ends_the_earlier_pods_too_and_they_come_back_with_their_template():
    async def story(pool):
        pool.rewind()
        pool.holds_copy = True
        pool.confirm("a1")
        await pool.until(lambda: pool.reason() == "RecoveryCopies")
        claims, pods = pool.uids(CLAIM), set(pool.uids("Pod"))
        template = pool.server.objects["statefulsets", "music", "default-zone-1"]["spec"][
            "template"
        ]

        pool.change(suspend=True, logLevel="debug")
        await pool.until(lambda: not pool.uids("Pod"))
        pool.change(suspend=False)
        pool.holds_copy = False
        await pool.until(awaits_acceptance(pool))

        assert (pool.uids(CLAIM), set(pool.uids("Pod"))) == (claims, pods)
        earlier = pool.server.objects["statefulsets", "music", "default-zone-1"]
        assert earlier["spec"]["template"] == template

    play(story, podsPerZone=2)


@pytest.mark.parametrize("bring_back", [objects.apply_from_git, objects.restore])
def test_a_pool_that_is_made_again_during_the_copy_runs_both_generations(bring_back):
    async def story(pool):
        pool.rewind()
        pool.holds_copy = True
        pool.confirm("a1")
        await pool.until(lambda: pool.reason() == "RecoveryCopies")
        claims = pool.uids(CLAIM)
        inventory = json.loads(pool.body["metadata"]["annotations"][INVENTORY_ANNOTATION])
        assert set(inventory["claims"]) == set(claims)

        saved = objects.lose(pool.server, "StoragePool")
        objects.lose(pool.server, "StatefulSet", "Deployment", "Pod")
        bring_back(pool.server, saved)
        pool.holds_copy = False
        await pool.until(awaits_acceptance(pool))

        assert pool.uids(CLAIM) == claims and len(pool.uids("Pod")) == 6

    play(story)


def test_claims_that_come_back_after_the_acceptance_stay_until_a_person_deletes_them():
    async def story(pool):
        saved = objects.snapshot(pool.server, CLAIM)
        await recover(pool, three_rewound_volumes)
        objects.restore(pool.server, saved)
        await pool.run(3)
        assert pool.reason() == "EarlierClaimsKept"
        assert set(pool.uids(CLAIM)) == claims_of(0) | claims_of(1)

        for name in claims_of(0):
            objects.delete(
                pool.server, pool.server.objects["persistentvolumeclaims", "music", name]
            )
        await pool.until(has_only(pool, claims_of(1)))

    play(story)


def test_a_pool_in_maintenance_gets_no_new_pods():
    async def story(pool):
        pool.body["metadata"]["annotations"][naming.MAINTENANCE_ANNOTATION] = "true"
        pool.rewind()
        pool.confirm("a1")
        await pool.run(3)

        assert set(pool.uids(CLAIM)) == claims_of(0)
        assert (pool.reason(), pool.reason("Progressing")) == ("SourcesSealed", "Maintenance")

    play(story)


@pytest.mark.parametrize("component", [naming.SUPERVISOR, naming.GATEWAY])
def test_pods_without_data_leave_a_silent_machine_once_a_recovery_is_confirmed(component):
    async def story(pool):
        before = pool.uids("Pod", component)
        silent, gated = (pool.server.objects["pods", "music", name] for name in before)
        for pod, reason in ((silent, ""), (gated, "ReadinessGatesNotReady")):
            pod["status"]["conditions"] = [
                {"type": "Ready", "status": "False", "reason": reason},
                {"type": "ContainersReady", "status": "True"},
            ]
        pool.lose(*LOST)
        await pool.run(2)
        assert pool.uids("Pod", component) == before

        pool.confirm("a1")
        await pool.until(awaits_acceptance(pool))
        after = pool.uids("Pod", component)
        assert [after[name] == uid for name, uid in before.items()] == [False, True]

    play(story)
