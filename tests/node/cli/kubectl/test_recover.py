"""`kubectl stator recover` runs in a storage pod that answers, with that pod's own flags."""

import io
import json
import time
from types import SimpleNamespace

import pytest

from node.cli.kubectl import sample_pool_objects as sample
from node.cli.kubectl.scripted_kubectl import ScriptedKubectl
from stator_node.cli.kubectl.command_line import parse
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.recover import recover
from stator_node.cli.quorum_recovery import dialogue

FLAGS = ["--cluster-id=c", "--seeds=s:1", "--tls-key=k"]
LOST, SURVIVOR, NEW = "default-a-0", "default-b-0", "default-a-x1-0"


def storage_pod(name, generation):
    pod = sample.pod(name, "storage", "10.0.0.1")
    pod["metadata"]["labels"]["stator.dev/storage-generation"] = str(generation)
    pod["spec"]["containers"] = [{"name": "storage", "args": ["--folder=f", *FLAGS]}]
    return pod


@pytest.fixture
def told(tmp_path):
    scripted = ScriptedKubectl(tmp_path)
    scripted.tell_items("storagepools.stator.dev", sample.pool())
    scripted.tell_items("pods", storage_pod(LOST, 0), storage_pod(SURVIVOR, 0), storage_pod(NEW, 1))
    scripted.tell(["auth", "whoami"], "ann")
    scripted.tell([SURVIVOR, "--version"], "stator")
    scripted.tell([NEW, "--version"], "stator")
    return scripted


def run(told, *words):
    recover(Kubectl((), str(told.program)), parse(["recover", *words]), out := io.StringIO())
    return out.getvalue()


@pytest.mark.parametrize(
    "step, pod", [("--confirm=id", SURVIVOR), ("--cancel=id", SURVIVOR), ("--accept=id", NEW)]
)
def test_a_pod_that_outlasts_the_step_is_asked_in_the_name_of_the_user(told, step, pod):
    told.tell([pod, "recover"], "{}")

    assert run(told, step, "-ojson") == "{}\n"

    assert told.calls()[-1][4:] == [
        "stator",
        "recover",
        *FLAGS,
        "--output=json",
        step,
        "--user=ann",
    ]


def test_a_refusal_is_passed_on(told):
    with pytest.raises(KubectlFailed, match=f"refused: exec {SURVIVOR}"):
        run(told, "--confirm=id")


def test_a_copy_is_followed_in_another_pod_when_the_first_has_gone(told, tmp_path, monkeypatch):
    status = {"PlanId": "id", "State": "COPYING", "Percent": 0, "Items": 0, "Bytes": 0}
    told.tell([SURVIVOR, "recover"], json.dumps(status))

    def lose_survivor(_):
        later = ScriptedKubectl(tmp_path)
        later.tell_items("storagepools.stator.dev", sample.pool())
        later.tell_items("pods", storage_pod(NEW, 1))
        later.tell(
            [NEW], json.dumps(status | {"State": "FAILED", "Message": "as the new pod says"})
        )

    clock = SimpleNamespace(sleep=lose_survivor, monotonic=time.monotonic)
    monkeypatch.setattr(dialogue, "time", clock)

    with pytest.raises(KubectlFailed, match="as the new pod says"):
        run(told, "--confirm=id")
