"""Volumes that come back from copies serve nothing until a person has chosen a way on."""

import asyncio
from collections import defaultdict
from contextlib import ExitStack

import pytest

from simulation.product.client import NotDone
from simulation.product.judge import endings
from simulation.product.judge.copies import NotYet
from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.stories import DEFINITION, Pool, item_of
from stator_core.problems import Cause
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.cluster_client.view import MARK
from stator_node.engine.storage_node.volume_watch import MARK_SECONDS, VOLUME_KEY
from stator_node.engine.transport.frame_format import Kind
from stator_node.engine.transport.links import Address

pytestmark = pytest.mark.long

ALL = "n1", "n2", "n3"


class CopiedPool(Pool):
    """Its volumes can be copied while it runs, and put back. The table Music has one item."""

    async def begin(self):
        await self.create_table("Music")
        self.nodes = dict(zip(ALL, self.region.processes("node"), strict=True))
        self.ids = {name: node.engine.host.node_id for name, node in self.nodes.items()}
        self._stops = defaultdict(ExitStack)
        await self.put("first")
        await asyncio.sleep(2)

    async def create_table(self, name):
        await self.ask("CreateTable", name, **DEFINITION)
        await self.active(name)
        await asyncio.sleep(0.5)

    def put(self, key):
        body = {"TableName": "Music", "Item": item_of(key)}
        return self.client.once(self.region, "PutItem", body)

    async def scan(self):
        body = {"TableName": "Music", "ConsistentRead": True}
        page = await self.client.once(self.region, "Scan", body)
        return sorted(item["pk"]["S"] for item in page["Items"])

    async def write_and_wait(self, key):
        await self.put(key)
        await asyncio.sleep(3 * MARK_SECONDS)
        for process in self.nodes.values():
            process.node.disk.sync()  # A storage process does that within a second.

    async def refuses_writes(self):
        try:
            await self.put("no")
        except NotDone as error:
            return "ServiceUnavailable" in str(error)
        return False

    def stop(self, *names):
        for name in names:
            self._stops[name].enter_context(self.nodes[name].down(power=True))

    def bring_back(self, *names):
        for name in names:
            self._stops[name].close()

    async def lose(self, name):
        """Stop a node, and wait until its silence is noticed."""
        self.stop(name)
        await asyncio.sleep(6)

    def restart_others(self):
        """As new pods, which remember nothing."""
        for process in self.region.processes("gateway", "supervisor"):
            with process.down():
                process.lose_disk()

    def copy(self, *names):
        return {name: self.nodes[name].node.disk.snapshot() for name in names}

    def put_back(self, copies):
        self.stop(*copies)
        for name, snapshot in copies.items():
            self.nodes[name].put_back(snapshot)

    async def fork(self, older):
        """The two older volumes take a write before the newest arrives."""
        (newest,) = set(ALL) - set(older)
        self.stop(newest)
        self.put_back(older)
        self.restart_others()
        self.bring_back(*older)
        await asyncio.sleep(8)
        await self.put("forked")
        self.bring_back(newest)
        await asyncio.sleep(8)

    async def replace_volume(self, name):
        self.nodes[name].lose_disk()
        await asyncio.sleep(6)
        await self.client.command(self.region, "remove", node=self.ids[name])
        while True:
            try:
                await endings.nothing_is_under_way(self, self.region)
                await endings.replicas_are_the_members(self, self.region)
                return await endings.replicas_are_equal(self, self.region)
            except NotYet as reason:
                await self.client.wait(reason)

    def rewound(self):
        hosts = {name: node.engine.host for name, node in self.nodes.items() if node.engine}
        return [name for name, host in hosts.items() if Cause.VOLUME_REWOUND in host.problems]

    def replica_on(self, name):
        replicas = self.nodes[name].replicas
        return next(hosted for hosted in replicas if hosted.state.table.name == "Music")


def story(told):
    async def after_the_beginning(pool):
        await pool.begin()
        await told(pool)

    def test(tmp_path):
        with undisturbed():
            pool = CopiedPool(Plan(1, (3,)), tmp_path, False)
            pool.story = after_the_beginning
            outcome = outcome_of(pool)
        assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])

    return test


@story
async def test_one_old_volume_is_named_and_replaced_while_the_others_serve(pool):
    old = pool.copy("n1")
    await pool.write_and_wait("second")
    pool.put_back(old)
    pool.bring_back("n1")
    await asyncio.sleep(8)

    await pool.put("third")
    (problem,) = (await pool.client.command(pool.region, "status"))["problems"]
    assert (problem["cause"], problem["node_id"]) == ("VolumeRewound", pool.ids["n1"])
    await pool.replace_volume("n1")
    assert await pool.scan() == ["first", "second", "third"]


@pytest.mark.thorough
@story
async def test_an_old_volume_makes_no_majority_with_a_node_that_was_away(pool):
    await pool.lose("n2")
    old = pool.copy("n1")
    await pool.write_and_wait("second")
    pool.put_back(old)
    pool.bring_back("n1")
    await asyncio.sleep(3)

    pool.stop("n1", "n3")  # Now only its own disk knows.
    pool.restart_others()
    pool.bring_back("n1", "n2")
    await asyncio.sleep(6)

    assert await pool.refuses_writes()
    pool.bring_back("n3")
    await asyncio.sleep(6)
    assert await pool.scan() == ["first", "second"]


