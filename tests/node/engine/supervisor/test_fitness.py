"""One supervisor against a scripted lease. `control/test_control_faults.py` has whole pools."""

import asyncio
from types import SimpleNamespace

from stator_core.engine.system_partition.candidates import RETRY_SECONDS, Candidate
from stator_core.engine.system_partition.head import Head
from stator_core.problems import Cause
from stator_node.engine.supervisor.fitness import DEFER_SECONDS, SERVED_SECONDS, Fitness
from stator_node.engine.system_partition.client import LeaseState
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.memory import MemoryItemStore
from stator_node.problems import Problems
from support.engine.scripted_links import NODES, LoopClock, music, partition
from support.virtual_time import run

OTHER = Candidate("other", nodes=frozenset(NODES))
WAITED_FOR = LeaseState(Head(), True, 0, [OTHER], True)


class Supervisor:
    """It is its own client of the system partition. Some gateway lacks it."""

    def __init__(self):
        self.reached, self.problems, self.clock = set(NODES), Problems(), LoopClock()
        links = SimpleNamespace(hello=SimpleNamespace(sender_id="own"))
        links.is_up = self.reached.__contains__
        system = partition(music())
        self.view = SimpleNamespace(links=links, nodes=NODES, partition_of=lambda *_: system)
        self.fitness = Fitness(SimpleNamespace(trouble=""), self.problems, self.clock, "supervisor")
        self.leadership = Leadership(MemoryItemStore())
        self.leading = asyncio.create_task(self.fitness.lead(self.leadership, self))

    async def lease(self, _epoch):
        return WAITED_FOR

    async def is_asked_for(self, seconds):
        for _ in range(seconds):
            self.leadership.gateway_requests += 1
            await asyncio.sleep(1)


def test_it_resigns_when_the_last_gateway_stops_asking_and_leaves_the_lease_to_the_other():
    async def story():
        own = Supervisor()
        await own.is_asked_for(30)
        assert not own.leadership.ended.is_set()
        await asyncio.wait_for(own.leadership.ended.wait(), 8)
        assert [each.detail for each in own.problems] == [
            "The supervisor has resigned, because no gateway reaches it."
        ]

        assert own.fitness.defers(own.view, WAITED_FOR)
        await asyncio.sleep(DEFER_SECONDS + 0.1)
        assert not own.fitness.defers(own.view, WAITED_FOR), "the other does not take it"

    run(story())


def test_it_is_a_candidate_again_when_gateways_are_served_and_says_so_later():
    async def story():
        own, served = Supervisor(), WAITED_FOR._replace(gateway_waits=False)
        await own.leadership.ended.wait()
        await asyncio.sleep(60)
        own.fitness.stand_by(own.view, WAITED_FOR)
        assert own.fitness.candidate(own.view).is_unreached

        await asyncio.sleep(SERVED_SECONDS + 0.1)
        own.fitness.stand_by(own.view, served)
        assert not own.fitness.candidate(own.view).is_unreached
        assert Cause.SUPERVISOR_RESIGNED in own.problems
        await asyncio.sleep(RETRY_SECONDS)
        own.fitness.stand_by(own.view, served)
        assert Cause.SUPERVISOR_RESIGNED not in own.problems

    run(story())


def test_it_resigns_without_a_majority_and_says_so_for_as_long_as_that_lasts():
    async def story():
        own = Supervisor()
        own.reached -= {"n2", "n3"}
        await own.is_asked_for(6)
        await asyncio.sleep(2 * RETRY_SECONDS)
        own.fitness.stand_by(own.view, WAITED_FOR)

        assert own.leadership.ended.is_set()
        assert "does not reach the storage nodes n2, n3" in next(iter(own.problems)).detail

    run(story())
