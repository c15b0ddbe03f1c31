"""A replica serves eventual reads while it is sure to be current, or when no other can."""

import math
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import orjson
import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import CONSOLE
from simulation.gray_failures import link_run
from simulation.gray_failures.link_run import Run
from simulation.workloads import SPREAD, STREAMED, execute
from stator_core.model.formats import raft_message_format
from stator_core.raft.messages import AppendEntries, Quiesce
from stator_core.raft.state import LONG_AGO
from stator_node.engine.replicas.peer_contact import PeerContact
from support.engine.lone_pod import STATE, on_lone_pod
from support.engine.lone_raft import (
    follower_of_two,
    leading,
)


@pytest.fixture
def run():
    """A quiet cluster. The gateway g1 is in the zone of the node n1."""
    made = Run(0)
    made.begin()
    yield made
    made.world.end()


def numbers_read(run):
    task = run.bank.start("g1", run.read("g1"))
    run.bank.need(lambda: "" if task.done() else "no answer", 1.0)
    items = [item for found in task.result().values() for item in found if "number" in item]
    return {int(item["number"]["N"]) for item in items}


def test_quiet_replicas_stay_current_without_a_message_also_after_a_cut(run):
    run.network.cut("n1", "n2")
    run.cluster.run(2.0)
    run.network.heal()
    run.cluster.run(6.0)

    for node, hosted in run.cluster.hosted():
        assert hosted.raft.quiesced
        assert node.product.items._age_of(hosted) < 2_000


def test_a_follower_that_doubts_alone_has_its_leader_speak_when_it_is_read(run):
    node, hosted = next(each for each in run.cluster.hosted() if not each[1].raft.leads)
    hosted.raft.doubt()
    assert node.product.items._age_of(hosted) > 5_000
    run.cluster.run(2.0)

    assert node.product.items._age_of(hosted) < 2_000


def test_a_replica_that_is_cut_off_is_read_only_when_the_gateway_reaches_no_other(run):
    view = run.cluster.gateways["g1"].view
    run.network.partition(["n1"], ["n2", "n3"])
    run.cluster.run(3.6)
    for key in run.keys:
        run.complete(run.write(CONSOLE, key))
    run.cluster.run(0.2)
    assert (numbers_read(run), view.old_reads) == ({1}, 0)

    run.network.partition(["g1"], ["n2", "n3"])
    run.cluster.run(1.6)
    assert numbers_read(run) == {0}
    assert view.old_reads == 4 * len(run.keys)


@pytest.mark.long
def test_a_replica_that_is_cut_off_sends_readers_of_its_stream_on(monkeypatch):
    monkeypatch.setattr(link_run, "TABLES", (SPREAD, STREAMED))
    run = Run(0)
    gateway, key = (lambda: run.cluster.gateways["g1"]), run.keys[0]

    async def ask(operation, **body):
        return orjson.loads(await execute(gateway(), operation, body))

    async def iterators():
        arn = f"{STREAMED.arn}/stream/{STREAMED.latest_stream_label}"
        shards = (await ask("DescribeStream", StreamArn=arn))["StreamDescription"]["Shards"]
        first = {"StreamArn": arn, "ShardIteratorType": "TRIM_HORIZON"}
        return [await ask("GetShardIterator", ShardId=it["ShardId"], **first) for it in shards]

    async def count(begun):
        return sum([len((await ask("GetRecords", **each))["Records"]) for each in begun])

    def result_of(work):
        task = run.bank.start("g1", work)
        run.bank.need(lambda: "" if task.done() else "no answer", 1.0)
        return task.result()

    with ending(run.world):
        run.begin()
        begun = result_of(iterators())
        before = result_of(count(begun))
        run.network.partition(["n1"], ["n2", "n3"])
        run.cluster.run(3.6)
        run.complete(run.write(CONSOLE, key))
        run.cluster.run(0.2)
        assert (result_of(count(begun)), gateway().view.old_reads) == (before + 1, 0)

        run.network.partition(["g1"], ["n2", "n3"])
        run.cluster.run(1.6)
        assert (result_of(count(begun)), gateway().view.old_reads) == (before, len(begun))


