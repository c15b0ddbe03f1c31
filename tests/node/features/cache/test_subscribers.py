"""A storage node grants a lease only as a confirmed leader, and only of the range that it holds."""

import asyncio
import random
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.features.cache import messages
from stator_core.features.cache.messages import Member, Watch
from stator_core.features.cache.rules import CacheNode
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.transport.server import OwnRequest
from stator_node.features.cache import subscribers
from stator_node.features.cache.subscriber import HELD_SECONDS
from stator_node.features.cache.subscribers import (
    LISTED_SECONDS,
    SILENT_SECONDS,
    SLOW_SECONDS,
    TELL_SECONDS,
    Subscribers,
)
from stator_node.pending import Pending
from support.engine.partition_states import MUSIC
from support.engine.scripted_links import LoopClock
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time

# A leader that hears nobody still leads for a second, which is longer than it waits for a quorum.
PATIENT = Settings(election_timeout=1000, heartbeat_interval=100, quiesce_after=100)
MEMBER = Member("shop", CacheNode(1, "z0", "host", 8111))
HALF, UPPER = 2**63, 9  # The hash at which the table is split, and the partition above it.


class Watcher(SmallCluster):
    """A cluster with one table, and a cache node that asks the first leader of its partition."""

    session = ""

    async def watch(self, *partitions, pod=None, is_leaving=False):
        body = messages.watch_bytes(Watch(MEMBER, self.session, 0, partitions, is_leaving))
        answer = await self.ask((pod or self.pod).node_id, 0, OperationCode.CACHE_WATCH, body)
        if not is_leaving:
            self.session = (news := messages.news_of(answer.body)).session
            return news
        return None

    async def granted(self, *partitions, pod=None):
        return list((await self.watch(*partitions or [1], pod=pod)).granted)

    async def let_its_raft_lease_end(self):
        await self.until(lambda: self.pod.partitions[1].raft.quiesced)
        await asyncio.sleep(PATIENT.election_timeout / 1000)

    def deafen_the_leader(self):
        self.pod.node.server.inbound.raft_received = lambda *_: None

    def propose_split(self):
        self.pod.partitions[1].propose_change(EntryKind.SPLIT, split_body(HALF, UPPER))

    async def split(self):
        self.propose_split()
        await self.until(lambda: UPPER in self.pod.partitions)

    def tell_of_no_change(self):
        """Then only a renewal or the sweep can find that a grant no longer holds."""
        self.pod.node.host.on_changed = lambda _: None


@asynccontextmanager
async def watched():
    async with Watcher(settings=PATIENT) as cluster:
        await cluster.create_table()
        cluster.supervising.cancel()  # It would move leaders and ask them questions.
        cluster.pod = cluster.leader()
        yield cluster


@in_virtual_time
async def test_a_leader_grants_and_renews_only_after_a_quorum_has_confirmed_it():
    async with watched() as cluster:
        await cluster.let_its_raft_lease_end()
        assert len(await cluster.granted()) == 1
        await cluster.let_its_raft_lease_end()

        cluster.deafen_the_leader()

        assert await cluster.granted() == []
        assert cluster.pod.partitions[1].may_propose, "it still believes that it leads"


@in_virtual_time
async def test_a_follower_and_a_leader_whose_confirmation_fails_grant_nothing(monkeypatch):
    async with watched() as cluster:
        follower = next(each for each in cluster.pods if each is not cluster.pod)
        assert await cluster.granted(pod=follower) == []

        (failed := Pending()).fail(RuntimeError("too many reads wait"))
        monkeypatch.setattr(HostedReplica, "confirm_lead", lambda _: failed)
        assert await cluster.granted() == []


@pytest.mark.parametrize("meanwhile", ["the cache leaves", "another replica leads"])
@in_virtual_time
async def test_what_happens_during_the_confirmation_is_not_overlooked(meanwhile, monkeypatch):
    async with watched() as cluster:
        confirmation = Pending()
        monkeypatch.setattr(HostedReplica, "confirm_lead", lambda _: confirmation)
        asking = asyncio.create_task(cluster.granted())
        await asyncio.sleep(0.01)

        if meanwhile == "the cache leaves":
            await cluster.watch(is_leaving=True)
        else:
            cluster.pod.node.host.transfer_all()
            await cluster.until(lambda: not cluster.pod.partitions[1].may_propose)
        assert not asking.done()
        confirmation.resolve(None)

        assert await asking == []


@in_virtual_time
async def test_nothing_is_granted_while_the_others_may_have_applied_a_split():
    async with watched() as cluster:
        assert await cluster.granted()

        cluster.deafen_the_leader()
        cluster.propose_split()

        assert await cluster.granted() == []


@in_virtual_time
async def test_a_split_revokes_the_grant_at_once():
    async with watched() as cluster:
        (whole,) = await cluster.granted()
        waiting = asyncio.create_task(cluster.watch())

        await cluster.split()
        await asyncio.sleep(0.05)

        assert waiting.done() and list(waiting.result().revoked) == [whole]


