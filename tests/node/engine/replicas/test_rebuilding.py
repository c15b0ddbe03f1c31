"""When a damaged replica is rebuilt, whom it asks for its state, and how often."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from functools import partial
from types import SimpleNamespace
from typing import Any

import orjson
import pytest

from stator_core.engine.partitions.descriptor import WHOLE_SPACE, new_partition
from stator_core.engine.partitions.state import place_key
from stator_core.model.feeds import expiry, index_entries
from stator_core.model.formats import change_format, item_format, transaction_format
from stator_core.model.formats.entry_format import EntryKind
from stator_core.problems import Cause
from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    Entry,
    Heartbeat,
    RequestVote,
    RequestVoteResponse,
    SnapshotMetadata,
)
from stator_core.raft.refusals import EntriesLost, ReplicaDamaged
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.rebuilding import REQUEST_MILLISECONDS, SnapshotRequests
from stator_node.engine.storage.log_store import LogStore, read_replica
from stator_node.engine.storage_node.partition_load import FOLLOWER_SECONDS
from stator_node.interfaces import StorageDamaged
from support import virtual_hosts
from support.engine import rebuilding
from support.engine.lone_pod import SETTINGS, on_lone_pod, settled
from support.small_cluster import QUIET, QuietCluster

DESCRIPTOR = new_partition(7, "Music", 1, WHOLE_SPACE, ("n1", "n2", "n3"))


class Links:
    """Those of n1, that write down what is asked."""

    def __init__(self) -> None:
        self.hello = SimpleNamespace(sender_id="n1")
        self.asked: list[tuple[str, int, OperationCode, object]] = []

    def request(
        self,
        node_id: str,
        partition_id: int,
        operation: OperationCode,
        flags: int,
        body: bytes,
        timeout_seconds: float,
    ) -> None:
        self.asked.append((node_id, partition_id, operation, orjson.loads(body)))


def replica(*, is_known: bool) -> Any:
    """The part of a hosted partition that is looked at."""
    state = SimpleNamespace(descriptor=DESCRIPTOR) if is_known else None
    return SimpleNamespace(partition_id=7, replica_id=4, state=state, received=None)


def test_every_other_member_is_asked_and_again_after_a_while() -> None:
    links: Any = Links()
    asking = SnapshotRequests(links, {})
    asking.ask(replica(is_known=True), 5_000)
    body = {"replica_id": 4}
    both = [(node, 7, OperationCode.SEND_STATE, body) for node in ("n2", "n3")]
    assert links.asked == both

    asking.ask(replica(is_known=True), 5_000 + REQUEST_MILLISECONDS - 1)
    assert links.asked == both
    asking.ask(replica(is_known=True), 5_000 + REQUEST_MILLISECONDS)
    assert links.asked == both * 2


def test_whoever_still_sends_messages_is_asked_where_members_are_not_known() -> None:
    """The leader may have become a voter after the state that is here."""
    links: Any = Links()
    peers = {7: {2: "n9"}, 8: {2: "n3"}}
    SnapshotRequests(links, peers).ask(replica(is_known=False), 5_000)

    assert [asked[0] for asked in links.asked] == ["n9"]


def items_of(pod):
    return list(pod.store.cursor(*pod.partitions[1].state.owned_ranges()[0]))


async def put(cluster, name):
    await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": name}})


async def with_item(cluster):
    """Put the item "a", and return the pods with the leader first."""
    await cluster.create_table()
    await put(cluster, "a")
    await cluster.until(lambda: all(map(items_of, cluster.pods)))
    return sorted(cluster.pods, key=lambda pod: pod is not cluster.leader())


def damage_item(pod):
    ((key, value),) = items_of(pod)
    pod.store.write([("items", key, value[:-1] + b"!")], sync=True)


def damage_block(pod, *, stays=False):
    """Make walks over the table's items fail until the replica has taken a snapshot."""
    hosted, opened = pod.partitions[1], pod.store.cursor
    raft, (first, last) = hosted.raft, hosted.state.item_bounds()

    def take(_count, **_):
        raise StorageDamaged("block checksum mismatch")

    def cursor(family, start, end, **options):
        is_damaged = (stays or hosted.raft is raft) and not hosted.rebuilding
        if is_damaged and family == "items" and first <= start < last:
            return SimpleNamespace(take=take)
        return opened(family, start, end, **options)

    pod.store.cursor = cursor
    return lambda: hosted.raft is not raft


def agree(cluster, count):
    first, *others = map(items_of, cluster.pods)
    return len(first) == count and others == [first, first]


