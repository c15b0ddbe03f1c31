"""A support bundle holds what helps, and no secret."""

from __future__ import annotations

import json
import tarfile
import time
from pathlib import Path

import pytest

from node.cli.kubectl import sample_pool_objects as sample
from node.cli.kubectl.marked_reports import MARK, marked_log, marked_objects
from node.cli.kubectl.scripted_kubectl import ScriptedKubectl
from stator_node.cli.kubectl.kubectl import Kubectl
from stator_node.cli.kubectl.report import KINDS, POOLS, write_report

pytestmark = pytest.mark.long


@pytest.fixture
def told(tmp_path: Path) -> ScriptedKubectl:
    made = ScriptedKubectl(tmp_path)
    made.tell_items("storagepools.stator.dev", sample.pool())
    made.tell_items("pods", *sample.pods())
    made.tell(["exec", "default-supervisor-0"], json.dumps(sample.cluster()))
    for kinds in KINDS.values():
        if kinds != "networkpolicies":
            made.tell_items(kinds)
    return made


def read(file: Path) -> dict[str, str]:
    with tarfile.open(file) as bundle:
        return {
            each.name.partition("/")[2]: content.read().decode()
            for each in bundle.getmembers()
            if (content := bundle.extractfile(each)) is not None
        }


def test_objects_logs_and_what_supervisors_say_are_in_it(
    told: ScriptedKubectl, tmp_path: Path
) -> None:
    told.tell(["logs", "default-a-0", "--previous"], "before\n")
    told.tell(["logs"], "a line\n")
    file = tmp_path / "report.tar.gz"

    write_report(Kubectl((), str(told.program)), file, 50, "1.2.3")

    contents = read(file)
    assert contents["version.txt"] == "1.2.3\n"
    assert contents["logs/default-a-0/storage.log"] == "a line\n"
    assert contents["logs/default-a-0/storage.previous.log"] == "before\n"
    assert "node-b" in contents["pools/default.txt"]
    assert json.loads(contents["objects/pods.json"])[0]["metadata"]["name"] == "default-a-0"
    assert any("--tail=50" in call for call in told.calls())


def test_what_could_not_be_had_is_said_and_the_rest_is_there(
    told: ScriptedKubectl, tmp_path: Path
) -> None:
    file = tmp_path / "report.tar.gz"

    missing = write_report(Kubectl((), str(told.program)), file, 50, "1")

    contents = read(file)
    assert "objects/policies.json: refused" in contents["missing.txt"]
    assert "logs/default-a-0/storage.log: refused" in contents["missing.txt"]
    assert "objects/events.json" in contents
    # That a container has no earlier log is the usual case.
    assert not any("previous" in each for each in missing)


def test_nobody_asks_for_secrets(told: ScriptedKubectl, tmp_path: Path) -> None:
    write_report(Kubectl((), str(told.program)), tmp_path / "r.tar.gz", 50, "1")

    asked = {word for call in told.calls() for word in call[1].split(",") if call[0] == "get"}
    assert asked
    assert not any("secret" in word for word in asked)


def test_no_marked_value_is_in_it(tmp_path: Path) -> None:
    told, file = ScriptedKubectl(tmp_path), tmp_path / "report.tar.gz"
    told.tell_items("storagepools.stator.dev", sample.pool())
    told.tell_items("pods", *sample.pods())
    told.tell(["exec"], json.dumps(sample.cluster()))
    told.tell(["logs"], marked_log())
    told.tell(["get"], json.dumps({"items": marked_objects()}))

    assert write_report(Kubectl((), str(told.program)), file, 50, "1") == []

    contents = read(file)
    assert [name for name, text in contents.items() if MARK in text] == []
    assert "PutItem" in contents["logs/default-a-0/storage.previous.log"]
    assert "Stalled" in contents["objects/triggers.json"]


def test_an_api_server_that_hangs_costs_one_time_limit(tmp_path: Path) -> None:
    told, file = ScriptedKubectl(tmp_path), tmp_path / "report.tar.gz"
    told.tell(["get"], None)
    began = time.monotonic()

    missing = write_report(Kubectl((), str(told.program)), file, 50, "1", seconds=1)

    assert time.monotonic() - began < len(KINDS) / 2
    assert len(missing) == len(KINDS) + 1
    assert f"{POOLS}: kubectl get did not end in time" in read(file)["missing.txt"]


def test_what_hangs_or_answers_in_part_is_named_and_the_rest_is_there(tmp_path: Path) -> None:
    told, file = ScriptedKubectl(tmp_path), tmp_path / "report.tar.gz"
    told.tell_items("storagepools.stator.dev", sample.pool())
    told.tell_items("pods", *sample.pods())
    told.tell(["get", "events"], '{"items": [{"kind"')
    told.tell(["get"], '{"items": []}')
    told.tell(["exec"], None)
    told.tell(["logs", "default-b-0"], None)
    told.tell(["logs"], "a line\n")

    missing = write_report(Kubectl((), str(told.program)), file, 50, "1", seconds=3)

    assert missing == [
        "logs/default-b-0/storage.log: kubectl logs did not end in time",
        "objects/events.json: the answer is incomplete or unreadable (JSONDecodeError)",
        (
            "the nodes and partitions of pool default: default-supervisor-0: kubectl exec"
            " did not end in time"
        ),
    ]
    assert {"logs/default-a-0/storage.log", "pools/default.txt"} <= read(file).keys()
