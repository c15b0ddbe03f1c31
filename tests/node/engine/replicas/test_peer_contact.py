"""A replica serves eventual reads while it is sure to be current, or when no other can."""

from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from simulation import link_run
from simulation.cluster_run import ending
from simulation.cluster_world import CONSOLE
from simulation.link_run import Run
from simulation.workloads import SPREAD, STREAMED, execute
from stator_node.engine.replicas.peer_contact import PeerContact
from support.lone_pod import on_lone_pod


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


@on_lone_pod
async def test_a_lost_link_is_told_to_the_replicas_that_have_a_peer_there(pod):
    PeerContact(pod.host, contacts := SimpleNamespace())
    pod.host.lifecycle.begin_empty(2, 1)

    contacts.on_lost("n3", "it was reset")

    assert [each.is_disconnected for each in pod.hosted.raft.state.others] == [False, True]
