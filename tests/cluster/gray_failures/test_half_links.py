"""Links between nodes stay cut under the judged load: indexes, reads and idle partitions go on.

The bounds in seconds are the simulator's to check (`link_run.py`). Here each thing must happen
while the cut lasts.
"""

from __future__ import annotations

import contextlib
import itertools
import time

import pytest

from cluster.engine.test_indexes import INDEX, create, song
from cluster.frames import FramePeer
from cluster.load import under_load
from cluster.network import Network
from cluster.zones import ZONES
from stator_node.cli.cluster import NotDone
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.processes import cluster_file
from stator_node.processes.local_zones import GATEWAY_ZONE
from support.blackbox import surely, wait_for

pytestmark = pytest.mark.thorough

PATIENCE_SECONDS = 60.0
QUIET_SECONDS = 6.0  # A group stays awake for five after an election.


def until(is_so, what):
    wait_for(lambda: is_so() or time.sleep(0.2), what, PATIENCE_SECONDS)


def have_led(zones, partition_id, zone):
    def leads():
        with contextlib.suppress(NotDone):
            zones.ask("transfer", str(partition_id), zone)
        (found,) = [it for it in zones.status()["partitions"] if it["partition_id"] == partition_id]
        return found["leader"] == zones.node_id(zone)

    until(leads, f"{zone} leads partition {partition_id}")


def cuts_of(zones, zone):
    """What a node reports of its links."""
    cluster = cluster_file.read(zones.data / "control")
    with FramePeer(cluster, cluster.nodes[zone]) as peer:
        report = peer.ask(OperationCode.REPORT, b"").body
    return " ".join(each["detail"] for each in report["problems"] if each["cause"] == "LinkCut")


def test_an_index_is_fed_while_its_leader_and_its_tables_have_no_link(zones, tmp_path):
    client = create(zones, "Songs", INDEX)
    made = sorted(each["partition_id"] for each in zones.status()["partitions"])[-2:]
    one, other = ZONES[:2]
    index, numbers = {"TableName": "Songs", "IndexName": INDEX["IndexName"]}, itertools.count(1)

    def leaders():
        partitions = zones.status()["partitions"]
        return {it["partition_id"]: it["leader"] for it in partitions if it["partition_id"] in made}

    def is_fed_across_the_cut():
        """An election or the supervisor may bring the leaders together: that does not count."""
        for partition_id, zone in zip(made, (one, other), strict=True):
            have_led(zones, partition_id, zone)
        surely(client.put_item, TableName="Songs", Item=song(number := next(numbers), 1))
        until(lambda: surely(client.scan, **index)["Count"] == number, "the entry is in the index")
        return leaders() == dict(zip(made, map(zones.node_id, (one, other)), strict=True))

    with Network(zones) as network, under_load(zones, tmp_path, seed=71):
        with network.cut((one, other), (other, one)):
            until(is_fed_across_the_cut, "the index is fed across the cut")
            said = f"sends through node {zones.node_id(ZONES[2])}"
            until(lambda: said in cuts_of(zones, one), "the cut is reported")
        until(lambda: not cuts_of(zones, one), "the cut is reported no more")


def test_eventual_reads_are_recent_while_the_nearest_node_has_lost_both_peers(zones, tmp_path):
    client = create(zones, "Recent")
    others = [zone for zone in ZONES if zone != GATEWAY_ZONE]
    wires = [way for other in others for way in ((GATEWAY_ZONE, other), (other, GATEWAY_ZONE))]
    with Network(zones) as network, under_load(zones, tmp_path, seed=72):
        zones.wait_until_whole()
        with network.cut(*wires):
            surely(client.put_item, TableName="Recent", Item=song(1, 1))
            until(lambda: "which others reach" in cuts_of(zones, GATEWAY_ZONE), "it is reported")
            # A slow read goes to a second node as well, so one recent answer would prove nothing.
            count = lambda: surely(client.scan, TableName="Recent")["Count"]
            until(lambda: all(count() for _ in range(30)), "thirty reads in a row are recent")
        zones.wait_until_whole()


def test_an_idle_partition_gets_a_leader_when_its_own_can_be_called_but_cannot_call(
    zones, tmp_path
):
    zones.create_table("Idle")
    with Network(zones) as network, under_load(zones, tmp_path, seed=73):
        time.sleep(QUIET_SECONDS)
        hurt = zones.leader_zone("Idle")
        others = {zones.node_id(zone) for zone in ZONES if zone != hurt}
        with network.block_calls(*((hurt, zone) for zone in ZONES if zone != hurt)):
            until(lambda: zones.partitions("Idle")[0]["leader"] in others, "another node leads")
            until(lambda: "though it gets calls" in cuts_of(zones, hurt), "it is reported")
        zones.wait_until_whole()
