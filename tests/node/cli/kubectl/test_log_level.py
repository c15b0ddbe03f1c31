"""`kubectl stator log-level` asks the supervisor, and adds the pods that it cannot know."""

import io
import json

from node.cli.kubectl import sample_pool_objects as sample
from node.cli.kubectl.scripted_kubectl import ScriptedKubectl
from stator_node.cli.kubectl.command_line import parse
from stator_node.cli.kubectl.kubectl import Kubectl
from stator_node.cli.kubectl.log_level import log_level


def test_a_change_is_audited_and_each_pod_that_was_not_reached_is_named_once(tmp_path):
    told, out = ScriptedKubectl(tmp_path), io.StringIO()
    told.tell_items("storagepools.stator.dev", sample.pool() | {"spec": {"audit": {}}})
    told.tell_items("pods", *sample.pods())
    told.tell(["whoami"], "ann")
    state = {"Name": "n", "Level": "debug", "OwnLevel": "info", "SecondsLeft": 300}
    answer = {
        "Processes": [state | {"Host": it} for it in ("default-a-0", "default-supervisor-0")],
        "NotReached": [{"Name": "node-b", "Host": "default-b-0", "Reason": "it does not answer"}],
    }
    told.tell(["exec"], json.dumps(answer))
    settings = parse(["log-level", "debug", "--minutes=5"])

    assert log_level(Kubectl((), str(told.program)), settings, out) == 1

    assert "log-level debug --audit=- --user=ann --minutes=5" in " ".join(told.calls()[-1])
    assert "debug  info in 5 min 0 s" in out.getvalue()
    assert out.getvalue().splitlines()[-2:] == [
        "Not reached: node-b on default-b-0, because it does not answer.",
        "Not reached: default-c-0, because no process of this pod has answered.",
    ]