@pytest.mark.parametrize("files_from_bytes", [0, 1 << 30], ids=["by files", "by items"])
def test_a_snapshot_does_not_spread_a_damaged_item_that_nobody_has_read(files_from_bytes):
    async def told(story):
        good = items_of(story.third)
        key, value = good[-1]
        story.leader.store.write([("items", key, value[:-1] + b"!")], sync=True)

        await story.begin()
        await story.cluster.until(lambda: not story.receiver.partitions[1].rebuilding)

        assert items_of(story.receiver) == good
        await story.cluster.until(lambda: items_of(story.leader) == good)

    rebuilding.run(told, snapshot_files_from_bytes=files_from_bytes)


def entry_in(family, item_key):
    if family == "expiries":
        return expiry.entry(1, 2**40, item_key)[1:]
    if family == "changes":
        key = change_format.change_key(1, 2**62)
        return key, change_format.encode(key, 0, item_key, b"", b"{}", 0)
    if family == "indexes":
        return item_key, index_entries.encode_tombstone(item_key, index_entries.Tombstone(1, 1))
    key = transaction_format.TOMBSTONE + item_key
    return key, item_format.encode(key, transaction_format.VERSION, 0, 1)


@pytest.mark.long
@pytest.mark.parametrize("files_from_bytes", [0, 1 << 30], ids=["by files", "by items"])
@pytest.mark.parametrize("family", ["indexes", "changes", "expiries", "transactions"])
def test_a_snapshot_spreads_no_damage_from_beside_the_items(family, files_from_bytes):
    async def told(story):
        key, value = entry_in(
            family, place_key(story.cluster.catalog.tables["Music"].identifier, 5)
        )
        story.third.store.write([(family, key, value)], sync=True)
        story.leader.store.write([(family, key, value[:-1] + b"!")], sync=True)

        await story.begin()
        await story.cluster.until(lambda: not story.receiver.partitions[1].rebuilding)

        assert story.receiver.store.get_from(family, key) == value
        await story.cluster.until(lambda: story.leader.store.get_from(family, key) == value)

    rebuilding.run(told, snapshot_files_from_bytes=files_from_bytes)


def test_the_last_copy_is_sent_only_once_its_damaged_item_is_overwritten():
    async def story():
        async with QuietCluster() as cluster:
            leader, second, away = await with_item(cluster)
            items = items_of(second)
            await away.kill()
            damage_item(leader)

            second.node.host.rebuild(second.partitions[1])

            await asyncio.sleep(20)
            assert items_of(second) == items and second.partitions[1].rebuilding
            await put(cluster, "a")
            await cluster.until(lambda: not second.partitions[1].rebuilding)

    virtual_hosts.run(story())


def test_two_copies_of_a_wrong_checksum_do_not_outvote_the_sound_replica():
    async def story():
        async with QuietCluster() as cluster:
            leader, second, sound = await with_item(cluster)
            await asyncio.sleep(12)  # Its items are counted, so only the scrub reads them.
            items = items_of(sound)
            for pod in (leader, second):
                damage_item(pod)
                host = pod.node.host  # As in a process, damage keeps the planner's leads away.
                host.on_damage = lambda _, host=host: host.problems.set(Cause.FILE_DAMAGED, "item")

            await cluster.ask(leader.node_id, 1, OperationCode.SCRUB, {})

            await cluster.until(lambda: items_of(sound) != items or agree(cluster, 1))
            assert items_of(sound) == items

    virtual_hosts.run(story())


def test_a_damaged_replica_keeps_voting_while_a_zone_is_away():
    async def story():
        async with QuietCluster() as cluster:
            leader, _, away = await with_item(cluster)
            await away.kill()
            damage_item(leader)

            key = {"pk": {"S": "a"}}
            read = await cluster.execute("GetItem", TableName="Music", Key=key, ConsistentRead=True)
            await asyncio.sleep(5)
            await put(cluster, "b")
            assert read == {"Item": key}
            assert not leader.node.host.is_whole

            await away.start()
            await cluster.until(partial(agree, cluster, 2))
            await cluster.until(lambda: leader.node.host.is_whole)

    virtual_hosts.run(story())


@pytest.mark.parametrize("good", [0, 1])
def test_two_replicas_that_meet_damage_together_are_rebuilt_in_turn(good):
    async def story():
        async with QuietCluster() as cluster:
            damaged = await with_item(cluster)
            del damaged[good]
            rebuilt = [damage_block(pod) for pod in damaged]
            for pod in damaged:
                pod.node.host.repair(pod.partitions[1], StorageDamaged("a block"))

            def are_rebuilt():
                assert not all(pod.partitions[1].rebuilding for pod in damaged)
                return all(each() for each in rebuilt)

            await cluster.until(are_rebuilt)
            await cluster.until(partial(agree, cluster, 1))

    virtual_hosts.run(story())


