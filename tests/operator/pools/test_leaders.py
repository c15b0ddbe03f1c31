"""The leading supervisor is found, and a lost, frozen or deposed one holds nobody up."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from stator_operator.pools.leaders import LeaderChanged, Leaders
from stator_operator.pools.supervisor_client import SupervisorAddress, SupervisorAway
from support import virtual_hosts

POOL = ("music", "default")
A, B, C = (SupervisorAddress(host, "name", pool=POOL) for host in "abc")
STANDS_BY, LOST = "stands by", "lost"


class Pods:
    """By host: an epoch, or why it does not answer. `delays`: seconds until it answers."""

    def __init__(self, delays=None, **states):
        self.states, self.delays = states, delays or {}
        self.asked, self.changes = [], []
        self.leaders = Leaders(self, lambda *pool: self.changes.append(pool))

    async def ask(self, address, method, path, members=None, *, seconds):
        self.asked.append(address.host)
        state = self.states[address.host]
        if state == LOST or "wait" in path:
            await asyncio.sleep(seconds)
        if state in (LOST, STANDS_BY):
            raise SupervisorAway(state)
        await asyncio.sleep(self.delays.get(address.host, 0))
        return {"control": {"epoch": state}}

    @asynccontextmanager
    async def followed(self):
        async def follow():
            while True:
                seconds = await self.leaders.follow(*POOL)
                await asyncio.sleep(seconds)

        task = asyncio.ensure_future(follow())
        yield
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


def now():
    return asyncio.get_running_loop().time()


@pytest.mark.parametrize(
    "a, b, delays, leader, seconds",
    [
        (STANDS_BY, 3, {}, B, 0),
        (LOST, 3, {}, B, 0.5),
        (2, 3, {"b": 0.3}, B, 0.3),
        (4, 3, {}, A, 0),
        (0, STANDS_BY, {}, A, 0),
        (STANDS_BY, STANDS_BY, {}, None, 0),
        (LOST, STANDS_BY, {}, None, 2),
    ],
)
def test_the_greatest_epoch_is_found_without_waiting_for_the_silent(a, b, delays, leader, seconds):
    async def scene():
        began = now()
        assert await Pods(delays, a=a, b=b).leaders.find(POOL, [A, B]) == leader
        assert now() - began == pytest.approx(seconds, abs=0.05)

    virtual_hosts.run(scene())


def test_one_that_is_alone_or_known_to_lead_is_not_probed():
    async def scene():
        pods = Pods(a=1, b=STANDS_BY)
        assert await pods.leaders.find(POOL, []) is None
        assert await pods.leaders.find(POOL, [A]) == A
        assert await pods.leaders.find(POOL, [A, B]) == A
        assert pods.asked == []
        async with pods.followed():
            await asyncio.sleep(10)
        assert set(pods.asked) == {"b"}
        assert pods.changes == [POOL]

    virtual_hosts.run(scene())


@pytest.mark.parametrize("old", [LOST, STANDS_BY, 1])
def test_a_long_poll_ends_within_two_seconds_after_another_leads(old):
    async def scene():
        pods = Pods(a=1, b=STANDS_BY)
        assert await pods.leaders.find(POOL, [A, B]) == A
        async with pods.followed():
            poll = asyncio.ensure_future(pods.leaders.ask(A, "GET", "/v1/asks?wait", seconds=30))
            await asyncio.sleep(5.2)
            pods.states.update(a=old, b=2)
            began = now()
            with pytest.raises(LeaderChanged):
                await poll
            assert await pods.leaders.find(POOL, [A, B]) == B
            with pytest.raises(LeaderChanged):
                await pods.leaders.ask(A, "PUT", "/v1/nodes/n")
            assert now() - began < 2
            await asyncio.sleep(30)
        assert pods.changes == [POOL, POOL]

    virtual_hosts.run(scene())


def test_a_deposed_one_that_answered_first_is_left_for_the_leader():
    async def scene():
        pods = Pods({"b": 1.5}, a=1, b=2)
        assert await pods.leaders.find(POOL, [A, B]) == A
        async with pods.followed():
            await asyncio.sleep(5)
            assert await pods.leaders.find(POOL, [A, B]) == B
            await asyncio.sleep(30)
        assert pods.changes == [POOL, POOL]

    virtual_hosts.run(scene())


def test_a_smaller_epoch_counts_where_the_greater_is_gone():
    """As in a pool whose volumes were all replaced."""

    async def scene():
        pods = Pods(a=7, b=STANDS_BY)
        await pods.leaders.find(POOL, [A, B])
        pods.states.update(a=STANDS_BY, b=1)
        await pods.leaders.follow(*POOL)
        assert await pods.leaders.find(POOL, [A, B]) == B

    virtual_hosts.run(scene())


def test_a_leader_whose_pod_has_gone_is_looked_for_among_the_rest():
    async def scene():
        pods = Pods(a=1, b=STANDS_BY, c=2)
        await pods.leaders.find(POOL, [A, B])
        assert await pods.leaders.find(POOL, [B, C]) == C

    virtual_hosts.run(scene())


def test_a_pool_is_looked_at_when_a_problem_begins_or_ends():
    class Supervisor:
        problems = ()

        async def ask(self, *_, seconds):
            return {"problems": self.problems}

    async def story():
        supervisor, woken, counts = Supervisor(), [], []
        leaders = Leaders(supervisor, lambda *pool: woken.append(pool))
        await leaders.find(POOL, [A])
        woken.clear()
        for details in ((), ("3 MB",), ("2 MB",), ()):
            supervisor.problems = [{"pod": "a", "cause": "DiskFull", "detail": d} for d in details]
            await leaders.follow_problems(*POOL)
            counts.append(len(woken))
        assert counts == [0, 1, 1, 2]

    virtual_hosts.run(story())