@in_virtual_time
async def test_after_a_split_a_renewal_gives_another_grant_of_the_smaller_range():
    async with watched() as cluster:
        (whole,) = await cluster.granted()
        assert await cluster.granted() == [whole]
        cluster.tell_of_no_change()
        await cluster.split()

        news = await cluster.watch(1)

        (lower,) = news.granted
        assert (lower.start, lower.end, list(news.revoked)) == (0, HALF, [whole])
        assert lower.number != whole.number


@in_virtual_time
async def test_the_sweep_revokes_a_grant_that_has_outlived_a_split():
    async with watched() as cluster:
        (whole,) = await cluster.granted()
        cluster.tell_of_no_change()
        await cluster.split()

        await asyncio.sleep(HELD_SECONDS)

        assert list((await cluster.watch()).revoked) == [whole]


@in_virtual_time
async def test_a_leader_that_leads_again_gives_another_grant():
    """The writes of the leader in between were sent to nobody."""
    async with watched() as cluster:
        (first,), hosted = await cluster.granted(), cluster.pod.partitions[1]
        cluster.tell_of_no_change()
        cluster.pod.node.host.transfer_all()
        await cluster.until(lambda: cluster.has_leader() and not hosted.may_propose)
        other = cluster.leader()
        other.partitions[1].raft.transfer_leadership(other.node.host.now(), hosted.replica_id)
        other.node.host.process_soon(other.partitions[1])
        await cluster.until(lambda: hosted.may_propose)

        (second,) = await cluster.granted()

        assert second.number != first.number


@in_virtual_time
async def test_a_partition_that_is_frozen_for_a_merge_grants_nothing():
    async with watched() as cluster:
        await cluster.split()
        await cluster.until(lambda: cluster.has_leader(UPPER))
        pod = cluster.leader(UPPER)
        (upper,) = await cluster.granted(UPPER, pod=pod)
        left = [1, cluster.pod.partitions[1].state.descriptor.range_epoch]

        await cluster.ask(pod.node_id, UPPER, OperationCode.FREEZE, {"left": left})
        await cluster.until(lambda: pod.partitions[UPPER].state.frozen_for)

        news = await cluster.watch(UPPER, pod=pod)
        assert (list(news.granted), list(news.revoked)) == ([], [upper])


@pytest.mark.parametrize("why", ["its key is away", "it has stopped"])
@in_virtual_time
async def test_a_leader_that_may_not_serve_grants_nothing(why, monkeypatch):
    async with watched() as cluster:
        assert await cluster.granted()

        with monkeypatch.context() as patch:
            if why == "its key is away":
                patch.setattr(cluster.pod.node.host, "keys", SimpleNamespace(refusal=lambda _: why))
            else:
                patch.setattr(cluster.pod.partitions[1], "stopped", why)

            assert await cluster.granted() == []


class LeaderAlone:
    """A storage node that leads partition 7 under Raft's lease, without a cluster."""

    def __init__(self):
        self.hosted = SimpleNamespace(partition_id=7, state=MUSIC, stopped=False, on_stored={})
        self.hosted.raft, self.hosted.confirm_lead = SimpleNamespace(term=2), lambda: None
        self.partitions, self.keys, self.on_changed = {7: self.hosted}, None, lambda _: None
        self.clock, self.loop = LoopClock(), asyncio.get_running_loop()
        self.random_below, self.still_leads = random.Random(1).randrange, lambda *_: True
        self._handlers = {}
        requests = SimpleNamespace(register=self._handlers.update, reported={})
        Subscribers(SimpleNamespace(host=self, requests=requests))

    def watch(self, session="", position=0, is_leaving=False):
        body, told = messages.watch_bytes(Watch(MEMBER, session, position, [7], is_leaving)), []
        request = OwnRequest(0, 0, 0, body, lambda _, answer: told.append(answer))
        self._handlers[OperationCode.CACHE_WATCH](request)
        return told[0] and messages.news_of(told[0])

    def store(self, *operations):
        for tell in tuple(self.hosted.on_stored.values()):
            tell(operations)


@in_virtual_time
async def test_a_renewal_brings_every_put_and_delete_that_its_own_session_has_not_acknowledged():
    leader = LeaderAlone()
    session = leader.watch().session
    leader.store(("items", b"put", bytes(99)), ("items", b"gone", None), ("changes", b"x", b""))

    changes = leader.watch("an earlier session", 1_000).changes

    assert [key for key, _ in messages.changes_in(changes)] == [b"put", b"gone"]
    assert leader.watch(session, len(changes)).changes == b""


@in_virtual_time
async def test_a_cache_node_keeps_its_session_while_it_is_heard_and_no_longer():
    await asyncio.sleep(2 * SILENT_SECONDS)
    leader = LeaderAlone()
    first = leader.watch()
    for _ in range(2):
        await asyncio.sleep(SILENT_SECONDS - 1)
        assert leader.watch(first.session) == first

    await asyncio.sleep(SILENT_SECONDS + 2)

    assert leader.hosted.on_stored == {}, "writes no longer pay for the cache"
    assert leader.watch(first.session).session != first.session