def test_a_leader_that_cannot_read_a_snapshot_leaves_it_to_another():
    async def story():
        async with QuietCluster() as cluster:
            leader, _, empty = await with_item(cluster)
            await asyncio.sleep(12)  # Its items are counted, so only the snapshot reads them.
            is_rebuilt = damage_block(leader)
            empty.node.host.rebuild(empty.partitions[1])

            await cluster.until(is_rebuilt)
            await cluster.until(partial(agree, cluster, 1))

    virtual_hosts.run(story())


def test_damage_that_only_the_count_meets_rebuilds_the_replica_once(caplog):
    async def story():
        async with QuietCluster() as cluster:
            _, follower, _ = await with_item(cluster)
            is_rebuilt = damage_block(follower, stays=True)
            for name in "bcd":
                await put(cluster, name)
                await asyncio.sleep(FOLLOWER_SECONDS + 3)  # until the follower counts again
            assert is_rebuilt()

    virtual_hosts.run(story())
    assert caplog.text.count("is rebuilt from its peers") == 1


@pytest.mark.parametrize("files_from_bytes", [0, 1 << 30])
def test_a_known_damaged_item_is_not_copied_though_its_replica_leads_again(files_from_bytes):
    async def story():
        settings = replace(QUIET, snapshot_files_from_bytes=files_from_bytes)
        async with QuietCluster(settings=settings) as cluster:
            damaged, good, empty = await with_item(cluster)
            items = items_of(good)
            empty.node.host.rebuild(empty.partitions[1])
            empty.store.sync()
            await empty.kill()
            damage_item(damaged)
            damaged.node.host.repair(damaged.partitions[1], ValueError("an item's checksum"))
            await asyncio.sleep(1)
            good.partitions[1].hand_over(lambda node_id: node_id == damaged.node_id)
            await cluster.until(lambda: damaged.partitions[1].may_write)
            # As its process does. Otherwise the supervisor would keep handing it the lead.
            damaged.node.host.problems.set(Cause.FILE_DAMAGED, "an item's checksum")

            await empty.start()

            await cluster.until(lambda: empty.node.host.is_whole and damaged.node.host.is_whole)
            assert list(map(items_of, cluster.pods)) == [items] * 3

    virtual_hosts.run(story())


def test_two_damaged_replicas_do_not_pass_the_lead_back_and_forth_without_a_pause():
    async def story():
        async with QuietCluster() as cluster:
            *damaged, away = await with_item(cluster)
            await away.kill()
            raft = damaged[0].partitions[1].raft
            term = raft.term

            for _ in range(100):
                for pod in damaged:
                    pod.node.host.repair(pod.partitions[1], StorageDamaged("a block"))
                await asyncio.sleep(0.05)

            assert 4 <= raft.term - term <= 12

    virtual_hosts.run(story())


def test_a_peer_that_is_paused_for_a_full_disk_does_not_count():
    async def story():
        async with QuietCluster() as cluster:
            _, damaged, full = await with_item(cluster)
            hosted, full.partitions[1].lacks_room = damaged.partitions[1], True
            raft = hosted.raft

            damaged.node.host.repair(hosted, StorageDamaged("a block"))
            await asyncio.sleep(0.1)

            assert hosted.raft is raft and not hosted.rebuilding

    virtual_hosts.run(story())


@pytest.mark.parametrize("is_outvoted", [False, True])
@virtual_hosts.in_virtual_time
async def test_a_damaged_leader_answers_the_writes_that_it_has_proposed(is_outvoted):
    async def keep_writing(number):
        await asyncio.sleep(number / 3_000)
        while hosted.raft is raft and not hosted.rebuilding:
            await put(cluster, "a")

    async with QuietCluster() as cluster, asyncio.timeout(1):
        leader, *_ = await with_item(cluster)
        raft = (hosted := leader.partitions[1]).raft
        writers = asyncio.gather(*map(keep_writing, range(6)))
        await asyncio.sleep(0.005)

        if is_outvoted:
            await cluster.ask(leader.node_id, 1, OperationCode.REBUILD, {})
        else:
            leader.node.host.repair(hosted, StorageDamaged("a block"))

        await writers


@virtual_hosts.in_virtual_time
async def test_an_idle_leader_that_is_outvoted_is_replaced_without_an_election_timeout():
    async with QuietCluster() as cluster:
        leader, *_ = await with_item(cluster)
        await cluster.ask(leader.node_id, 1, OperationCode.REBUILD, {})

        await asyncio.wait_for(put(cluster, "b"), QUIET.election_timeout / 2_000)


