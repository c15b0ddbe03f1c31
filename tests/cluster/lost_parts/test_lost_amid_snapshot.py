"""The leader's disk is lost while a follower fetches a snapshot, and the other two go on."""

from __future__ import annotations

import base64
import random
import shutil

import pytest

from cluster.frames import FramePeer, OperationCode, Status
from cluster.separate import ZONES
from cluster.subjects import create
from cluster.zoned_pool import ZonedPool, key_file, until
from stator_node.processes import cluster_file

pytestmark = [pytest.mark.long, pytest.mark.timeout(400)]
ITEMS = 40


def item(number):
    noise = base64.b64encode(random.Random(number).randbytes(225_000)).decode()
    return {"pk": {"S": str(number)}, "value": {"S": noise}}


def begin_snapshot(pool):
    """Have a follower rebuild its replica. Returns the leader's zone once the copy has begun."""
    status = pool.steer("status")
    (partition,) = status["partitions"]
    zones = {each["node_id"]: each["zone"] for each in status["nodes"]}
    follower = min(zones.keys() - {partition["leader"]})
    place = cluster_file.Place(follower, "127.0.0.1", pool.nodes[zones[follower]].port)
    with FramePeer(cluster_file.read(pool.leader().data / "control"), place) as peer:
        answer = peer.command(status["epoch"], OperationCode.REBUILD, {}, partition["partition_id"])
    assert answer.status is Status.RESULT
    until(lambda: any(each["bytes"] for each in pool.steer("status")["moves"]), "the copy")
    return zones[partition["leader"]]


def test_two_sound_disks_serve_again(tmp_path):
    with ZonedPool(tmp_path, ZONES[:1], ZONES[:1]) as pool:
        pool.give("node", "--move-bytes-per-second=1Mi")
        pool.give("node supervisor", f"--encryption-key={key_file(tmp_path / 'key')}")
        pool.start()
        create(pool.api, "Music")

        def put(number):
            until(lambda: not pool.api.error("PutItem", TableName="Music", Item=item(number)), "it")

        for number in range(ITEMS):
            put(number)
        until(lambda: pool.steer("status")["partitions"][0]["size_bytes"] > 5 << 20, "its size")
        pool.wait_until_whole()

        (lost := pool.nodes[begin_snapshot(pool)]).kill()
        shutil.rmtree(lost.data)

        put(ITEMS)
        until(lambda: not pool.steer("status")["moves"], "the snapshot ends")
        for expected in map(item, range(ITEMS + 1)):
            asked = {"TableName": "Music", "Key": {"pk": expected["pk"]}, "ConsistentRead": True}
            assert pool.api("GetItem", **asked)["Item"] == expected
        pool.assert_no_traceback()
