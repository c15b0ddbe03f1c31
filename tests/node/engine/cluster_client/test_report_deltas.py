"""Short reports are small, and leave their readers with all that a whole report has."""

import asyncio
import itertools
import random
from contextlib import asynccontextmanager

import orjson
import pytest

from stator_core.problems import Cause
from stator_node.engine.cluster_client.report_deltas import VersionedMembers, changed
from stator_node.engine.cluster_client.view import MARK, SUPERVISORS, ClusterView
from stator_node.engine.storage_node.replica_reports import ENTRIES_UNREPORTED_MAX
from stator_node.engine.transport.links import LOST, Address
from stator_node.pending import Pending
from support import virtual_hosts
from support.engine.scripted_links import ScriptedLinks
from support.small_cluster import QuietCluster


class Watcher:
    """A view of one pod. It keeps the answers, and loses them while `is_losing`."""

    def __init__(self, cluster, pod):
        self.answers, self.is_losing = [], False
        self._pod, links = pod, ScriptedLinks()
        links.request = self._request
        self.view = ClusterView(links, cluster.clock, "z0")
        self.view.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))
        self.node = self.view.nodes[pod.node_id]

    def _request(self, _node_id, partition_id, code, flags, body, _seconds):
        passed_on = Pending()

        def answered(pending):
            self.answers.append(pending.result().body)
            passed_on.resolve(LOST if self.is_losing else pending.result())

        self._pod.node.requests.own(partition_id, code, flags, body).listen(answered)
        return passed_on

    def knowledge(self):
        replicas = {key: each.received for key, each in self.node.replicas.items()}
        return replicas, {name: self.node.received.get(name) for name in ("pod", "zone", "extra")}


@asynccontextmanager
async def cluster_with(tables):
    async with QuietCluster() as cluster:
        await asyncio.gather(*(cluster.create_table(f"Table{it}") for it in range(tables)))
        cluster.supervising.cancel()
        await asyncio.sleep(1)
        yield cluster


async def write(cluster, tables):
    for number in range(tables):
        await cluster.execute("PutItem", TableName=f"Table{number}", Item={"pk": {"S": "a"}})


def test_changes_since_any_version_lead_from_every_later_one_to_the_present():
    chance, members, history = random.Random(1), VersionedMembers(), [{}]
    for version in range(1, 30):
        history.append({name: chance.choice([None, 1, [2]]) for name in chance.sample("abcd", 3)})
        members.replace(history[-1], version)
        for known in range(version):
            changes = orjson.loads(orjson.dumps(members.changes_since(known)))
            assert all(changed(each, changes) == history[-1] for each in history[known:])
        assert members.changes_since(version) == {}


def test_busy_partitions_cost_a_gateway_nothing_and_a_supervisor_only_their_figures():
    async def run():
        async with cluster_with(6) as cluster:
            gateway, supervisor = (Watcher(cluster, cluster.pods[0]) for _ in range(2))
            await supervisor.view.poll()
            following = asyncio.create_task(gateway.view.run())
            await asyncio.sleep(4)
            for busy in (6, 0, 1, 6):
                gateway.answers.clear()
                await write(cluster, busy)
                await asyncio.sleep(0.5)
                await supervisor.view.poll()
                assert max(map(len, gateway.answers)) < 70
                assert 20 * busy < len(supervisor.answers[-1]) < 700
            following.cancel()

    virtual_hosts.run(run())


def test_the_next_report_makes_up_for_lost_ones_and_for_figures_that_were_not_asked_for():
    async def run():
        async with cluster_with(2) as cluster:
            pod = cluster.leader(1)
            watcher, reported = Watcher(cluster, pod), pod.node.requests.reported
            await watcher.view.poll()
            for change in (
                lambda: reported.update(extra=lambda: 1),
                lambda: pod.partitions[1].hand_over(lambda _: True),
                lambda: reported.pop("extra"),
            ):
                await write(cluster, 2)
                change()
                await asyncio.sleep(1)
                watcher.is_losing = True
                await watcher.view.poll()
                watcher.is_losing = False
                await watcher.view.poll_node(watcher.node)
                assert watcher.node.replicas[1].leads == pod.partitions[1].raft.leads

                newcomer = Watcher(cluster, pod)
                await newcomer.view.poll()
                await watcher.view.poll()
                assert watcher.knowledge() == newcomer.knowledge()

    virtual_hosts.run(run())


@pytest.mark.long
def test_a_held_report_waits_through_writes_and_other_polls_but_not_for_a_new_supervisor():
    async def run():
        async with cluster_with(1) as cluster:
            pod = cluster.leader(1)
            watcher = Watcher(cluster, pod)
            await watcher.view.poll()
            watcher.view.long_poll(3.0, with_figures=False)
            for _ in range(ENTRIES_UNREPORTED_MAX):
                await write(cluster, 1)
            await asyncio.sleep(0.3)
            await watcher.view.poll()
            assert watcher.node.holds_report

            pod.node.requests.reported[SUPERVISORS] = lambda: {"epoch": 9}
            await asyncio.sleep(0.3)
            assert watcher.view.epoch == 9

    virtual_hosts.run(run())


def test_a_pod_describes_itself_seldom_for_gateways_but_its_mark_and_problems_are_current():
    async def run():
        async with cluster_with(1) as cluster:
            cluster.supervising.cancel()
            pod, descriptions = cluster.pods[0], itertools.count()
            gateway, reported = Watcher(cluster, pod), pod.node.requests.reported
            reported["descriptions"] = descriptions.__next__
            for mark in range(12):
                reported[MARK] = lambda mark=mark: mark
                pod.node.host.problems.set(Cause.FILE_DAMAGED, str(mark))
                await gateway.view.poll_node(gateway.node)
                assert gateway.node.report.mark == mark
                assert [each.detail for each in gateway.node.problems] == [str(mark)]
                await asyncio.sleep(0.25)
            assert gateway.node.received["descriptions"] == 1

    virtual_hosts.run(run())
