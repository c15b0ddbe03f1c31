"""The reconcile of a pool that sizes itself: Events, writes, kills, and the autoscaler."""

from __future__ import annotations

import itertools
from dataclasses import dataclass
from datetime import timedelta
from random import Random

import pytest
from aiohttp import web

from fake_api import Asked, FakeApi, Object, refusal
from fake_cluster import KEY, NOON, MovingSupervisor, Operators
from pool_scenes import change, condition, events, play, pool_of
from samples.sample_pool import BODY
from scaling_world import scaling
from stator_core.json_types import Members
from stator_operator.kubernetes.errors import Unavailable

QUICK = scaling(1, 2, scaleOutAfterSeconds=30, scaleInAfterSeconds=90)
BOUNDS = {"minReplicas": 2, "maxReplicas": 6, "targetCpuPercent": 70}
GATEWAY = BODY["spec"]["gateway"] | {"autoScaling": BOUNDS}
AUTOSCALER = ("horizontalpodautoscalers", "music", "default-gateway")
DEPLOYMENT = ("deployments", "music", "default-gateway")


@dataclass
class BusySupervisor(MovingSupervisor):
    """The first pod of each zone takes so many `cores`."""

    cores: float = 0.0

    def _node(self, pod: Object) -> Members:
        is_first = pod["metadata"]["name"].endswith("-0")
        return super()._node(pod) | {"cores": self.cores if is_first else 0.0}


async def begin(operators: Operators, server: FakeApi, **spec: object) -> BusySupervisor:
    supervisor = operators.supervisor = BusySupervisor(server=server)
    await restart(operators)
    change(server, **spec)
    await looks(operators, 4)
    return supervisor


async def restart(operators: Operators) -> None:
    await operators.end()
    operators.begin()
    operators.reconcile.wall = lambda: NOON + timedelta(seconds=operators.now)


async def looks(operators: Operators, count: int) -> None:
    for _ in range(count):
        try:
            await operators.once()
        except Unavailable:
            await restart(operators)


def pods(server: FakeApi) -> list[int]:
    return [each["spec"]["replicas"] for each in server.of("StatefulSet")]


def decisions(server: FakeApi) -> list[str]:
    told = (each for each in server.of("Event") if each["reason"] in ("ScaledOut", "ScaledIn"))
    return [each["note"].split(":")[0] for each in told]


@pytest.mark.long
@pytest.mark.parametrize("every", [2, pytest.param(3, marks=pytest.mark.long)])
def test_each_decision_is_one_event_though_operators_die_at_writes_of_the_status(
    every: int,
) -> None:
    """`every`: of the statuses that would record a decision or its Event, which ones fail."""

    async def scene(operators: Operators, server: FakeApi) -> None:
        supervisor = await begin(operators, server, autoScaling=QUICK)
        numbers = itertools.count(1)

        def answers(asked: Asked) -> web.Response | None:
            if asked.part != "status":
                return None
            is_news = (
                asked.sent["status"]["autoScaling"] != pool_of(server)["status"]["autoScaling"]
            )
            return refusal(503, "Killed") if is_news and next(numbers) % every == 1 else None

        server.answers, supervisor.cores = answers, 0.6
        await looks(operators, 8)
        assert pods(server) == [2, 2, 2]
        assert ("Warning", "PodsNotReady") not in events(server)
        supervisor.cores = 0.0
        await looks(operators, 32)

        assert pods(server) == [1, 1, 1]
        assert decisions(server) == [
            "pods of zone-1 from 1 to 2, zone-2 from 1 to 2, zone-3 from 1 to 2",
            *(f"pods of zone-{number} from 2 to 1" for number in (3, 2, 1)),
        ]
        assert pool_of(server)["spec"]["podsPerZone"] == 1

    play(scene)


@pytest.mark.long
def test_nothing_is_written_while_a_changing_load_needs_no_other_size() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        supervisor = await begin(operators, server, autoScaling=QUICK, gateway=GATEWAY)
        server.asked.clear()
        random = Random(1)
        for number in range(20):
            supervisor.cores = random.uniform(0.0, 0.34)
            measured = {"currentMetrics": [{"averageValue": f"{number}m"}]}
            server.put({**server.objects[AUTOSCALER], "status": measured})
            await operators.once()

        assert server.writes == []
        assert condition(server, "AutoScaling")[:2] == ("True", "WithinTargets")

    play(scene)


def test_without_bounds_there_is_no_trace_of_it() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        before = pool_of(server)["spec"]
        await begin(operators, server, autoScaling=scaling(2, 3), gateway=GATEWAY)
        assert (pods(server), operators.reconcile.sizes_itself(KEY)) == ([2, 2, 2], True)

        server.put({**pool_of(server), "spec": before})
        await operators.until_rest()
        assert (pods(server), operators.reconcile.sizes_itself(KEY)) == ([1, 1, 1], False)
        assert "autoscaling" not in str(pool_of(server)["status"]).lower()
        assert AUTOSCALER not in server.objects

    play(scene)


def set_gateways(server: FakeApi, count: int) -> None:
    found = server.objects[DEPLOYMENT]
    server.put({**found, "spec": found["spec"] | {"replicas": count}})


def test_the_autoscalers_number_stays_also_where_it_is_set_amid_a_reconcile() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        await begin(operators, server, gateway=GATEWAY)
        (metric,) = server.objects[AUTOSCALER]["spec"]["metrics"]
        assert metric["containerResource"]["target"]["averageValue"] == "350m"
        set_gateways(server, 4)
        change(server, image="stator:2")

        def scale_first(asked: Asked) -> None:
            if asked.is_write and (asked.plural, asked.namespace, asked.name) == DEPLOYMENT:
                set_gateways(server, 5)

        server.answers = scale_first
        await operators.once()
        server.answers = lambda _: None
        await operators.once()
        spec = server.objects[DEPLOYMENT]["spec"]
        assert (spec["replicas"], spec["template"]["spec"]["containers"][0]["image"]) == (
            5,
            "stator:2",
        )

        for is_suspended, count in ((True, 0), (False, 2)):
            change(server, suspend=is_suspended)
            await operators.once()
            assert server.objects[DEPLOYMENT]["spec"]["replicas"] == count

    play(scene)


@pytest.mark.parametrize(
    "reason, shown, text",
    [
        ("FailedGetContainerResourceMetric", "NoMetrics", "install metrics-server"),
        ("TooManyReplicas", "AtMaximum", "raise spec.gateway.autoScaling.maxReplicas"),
    ],
)
def test_what_keeps_the_autoscaler_back_is_said(reason: str, shown: str, text: str) -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        await begin(operators, server, gateway=GATEWAY)
        server.put({**server.objects[AUTOSCALER], "status": {"conditions": [{"reason": reason}]}})
        await operators.once()

        assert text in condition(server, "GatewayAutoScaling")[2]
        assert ("Warning", shown) in events(server)

    play(scene)


def test_an_autoscaler_of_somebody_else_is_neither_deleted_nor_changed() -> None:
    async def scene(operators: Operators, server: FakeApi) -> None:
        metadata = {"name": "default-gateway", "namespace": "music"}
        head = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
        theirs = server.put({**head, "metadata": metadata, "spec": {}})
        await begin(operators, server)
        await begin(operators, server, gateway=GATEWAY)

        assert server.objects[AUTOSCALER] == theirs
        assert condition(server, "Accepted")[1] == "NameTaken"

    play(scene)
