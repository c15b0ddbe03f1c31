"""What the operator reads of a real recovery: the facts of the supervisor and of each pod."""

import asyncio
import contextlib
from dataclasses import replace
from datetime import UTC, datetime

import orjson
import pytest

from samples.sample_pool import a_pool
from simulation.product.client import connect
from simulation.product.deployment import Region
from simulation.quorum_recovery import losing
from simulation.quorum_recovery.losing import POOL, TABLES
from stator_core.features.operator_api.protocol import PROTOCOL_HEADER, PROTOCOL_VERSION
from stator_operator.objects.supervisor import OPERATOR_PORT
from stator_operator.pools.evidence import lack_of_copies, lack_of_majority
from stator_operator.pools.observation import ObservedClaim
from stator_operator.pools.reading import observed_pool
from stator_operator.quorum_recovery.observation import PodWord, RecoveryStatus

pytestmark = pytest.mark.long
follow = losing.follow
REQUEST = f"GET /v1/pool HTTP/1.1\r\n{PROTOCOL_HEADER}: {PROTOCOL_VERSION}\r\n\r\n".encode()


@pytest.fixture(autouse=True)
def operator_port(monkeypatch):
    usual = Region.flags_of

    def flags_of(region, process):
        port = process.command == "supervisor" and OPERATOR_PORT
        return usual(region, process) | {"operator-port": port}

    monkeypatch.setattr(Region, "flags_of", flags_of)


async def observed(pool):
    """Return what the operator sees, with a pod for each node, and the recoveries' states."""
    await asyncio.sleep(8)
    for supervisor in pool.region.processes("supervisor"):
        with contextlib.suppress(OSError):
            connection = await connect(supervisor.host, OPERATOR_PORT)
            with contextlib.closing(connection.stream):
                facts = orjson.loads((await connection.ask(REQUEST))[1])
    facts["nodes"] = [node | {"pod": node["node_id"]} for node in facts["nodes"]]
    wanted = replace(a_pool(), cluster_id=facts["cluster_id"])
    states = [RecoveryStatus.from_json(status).state for status in facts["recoveries"]]
    return observed_pool(wanted, [], facts, 0, datetime.now(UTC)), states


def word_of(node):
    return PodWord.from_json(orjson.loads(node.health.answer("/v1/node")[1]))


def test_a_sealed_pod_names_its_plan_and_only_the_serving_copy_has_an_incarnation(follow):
    async def story(pool):
        await pool.create()
        born = (await observed(pool))[0].incarnation
        survivor, *lost = pool.holders("Music")
        pool.lose(lost)

        plan_id = await pool.confirm(zones=())
        assert word_of(survivor) == PodWord(born, seal=plan_id)
        assert (await observed(pool))[0].incarnation is None
        await pool.wish(plan_id, "CANCEL")
        assert word_of(survivor) == PodWord(born)

        plan_id = (await pool.recover())["PlanId"]
        seen, states = await observed(pool)
        assert seen.incarnation > born and states == ["RECOVERED"]
        assert word_of(pool.holders("Music")[-1]) == PodWord(seen.incarnation)
        await pool.wish(plan_id, "ACCEPT")
        assert (await observed(pool))[1] == ["ACCEPTED"]
        assert word_of(survivor) == PodWord(born, seal=plan_id, is_accepted=True)

    follow(story, POOL)


def test_the_volumes_of_a_recovered_table_can_go_only_once_that_is_accepted(follow):
    async def story(pool):
        await pool.create()
        holders = pool.holders("Music")
        survivor, *gone = (ObservedClaim(node.engine.host.node_id, "", "1Gi") for node in holders)
        pool.lose(holders[1:])
        plan_id = (await pool.recover())["PlanId"]

        seen, states = await observed(pool)
        assert states == ["RECOVERED"]
        for claim in (survivor, *gone):
            assert lack_of_copies(claim, seen) and lack_of_majority(claim, seen)

        await pool.wish(plan_id, "ACCEPT")
        seen, _ = await observed(pool)
        assert [lack_of_majority(claim, seen) for claim in gone] == [None, None]

    follow(story, TABLES)
