"""A cache node and the storage nodes, when one of them is slow, away or new."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.engine.partitions.map import PartitionMap
from stator_core.errors import DynamoDBError
from stator_core.features.cache import messages
from stator_core.features.cache.contents import Contents, Fill
from stator_core.features.cache.item_answers import ABSENT
from stator_core.features.cache.leases import BEHIND_SECONDS_MAX, LEASE_SECONDS, Grant
from stator_core.features.cache.messages import NO_DIGEST, Member, News
from stator_core.features.cache.rules import CacheNode, CacheRules
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.transport.frame_format import Status
from stator_node.features.cache import subscribers
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.freshness import hashes_of
from stator_node.features.cache.subscriber import HELD_SECONDS
from stator_node.features.cache.subscribers import (
    CONFIRM_SECONDS,
    LISTED_SECONDS,
    TELL_SECONDS,
)
from stator_node.features.cache.subscription import (
    REFUSED_SECONDS,
    ROUND_SECONDS,
    WAY_SECONDS,
    Subscription,
)
from support.cache.caching import CachedCluster, song
from support.engine.partition_states import MUSIC
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import in_virtual_time


def deafen(cache, monkeypatch):
    """What it asks arrives, and no answer does, until `monkeypatch.undo()`."""
    links, ask = cache.view.links, cache.view.links.ask
    monkeypatch.setattr(links, "ask", lambda *given: ask(*given[:6], lambda *_: None))


async def seconds_of(cluster, work):
    began = cluster.clock.monotonic()
    await work
    return cluster.clock.monotonic() - began


@in_virtual_time
async def test_a_cache_that_is_cut_off_stops_answering_within_two_seconds():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()

        for pod in cluster.pods:
            await pod.kill()
        assert await cache.get() == (None, True)
        await asyncio.sleep(BEHIND_SECONDS_MAX)

        with pytest.raises(DynamoDBError) as refused:
            await cache.get()
        assert refused.value.http_status >= 500 and cache.counters.faults == 1


@in_virtual_time
async def test_a_new_leader_ends_what_was_kept_and_it_is_kept_again():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()

        await cluster.leader().kill()
        await cluster.until(cluster.has_leader)
        await cluster.put()
        await asyncio.sleep(BEHIND_SECONDS_MAX)

        assert [await cache.get() for _ in range(2)] == [(song(), False), (song(), True)]


@in_virtual_time
async def test_a_node_that_does_not_hear_slows_no_write_past_the_cache_and_one_through_it_once(
    monkeypatch,
):
    async with CachedCluster(2) as cluster:
        own, deaf = cluster.caches
        await own.get(), await deaf.get()
        put = {"TableName": "Music", "Item": song()}
        usual = await seconds_of(cluster, cluster.execute("PutItem", **put))

        deafen(deaf, monkeypatch)
        await cluster.put(title="Its last answer")
        past = await seconds_of(cluster, cluster.execute("PutItem", **put))
        through = [await seconds_of(cluster, own("PutItem", **put)) for _ in range(2)]

        assert past == pytest.approx(usual, abs=0.002)
        assert through == pytest.approx([usual + TELL_SECONDS, usual], abs=0.005)


@in_virtual_time
async def test_a_node_that_falls_too_far_behind_is_forgotten_and_misses_nothing(monkeypatch):
    monkeypatch.setattr(subscribers, "CHANGES_BYTES_MAX", 10)
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()

        await cluster.put()

        assert (await cache.get())[0] == song()


@in_virtual_time
async def test_the_nodes_of_a_cache_know_each_other_until_one_leaves_or_falls_silent():
    async with CachedCluster(3) as cluster:
        own, leaving, silent = cluster.caches
        await cluster.add_cache(name="another")
        others = own.node._freshness.others
        assert len(others()) == 2

        await leaving.node.close(0)
        await asyncio.sleep(0.05)
        assert others() == silent.node.roster()
        await silent.role.stop()
        silent.view.links.close()
        await asyncio.sleep(LISTED_SECONDS + 2)
        assert others() == []


@in_virtual_time
async def test_a_lease_is_counted_from_its_request_however_late_the_answer_is(monkeypatch):
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        links, ask, loop = cache.view.links, cache.view.links.ask, asyncio.get_running_loop()

        def ask_slowly(*given):
            ask(*given[:6], lambda *answer: loop.call_later(0.2, given[6], *answer))

        monkeypatch.setattr(links, "ask", ask_slowly)
        asked_at = cluster.clock.monotonic()
        await cache.get()

        held = cache.node._freshness.held
        assert held.is_running(1, asked_at + LEASE_SECONDS - 0.1)
        assert not held.is_running(1, asked_at + LEASE_SECONDS + 0.1)


@in_virtual_time
async def test_what_was_kept_before_a_split_is_not_served_after_a_write_to_either_half():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        for key in "abcdef":
            await cache.get(key)

        cluster.leader().partitions[1].propose_change(EntryKind.SPLIT, split_body(2**63, 9))
        await asyncio.sleep(0.05)
        assert not cache.node._freshness.held.is_running(1, cluster.clock.monotonic())
        for key in "abcdef":
            await cluster.put(key)

        assert [(await cache.get(key))[0] for key in "abcdef"] == [*map(song, "abcdef")]


KEY = (3).to_bytes(4) + bytes(8) + b"key"
GRANT = Grant(7, 1, 3, 0, HASH_SPACE)
CHANGE = messages.change(KEY, NO_DIGEST)
RENEWAL = News("session", 0, b"", [GRANT], [], [])


class ScriptedLeader:
    """A cache node's view of one storage node, whose answers the test gives."""

    def __init__(self, has_reported=True):
        self.nodes, self.asked = {"n1": SimpleNamespace(has_reported=has_reported)}, []
        self.links = SimpleNamespace(ask=lambda *asked: self.asked.append(asked[-2:]))
        self.partitions_of, self.leader = lambda *_: [MUSIC.descriptor], lambda _: "n1"
        self.contents, member = Contents(CacheRules()), Member("shop", CacheNode(1, "z", "h", 1))
        self.subscription = Subscription(self, LoopClock(), self.contents, Counters(), member)

    def answer(self, news):
        self.subscription.acquire(hashes_of(KEY))
        _, answered = self.asked.pop()
        answered(Status.RESULT, messages.news_bytes(news))

    def keep(self):
        leases = self.subscription.leases(hashes_of(KEY))
        self.contents.begin(fill := Fill(KEY, None, None, leases, 0.0))
        assert self.contents.end(fill, ABSENT, 0.0)

    def is_hit(self):
        return self.contents.hit(KEY, LoopClock().monotonic()) is not None