@on_lone_pod
async def test_a_quiet_leader_is_current_by_its_contacts_unless_it_is_frozen(pod):
    hosted, now = pod.hosted, pod.host.now() + 5_000
    pod.host.now, hosted.raft.state.quiesced = lambda: now, True
    contact = PeerContact(pod.host, SimpleNamespace(confirmed_at=lambda _: now / 1000))
    assert contact.age_of(hosted) <= 1

    hosted.state = replace(hosted.state, frozen_for=hosted.state.descriptor.generation)
    now += 5_000

    assert contact.age_of(hosted) >= 5_000, "its neighbour may have taken it over"


@pytest.mark.parametrize("peer_clock, is_current", [(0, True), (1_400, True), (1_600, False)])
@on_lone_pod
async def test_an_append_that_a_pong_has_overtaken_proves_nothing(pod, peer_clock, is_current):
    raft, links = pod.hosted.raft, pod.host.links
    links.route = {"n3": SimpleNamespace(peer_clock=peer_clock)}.get
    last = raft.last_index
    append = AppendEntries(3, 1, raft.term + 1, last, raft.term, [], last, send_time=1_000)

    pod.host.raft_received(SimpleNamespace(sender_id="n3"), 1, raft_message_format.encode(append))

    assert (raft.current_at(pod.host.now()) != LONG_AGO) is is_current


@on_lone_pod
async def test_a_lost_link_is_told_to_the_replicas_that_have_a_peer_there(pod):
    PeerContact(pod.host, contacts := SimpleNamespace())
    pod.host.lifecycle.begin_empty(2, 1)

    contacts.on_lost("n3", "it was reset")

    assert [each.is_disconnected for each in pod.hosted.raft.state.others] == [False, True]


class Contact:
    """The node n1 with a `LoneRaft`, 5 s after its last message. It has heard n2 at 2 s."""

    def __init__(self, lone, *, is_quiet=True):
        if is_quiet and not lone.raft.leads:
            lone.hear(Quiesce(2, 1, 2, 2))
        self.lone, self.raft, lone.now, self.woken = lone, lone.raft, 5_000, []
        self.replica_id, self.state, self.current_at = 1, STATE, LONG_AGO
        self.is_closed = self.is_ending = False
        self.partitions, self.node_of, self.now = {1: self}, "n{}".format, lambda: lone.now
        self.links, self.heard = SimpleNamespace(is_up="n2".__eq__), {"n2": 2.0}
        self.confirmed_at = lambda node: self.heard.get(node, -math.inf)
        self.keep_time = self.process_soon = self.woken.append
        self.age = partial(PeerContact(self, self).age_of, self)


@pytest.mark.parametrize("make", [leading, follower_of_two])
def test_a_quiet_replica_is_as_old_as_its_contact_with_a_quorum_or_its_leader(make):
    it = Contact(make(quiesce_after=1))
    assert (it.age(), it.woken) == (3_000, [])


def test_a_lease_needs_no_contact_and_an_awake_replica_is_as_old_as_its_last_message():
    leader, follower = Contact(leading()), Contact(follower_of_two(), is_quiet=False)
    leader.lone.now, leader.heard, follower.is_closed = 800, {}, True
    assert (leader.age(), follower.age(), follower.woken) == (0, 5_000, [])


@pytest.mark.parametrize(
    "node, is_new, doubts", [("n2", True, True), ("n2", False, False), ("n3", True, False)]
)
def test_a_follower_doubts_after_a_new_connection_with_its_leader_and_wakes_when_asked(
    node, is_new, doubts
):
    it = Contact(follower_of_two())
    it.on_made(node, is_new)
    it.heard["n2"] = 5.0
    assert (it.age(), it.raft.quiesced, bool(it.woken)) == (3_000 * doubts, not doubts, doubts)


@pytest.mark.parametrize("node, deadline, age", [("n2", 5_100, 3_000), ("n3", None, 0)])
def test_a_follower_doubts_and_soon_campaigns_when_its_leaders_node_is_lost(node, deadline, age):
    it = Contact(follower_of_two())
    it.on_lost(node, "closed")
    it.heard["n2"] = 5.0
    assert (it.raft.deadline(), it.woken, it.age()) == (deadline, [it], age)


@pytest.mark.parametrize(
    "is_quiet, node, sends", [(True, "n2", True), (False, "n2", True), (True, "n3", False)]
)
def test_a_leader_sends_a_round_once_it_can_call_a_node_again(is_quiet, node, sends):
    it = Contact(leading(quiesce_after=int(is_quiet)))
    if not is_quiet:
        it.lone.do("disconnected", 2)
    it.on_made(node, True)
    assert bool(it.lone.work()) is bool(it.woken) is sends