@in_virtual_time
async def test_a_grant_ends_with_its_replicas_state():
    leader = LeaderAlone()
    first = leader.watch()

    leader.hosted.state = None
    leader.on_changed(leader.hosted)

    assert leader.watch(first.session).revoked == first.granted != []


OTHER = Member("shop", CacheNode(2, "z1", "other", 8111))


def sent_to(leader, body, code=OperationCode.CACHE_WATCH):
    """Return the list that gets the answers."""
    told = []
    leader._handlers[code](
        OwnRequest(0, 0, 0, body, lambda _, it: told.append(it and messages.news_of(it)))
    )
    return told


def watching(leader, member, session="", **more):
    return sent_to(leader, messages.watch_bytes(Watch(member, session, 0, **more)))


def telling(leader):
    return sent_to(leader, messages.tell_bytes(OTHER, [b"key"]), OperationCode.CACHE_TELL)


@pytest.mark.parametrize(
    "leads, refusal, grants", [(True, None, 1), (False, None, 0), (True, "no key", 0)]
)
@in_virtual_time
async def test_a_confirmed_lead_is_granted_at_once_unless_it_or_its_key_has_gone_meanwhile(
    leads, refusal, grants
):
    leader, confirming = LeaderAlone(), Pending()
    leader.hosted.confirm_lead = lambda: confirming
    told = watching(leader, MEMBER, partitions=[7])
    leader.still_leads, leader.keys = lambda *_: leads, SimpleNamespace(refusal=lambda _: refusal)
    confirming.resolve(None)
    assert len(told[0].granted) == grants
    await asyncio.sleep(1)
    assert len(told) == 1


@in_virtual_time
async def test_the_nodes_of_one_cache_hear_at_once_who_comes_and_goes():
    leader = LeaderAlone()
    watching(leader, Member("shop", CacheNode(3, "z", "silent", 1)))
    await asyncio.sleep(LISTED_SECONDS + 0.1)
    watching(leader, Member("another", CacheNode(4, "z", "host", 1)))
    (first,) = watching(leader, MEMBER)
    for is_leaving, nodes in ((False, [MEMBER.node, OTHER.node]), (True, [MEMBER.node])):
        held = watching(leader, MEMBER, first.session)
        watching(leader, OTHER, is_leaving=is_leaving)
        assert held[0].nodes == nodes
    held = watching(leader, MEMBER, first.session)
    leader.watch(is_leaving=True)
    assert held


@pytest.mark.parametrize("source", ["the partition", "another node"])
@in_virtual_time
async def test_a_slow_node_gets_every_change_until_it_is_so_far_behind_that_it_is_forgotten(
    monkeypatch, source
):
    size = len(messages.change(b"key", messages.NO_DIGEST))
    monkeypatch.setattr(
        subscribers, "CHANGES_BYTES_MAX", size * (2 if source == "the partition" else 1)
    )
    leader = LeaderAlone()
    session = leader.watch().session
    for count in (1, 2, 0):
        if source == "the partition":
            leader.store(("items", b"key", None))
        else:
            telling(leader)
        await asyncio.sleep(2 * TELL_SECONDS)
        news = leader.watch(session)
        assert (len(news.changes), news.session == session) == (count * size, bool(count))


@in_virtual_time
async def test_a_write_waits_neither_for_its_own_node_nor_for_one_that_has_left():
    leader = LeaderAlone()
    watching(leader, OTHER)
    leader.watch()
    told = telling(leader)
    assert not told
    leader.watch(is_leaving=True)
    assert told


@in_virtual_time
async def test_a_grant_ends_when_it_has_not_been_renewed_for_long(monkeypatch):
    monkeypatch.setattr(subscribers, "FORGET_SECONDS", 3)
    leader = LeaderAlone()
    granted = leader.watch().granted
    for seconds, revoked in ((2.5, []), (2.5, []), (4.5, granted)):
        await asyncio.sleep(seconds)
        assert leader.watch().revoked == revoked


@in_virtual_time
async def test_whoever_listened_for_changes_of_replicas_before_still_hears_them():
    leader = LeaderAlone()
    leader.on_changed = (heard := []).append
    Subscribers(SimpleNamespace(host=leader, requests=SimpleNamespace(register=dict, reported={})))
    leader.on_changed(leader.hosted)
    assert heard == [leader.hosted]


@in_virtual_time
async def test_at_the_end_of_its_times_a_node_is_still_known_and_is_waited_for_again():
    leader, now = LeaderAlone(), 0.0
    leader.clock = SimpleNamespace(monotonic=lambda: now)
    session = leader.watch().session
    assert not telling(leader)
    await asyncio.sleep(2 * TELL_SECONDS)
    now = SILENT_SECONDS
    await asyncio.sleep(HELD_SECONDS)
    assert leader.watch().session == session
    now = SLOW_SECONDS
    assert not telling(leader)