@pytest.mark.parametrize(
    "news, is_hit",
    [
        pytest.param({}, True, id="nothing has changed"),
        pytest.param({"position": 0, "changes": CHANGE}, True, id="a change is repeated"),
        pytest.param({"changes": CHANGE}, False, id="the item has changed"),
        pytest.param({"position": len(CHANGE) + 1}, False, id="changes are missing"),
        pytest.param({"session": "another", "granted": []}, False, id="the node has restarted"),
        pytest.param({"granted": [GRANT._replace(number=2)]}, False, id="the grant is another"),
        pytest.param({"revoked": [GRANT]}, False, id="the grant was revoked"),
    ],
)
@in_virtual_time
async def test_an_entry_is_served_after_a_renewal_only_if_no_change_can_have_been_missed(
    news, is_hit
):
    leader = ScriptedLeader()
    leader.answer(RENEWAL._replace(changes=CHANGE))
    leader.keep()
    await asyncio.sleep(LEASE_SECONDS)
    assert not leader.is_hit()

    leader.answer(RENEWAL._replace(position=len(CHANGE))._replace(**news))

    assert leader.is_hit() is is_hit


@in_virtual_time
async def test_a_lease_is_asked_for_once_with_time_for_a_quorum_and_not_of_an_unheard_node():
    leader, unheard = ScriptedLeader(), ScriptedLeader(has_reported=False)

    waits = [leader.subscription.acquire(hashes_of(KEY)) for _ in range(2)]

    ((seconds, _),) = leader.asked
    assert seconds > CONFIRM_SECONDS and all(waits)
    assert (unheard.subscription.acquire(hashes_of(KEY)), unheard.asked) == (None, [])