@story
async def test_a_node_that_was_away_and_has_caught_up_is_not_stopped_with_an_old_volume(pool):
    await pool.lose("n2")
    old = pool.copy("n1")
    await pool.write_and_wait("second")
    pool.put_back(old)
    pool.bring_back("n2")
    await asyncio.sleep(6)
    await pool.write_and_wait("third")

    pool.stop("n3")  # No other node has heard the last mark from the lost volume itself.
    pool.restart_others()
    pool.bring_back("n1")
    await asyncio.sleep(6)
    pool.bring_back("n3")
    await asyncio.sleep(6)

    assert pool.rewound() == ["n1"]
    assert await pool.scan() == ["first", "second", "third"]


@story
async def test_a_node_that_has_followed_an_old_volume_stops_even_while_that_is_down(pool):
    await pool.lose("n2")
    old = pool.copy("n1")
    await pool.write_and_wait("second")
    pool.stop("n3")
    pool.put_back(old)
    pool.nodes["n2"].is_put_back = True  # Its report would fail the run otherwise.
    pool.restart_others()
    pool.bring_back("n1", "n2")
    await asyncio.sleep(8)
    await pool.write_and_wait("forked")

    pool.stop("n1", "n2")
    pool.bring_back("n2", "n3")
    await asyncio.sleep(2.5)  # They wait two seconds for the silent node. No election is over.

    assert pool.rewound() == ["n2"]


@pytest.mark.thorough
@story
async def test_three_moments_are_refused(pool):
    copies = pool.copy("n3")
    await pool.write_and_wait("second")
    copies |= pool.copy("n1")
    await pool.create_table("Later")
    await pool.write_and_wait("third")
    pool.put_back(copies | pool.copy("n2"))
    pool.restart_others()

    pool.bring_back("n1", "n3")
    await asyncio.sleep(6)
    assert await pool.refuses_writes()
    pool.bring_back("n2")
    await asyncio.sleep(4)

    assert pool.rewound() == ["n1", "n3"]


@pytest.mark.thorough
@story
async def test_a_fork_stops_when_the_newest_volume_arrives(pool):
    older = pool.copy("n1", "n2")
    await pool.write_and_wait("second")
    await pool.fork(older)

    assert pool.rewound() == ["n1", "n2"] and await pool.refuses_writes()


@story
async def test_a_fork_between_two_marks_is_found_in_the_log(pool):
    newest = next(name for name in ALL if pool.replica_on(name).raft.leads)
    older = pool.copy(*(name for name in ALL if name != newest))
    remembered = dict(pool.nodes[newest].engine.links.hello.marks.by_node)
    await pool.put("second")
    pool.nodes[newest].node.disk.sync()
    assert pool.nodes[newest].engine.links.hello.marks.by_node == remembered
    await pool.fork(older)

    assert pool.rewound() == sorted(older)


@story
async def test_an_election_just_after_the_copies_does_not_give_one_term_two_logs(pool):
    leader = next(name for name in ALL if pool.replica_on(name).raft.leads)
    newest = next(name for name in ALL if name != leader)
    older = pool.copy(*(name for name in ALL if name != newest))
    hand_over = pool.replica_on(leader).hand_over
    pool.nodes[leader].node.loop.call_soon(hand_over, lambda it: it == pool.ids[newest])
    while not pool.replica_on(newest).may_propose:  # noqa: ASYNC110  # Nothing announces it.
        await asyncio.sleep(0.000_1)
    await pool.put("second")
    pool.nodes[newest].node.disk.sync()
    await pool.fork(older)

    assert pool.rewound() == sorted(older)


@story
async def test_a_gateway_that_has_seen_more_than_all_volumes_stops_them(pool):
    copies = pool.copy(*ALL)
    await pool.create_table("Later")
    pool.put_back(copies)
    pool.bring_back(*ALL)
    await asyncio.sleep(6)

    assert pool.rewound() == list(ALL)


@pytest.mark.thorough
@story
async def test_copies_of_a_stopped_pool_serve_at_once(pool):
    for name in ALL:
        await pool.lose(name)
    copies = pool.copy(*ALL)
    pool.bring_back(*ALL)
    await asyncio.sleep(6)
    await pool.write_and_wait("second")

    pool.put_back(copies)
    pool.restart_others()
    pool.bring_back(*ALL)
    await asyncio.sleep(6)

    assert await pool.scan() == ["first"] and not pool.rewound()


@story
async def test_an_idle_pool_stores_no_marks(pool):
    before = dict(pool.nodes["n1"].engine.links.hello.marks.by_node)
    await asyncio.sleep(10)

    assert before and pool.nodes["n1"].engine.links.hello.marks.by_node == before


@story
async def test_the_peers_of_a_large_pool_store_a_mark_in_their_next_turn(pool):
    node = pool.nodes["n1"].engine
    for name in (f"absent{number}" for number in range(27)):
        node.view.nodes[name] = NodeView(name, "z1", Address("127.0.0.1", 1))
    mark = node.requests.reported[MARK]
    before = mark()

    await pool.put("second")
    for _ in range(30):
        durable = mark()
        await asyncio.sleep(0.05)
        record = pool.nodes["n2"].engine.host.store.get_from("meta", VOLUME_KEY)
        assert mark() > durable or str(durable).encode() in record

    assert mark() > before


@story
async def test_the_marks_of_a_busy_node_leave_in_the_packets_of_its_pings(pool):
    connection = pool.nodes["n1"].engine.links.route(pool.ids["n2"]).connection
    send, sent_at = connection.send, defaultdict(set)

    def noted(kind, *rest):
        sent_at[kind].add(pool.world.now)
        return send(kind, *rest)

    for number in range(20):
        connection.send = noted if number >= 8 else send
        await pool.put(f"key{number}")
        await asyncio.sleep(0.2)

    assert len(sent_at[Kind.REQUEST]) >= 4 and sent_at[Kind.REQUEST] <= sent_at[Kind.PING]
