"""A repair can be watched: its move in `stator cluster status`, and its age in the metrics."""

from __future__ import annotations

import os
import re
from pathlib import Path

from cluster.separate import Pods, client_of, create_music
from cluster.zones import ZONES, cluster_settings
from stator_node.cli import cluster
from support.blackbox import wait_for


def test_a_repair_shows_bytes_rate_time_left_and_how_long_a_copy_is_lacking(tmp_path: Path) -> None:
    def ask(*words: str):
        return cluster.ask(cluster_settings(*words, f"--folder={tmp_path / 'steering'}"))

    def lacking_seconds() -> float:
        found = re.search(
            r"^stator_under_replicated_seconds\S* (\S+)", pods.supervisor.figures(), re.M
        )
        return float(found[1])

    def is_dead(node_id: str) -> bool:
        return (node_id, "DEAD") in ((it["node_id"], it["state"]) for it in ask("status")["nodes"])

    def amid_the_move():
        status = ask("status")
        moves = [each for each in status["moves"] if each["table"] == "Music" and each["bytes"]]
        return (status, moves[0]) if moves and moves[0]["seconds_left"] else None

    pods = Pods(tmp_path)
    try:
        for zone in ZONES:
            pods.start_node(zone)
        pods.start_supervisor()
        client = client_of(pods.start_gateway())
        create_music(client)
        for number in range(80):
            item = {"pk": {"S": f"{number}"}, "noise": {"B": os.urandom(100_000)}}
            client.put_item(TableName="Music", Item=item)
        client.close()
        wait_for(lambda: ask("status")["partitions"][0]["size_bytes"] >= 8e6 or None, "its size")
        wait_for(lambda: lacking_seconds() == 0 or None, "all copies")

        (lost,) = (each["node_id"] for each in ask("status")["nodes"] if each["zone"] == ZONES[2])
        pods.nodes[ZONES[2]].kill()
        (tmp_path / ZONES[2]).rename(tmp_path / "lost")
        pods.start_node(ZONES[2], "--move-bytes-per-second=1Mi")
        wait_for(lambda: is_dead(lost) or None, "the lost node is dead")
        ask("remove", lost)
        status, move = wait_for(amid_the_move, "a move under way")

        assert 0 < move["bytes"] < move["expected_bytes"] >= 8e6
        assert move["from_node_id"] not in (None, lost, move["to_node_id"])
        text = cluster.status_tables(status)
        assert re.search(
            r"^Music .* [\d.]+ [KM]B of [\d.]+ MB +[\d.]+ [KM]B/s +\d+ (s|min)", text, re.M
        )
        assert "Some data has lacked a copy for" in text
        assert lacking_seconds() >= 3
        wait_for(lambda: lacking_seconds() == 0 or None, "the repair", seconds=60)
        assert ask("status")["moves"] == []
    finally:
        pods.end()