async def running_beside():
    """A leader that has granted a lease, under which an item is kept, and holds a request."""
    leader = ScriptedLeader()
    leader.partition_of, leader.links.request = lambda *_: MUSIC.descriptor, lambda *_: None
    leader.map_of = lambda _: PartitionMap(3).updated(MUSIC.descriptor)
    leader.answer(RENEWAL)
    leader.keep()
    leader.running = asyncio.create_task(leader.subscription.run())
    await asyncio.sleep(0.01)
    return leader


@in_virtual_time
async def test_a_failed_watch_is_sent_again_and_a_lease_in_use_is_renewed():
    leader = await running_beside()
    leader.asked.pop()[1](Status.UNAVAILABLE, b"")
    await asyncio.sleep(1)
    assert [seconds for seconds, _ in leader.asked] == [
        2 * HELD_SECONDS,
        CONFIRM_SECONDS + WAY_SECONDS,
    ]


@pytest.mark.parametrize("who", ["the cache node", "the storage node"])
@in_virtual_time
async def test_nothing_is_served_or_asked_for_once_either_side_has_left(who):
    leader = await running_beside()
    _, answered = leader.asked.pop()
    if who == "the cache node":
        leader.subscription.leave()
        answered(Status.RESULT, messages.news_bytes(RENEWAL))
    else:
        leader.nodes.clear()
    await asyncio.sleep(ROUND_SECONDS)
    assert leader.subscription.acquire(hashes_of(KEY)) is None
    assert not leader.is_hit() and leader.asked == []


@in_virtual_time
async def test_a_refused_lease_is_counted_and_not_asked_for_again_at_once():
    leader = ScriptedLeader()
    for _ in range(2):
        leader.answer(RENEWAL._replace(granted=[]))
        assert leader.subscription.acquire(hashes_of(KEY)) is None
        await asyncio.sleep(REFUSED_SECONDS + 0.01)
    leader.answer(RENEWAL)
    assert leader.subscription._counters.refused_leases == 2


@pytest.mark.parametrize(
    "is_known, nearest, nodes, is_told",
    [
        (True, "n1", 2, True),
        (True, "n1", 1, False),
        (True, "n2", 2, False),
        (True, None, 2, False),
        (False, "n1", 2, False),
    ],
)
@in_virtual_time
async def test_without_a_leader_the_other_nodes_are_told_through_a_replica_that_knows_them(
    is_known, nearest, nodes, is_told
):
    leader = ScriptedLeader()
    leader.answer(RENEWAL._replace(nodes=[CacheNode(n, "z", "h", 1) for n in range(nodes)]))
    leader.partition_of = lambda *_: MUSIC.descriptor if is_known else None
    leader.leader, leader.nearest = lambda _: None, lambda _: nearest
    assert (leader.subscription.tell([KEY]) is not None) is is_told


@in_virtual_time
async def test_a_cache_that_need_not_be_fresh_needs_no_lease():
    leader = ScriptedLeader()
    leader.contents.rules = CacheRules(is_fresh=False)
    assert leader.subscription.leases(hashes_of(KEY)) == ()


@in_virtual_time
async def test_its_requests_go_to_the_node_and_not_to_a_partition():
    leader, addressed = await running_beside(), []
    leader.links.ask = leader.links.request = lambda *asked: addressed.append((asked[1], asked[3]))
    leader.asked.pop()[1](
        Status.RESULT,
        messages.news_bytes(RENEWAL._replace(nodes=[CacheNode(n, "z", "h", 1) for n in (1, 2)])),
    )
    await asyncio.sleep(1)
    leader.subscription.tell([KEY])
    leader.subscription.leave()
    assert addressed == [(0, 0)] * 4


@in_virtual_time
async def test_old_refusals_take_no_memory():
    leader = ScriptedLeader()
    leader.answer(RENEWAL._replace(granted=[]))
    leader.running = asyncio.create_task(leader.subscription.run())
    await asyncio.sleep(1)
    assert leader.subscription._refused_until == {}
