"""A round reaches every real process of a pool, and the command names one that hangs."""

import json
import signal

import pytest

from cluster.separate import ZONES, Pods
from stator_node.cli import commands
from support.blackbox import wait_for


@pytest.mark.long
@pytest.mark.timeout(180)
def test_gateways_nodes_and_both_supervisors_follow(tmp_path, capsys):
    def run(*words, code=0):
        assert commands.run([*words, "--output=json"]) == code, capsys.readouterr()
        return json.loads(capsys.readouterr().out)

    pods = Pods(tmp_path)
    try:
        for zone in ZONES:
            pods.start_node(zone)
        leader = pods.start_supervisor()
        standby = pods.start_standby()
        gateway = pods.start_gateway("", "--log-level=warning")
        ask = "log-level", f"--endpoint-url={gateway.url}"
        everyone = *pods.nodes.values(), leader, standby, gateway

        processes = run(*ask, "debug", "--minutes=7")["Processes"]

        assert [each["Level"] for each in processes] == ["debug"] * len(everyone)
        assert all(400 < each["SecondsLeft"] <= 420 for each in processes)
        assert all("the log level is debug for" in each.written for each in everyone)
        late = pods.start_gateway()
        wait_for(lambda: "the log level is debug" in late.written or None, "a new gateway follows")

        late.process.send_signal(signal.SIGSTOP)
        answer = run(*ask, "reset", code=1)
        late.process.send_signal(signal.SIGCONT)

        (missing,) = answer["NotReached"]
        assert missing["Name"].endswith(f"-{late.process.pid}")
        assert sorted(it["Level"] for it in answer["Processes"]) == ["info"] * 5 + ["warning"]
        wait_for(lambda: "is info again" in late.written or None, "it follows when it is back")
        audited = "cluster", "log-level", f"--folder={tmp_path / 'steering'}", "--audit=-"
        assert {it["Level"] for it in run(*audited, "error", "--user=ann")["Processes"]} == {
            "error"
        }
        wait_for(lambda: '"requestParameters":{"level":"error"' in leader.written or None, "audit")
    finally:
        pods.end()
