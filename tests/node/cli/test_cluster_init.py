"""`stator cluster init`, with real storage nodes."""

import json

import pytest

from cluster.separate import CLUSTER_ID, ZONES, Pods
from stator_node.cli import cluster_init, commands
from support.blackbox import wait_for


@pytest.mark.long
def test_a_supervisor_waits_for_the_one_init_that_finds_all_nodes(tmp_path, capsys, monkeypatch):
    def init(*more):
        words = "cluster", "init", f"--cluster-id={CLUSTER_ID}", pods.node_seeds, *more
        return commands.run(list(words)), *capsys.readouterr()

    pods = Pods(tmp_path)
    try:
        for zone in ZONES[:2]:
            pods.start_node(zone)
        supervisor = pods.start_supervisor(awaited="/started")
        with monkeypatch.context() as patch:
            patch.setattr(cluster_init, "NODES_SECONDS_MAX", 0.0)
            code, _, said = init()
        assert code == 1 and "no storage node answers at 1 of the addresses" in said
        pods.start_node(ZONES[2])
        wait_for(lambda: "stator cluster init" in supervisor.written or None, "it says so", 30)

        code, printed, _ = init("--output=json")

        assert code == 0
        wait_for(lambda: supervisor.health("/ready") == 200 or None, "it leads", 30)
        incarnation = json.loads(printed)["incarnation"]
        assert pods.pool()["incarnation"] == incarnation
        code, _, said = init()
        assert code == 1 and f"already hold a pool, of incarnation {incarnation}" in said
    finally:
        pods.end()