@virtual_hosts.in_virtual_time
async def test_a_leader_that_stops_hands_over_to_the_voter_that_is_not_rebuilding():
    async with QuietCluster() as cluster:
        leader, *others = await with_item(cluster)
        paused, whole = sorted(others, key=lambda pod: pod.partitions[1].replica_id)
        leader.node.host.snapshots.send = lambda *_, **__: None  # as during a long snapshot
        whole.node.host.snapshots.send = leader.node.host.snapshots.send
        paused.node.host.rebuild(paused.partitions[1])

        await leader.node.hand_over()

        assert whole.partitions[1].may_write and paused.partitions[1].rebuilding


async def asks_for_votes(pod, last_index=90):
    """Replica 3 campaigns for term 3. Return whether it gets the pre-vote and the vote."""
    pod.is_answering, pre_vote = False, RequestVote(3, 1, 3, last_index, 2, pre_vote=True)
    pod.receive(pre_vote)
    await asyncio.sleep(SETTINGS.election_timeout / 1000)  # A Raft that starts refuses so long.
    pod.sent.clear()
    pod.receive(pre_vote)
    await settled()
    if any(isinstance(it, RequestVoteResponse) and it.vote_granted for it in pod.sent):
        pod.receive(replace(pre_vote, pre_vote=False))
        await settled()
    return [it.vote_granted for it in pod.sent if isinstance(it, RequestVoteResponse)]


@on_lone_pod
async def test_a_witness_votes_only_once_every_earlier_write_is_durable(pod):
    pod.is_answering, syncs = False, []
    pod.host.sync.append = lambda *batch: syncs.append(batch)
    pod.put()
    await settled()
    pod.hosted.propose_change(EntryKind.SCRUB, b"{}")
    await settled()
    del pod.host.sync.append
    pod.host.rebuild(pod.hosted)

    assert len(syncs) == 2
    for batch in syncs:
        assert await asks_for_votes(pod) == []
        pod.host.sync.append(*batch)
        await settled()
    assert await asks_for_votes(pod) == [True, True]


@pytest.mark.parametrize("damage, votes", [(ReplicaDamaged, [True, True]), (EntriesLost, [])])
@on_lone_pod
async def test_damage_stops_a_witness_and_lost_entries_keep_it_from_voting(pod, damage, votes):
    pod.host.rebuild(pod.hosted)
    pod.receive(RequestVote(3, 1, 3, 90, 2, pre_vote=True))

    pod.hosted.note_damage(damage("a block"))

    assert pod.hosted.witness.raft is None
    await settled()
    await pod.kill()
    await pod.start()
    assert await asks_for_votes(pod) == votes


@on_lone_pod
async def test_a_replica_that_has_never_had_a_state_is_no_witness(pod):
    blank = pod.host.lifecycle.begin_empty(5, 1)
    blank.begin_rebuilding(9)

    pod.receive(RequestVote(3, 1, 3, 90, 2, pre_vote=True), 5)

    assert blank.witness.raft is None


@on_lone_pod
async def test_a_witness_campaigns_for_a_candidate_that_is_behind_even_on_an_unfit_pod(pod):
    pod.put()
    await settled()
    pod.host.is_unfit = True
    pod.host.rebuild(pod.hosted)

    assert await asks_for_votes(pod, pod.hosted.raft.last_index - 1) == [False]
    assert any(isinstance(each, RequestVote) for each in pod.sent)


@pytest.mark.parametrize("needed, needs", [(2, 80), (85, 85)])
@on_lone_pod
async def test_a_witness_that_skips_entries_needs_a_snapshot_that_covers_them(pod, needed, needs):
    hosted = pod.hosted
    hosted.begin_rebuilding(needed)
    await asks_for_votes(pod)
    pod.receive(Heartbeat(3, 1, 3, 0, 0))
    await settled()

    hosted.skip_log_to(3, SnapshotMetadata(80, 2, hosted.configuration), 0)

    assert read_replica(pod.store, 1).needs_snapshot == needs
    assert LogStore(pod.store, 1).last_index() == 80


@on_lone_pod
async def test_a_leader_that_lacks_a_committed_entry_is_reported(pod):
    told, last = [], pod.hosted.raft.last_index
    pod.host.on_diverged = told.append

    pod.receive(AppendEntries(3, 1, 3, last - 1, 1, [Entry(last, 3, NORMAL, b"")], last, 0))

    assert told == ["n3"]
