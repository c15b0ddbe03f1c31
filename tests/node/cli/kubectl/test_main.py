"""`kubectl stator` as people type it: what it prints, what it has done, how it ends."""

from __future__ import annotations

import io
import json
from pathlib import Path

import pytest

from node.cli.checks.sample_answers import REPAIRED, RUNNING, UNDECIDED
from node.cli.kubectl import sample_pool_objects as sample
from node.cli.kubectl.scripted_kubectl import ScriptedKubectl
from stator_node.cli.kubectl.__main__ import run
from stator_node.cli.kubectl.command_line import parse


@pytest.fixture
def told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ScriptedKubectl:
    made = ScriptedKubectl(tmp_path)
    monkeypatch.setenv("KUBECTL", str(made.program))
    made.tell_items("storagepools.stator.dev", sample.pool())
    made.tell_items("pods", *sample.pods())
    made.tell(["exec", "status"], json.dumps(sample.cluster()))
    return made


def say(*words: str) -> tuple[int, str]:
    out = io.StringIO()
    code = run(parse(list(words)), out)
    return code, out.getvalue()


def test_status_for_people_and_for_programs(told: ScriptedKubectl) -> None:
    code, text = say("status")
    _, read = say("status", "--output=json")

    assert code == 0
    assert "Pool default" in text
    (pool,) = json.loads(read)
    assert pool["cluster"]["nodes"][0]["pod"] == "default-a-0"
    assert pool["verdict"]["health"] == "not well"
    assert "Pool default is NOT WELL.\n\nPROBLEM: NotAccepted" in text


def test_partitions_of_a_table(told: ScriptedKubectl) -> None:
    _, text = say("partitions", "Art")
    _, read = say("partitions", "Art", "-o", "json")

    assert "Music" not in text
    assert "Art" in text
    (pool,) = json.loads(read)
    assert [each["partition_id"] for each in pool["partitions"]] == [3]


def test_backups_are_listed_with_what_cannot_be_read(told: ScriptedKubectl) -> None:
    backup = {
        "BackupName": "one",
        "TableName": "Art",
        "BackupCreationDateTime": 60,
        "BackupArn": "a",
    }
    listed = {"Tables": [], "Backups": [backup], "Unreadable": ["no key 1f"]}
    told.tell(["exec", "backups", "Art"], json.dumps(listed))

    _, row, _, trouble = say("backups", "Art")[1].splitlines()

    assert row.split() == ["one", "Art", "1970-01-01T00:01:00Z", "a"]
    assert trouble == "cannot be read: no key 1f"


def test_hot_keys_are_asked_of_the_supervisor_and_printed_as_text(told: ScriptedKubectl) -> None:
    keys = [{"Key": {"pk": {"S": "\x1b[2J"}}, "Count": 3}]
    ranking = {"Kind": "accessed", "Grain": "partition", "Total": 4, "Error": 0, "Keys": keys}
    listed = {"Minutes": 9, "Insights": [{"TableName": "Art", "Rankings": [ranking]}], "LeftOut": 0}
    told.tell(["exec", "hot", "Art", "--minutes=9"], json.dumps(listed))

    text = say("hot", "Art", "--minutes", "9")[1]

    assert text.splitlines()[-1].split() == ["3", "75.0%", 'pk="\\u001b[2J"']


def test_callers_are_asked_of_the_supervisor(told: ScriptedKubectl) -> None:
    listed = {"Seconds": 90, "Callers": [], "Error": 0, "UnansweredGateways": []}
    told.tell(["exec", "callers", "Art", "--top=3"], json.dumps(listed))

    assert "No request was counted in the last 1 min 30 s" in say("callers", "Art", "--top=3")[1]
    assert json.loads(say("callers", "Art", "--top=3", "--json")[1]) == listed


def test_a_pod_is_drained_by_its_name(told: ScriptedKubectl) -> None:
    told.tell(["exec", "drain", "node-b"], json.dumps({"node_id": "node-b"}))

    code, text = say("drain", "default-b-0")
    _, stays = say("drain", "default-b-0", "--cancel")

    assert code == 0
    assert text == "Node node-b is being drained: see `kubectl stator status`.\n"
    assert stays == "Node node-b stays.\n"
    assert "--cancel" in told.calls()[-1]


def test_an_upgrade_is_finalized_in_the_supervisor(told: ScriptedKubectl) -> None:
    told.tell(["exec", "finalize"], json.dumps({"FormatLevel": 2}))

    assert say("finalize") == (0, "The upgrade is finalized: the format level is 2.\n")


@pytest.mark.parametrize(
    "audit, flags",
    [
        ({}, ["--audit=-", "--user=ann"]),
        ({"table": "trail"}, ["--audit=table:trail", "--user=ann"]),
    ],
)
def test_finalizing_names_the_audit(told, tmp_path, audit, flags):
    told = ScriptedKubectl(tmp_path)
    told.tell_items("storagepools.stator.dev", sample.pool() | {"spec": {"audit": audit}})
    told.tell_items("pods", *sample.pods())
    told.tell(["exec", "status"], json.dumps(sample.cluster()))
    told.tell(["auth", "whoami"], "ann")
    told.tell(["exec", "finalize"], json.dumps({"FormatLevel": 4}))

    assert say("finalize")[0] == 0
    assert [it for it in told.calls()[-1] if it.startswith(("--audit", "--user"))] == flags


@pytest.mark.parametrize(
    "last, code, words", [(REPAIRED, 0, "REPAIRED"), (UNDECIDED, 1, "UNDECIDED")]
)
def test_a_check_is_started_and_followed_to_its_end(told, capsys, last, code, words) -> None:
    told.tell(["exec", "check", "Music", "--status"], json.dumps(last))
    told.tell(["exec", "check", "Music"], json.dumps(RUNNING))

    ended, text = say("check", "Music")

    assert ended == code and words in text
    assert "Music: 40%" in capsys.readouterr().err


def test_a_partition_is_led_from_a_pod(told: ScriptedKubectl) -> None:
    answer = {"node_id": "node-c", "partition_id": 1}
    told.tell(["exec", "transfer", "1", "node-c"], json.dumps(answer))

    code, text = say("transfer", "1", "default-c-0")

    assert (code, text) == (0, "Node node-c is to lead partition 1.\n")


def test_a_pod_is_replaced_by_the_operator_that_is_asked_to(told: ScriptedKubectl) -> None:
    told.tell(["annotate", "pod"], "")

    code, _ = say("replace", "default-a-0")
    assert code == 0
    assert told.calls()[-1] == [
        *("annotate", "pod", "default-a-0", "stator.dev/replace=true", "--overwrite")
    ]

    say("replace", "default-a-0", "--cancel")
    assert "stator.dev/replace-" in told.calls()[-1]


def test_a_pod_that_is_none_is_refused(
    told: ScriptedKubectl, capsys: pytest.CaptureFixture[str]
) -> None:
    code, _ = say("replace", "default-x-0")

    assert code == 1
    assert "has no storage pod 'default-x-0'" in capsys.readouterr().err


def test_what_the_supervisor_refuses_is_the_reason(
    told: ScriptedKubectl, capsys: pytest.CaptureFixture[str]
) -> None:
    code, _ = say("transfer", "9", "default-a-0")

    assert code == 1
    assert "refused: exec" in capsys.readouterr().err


@pytest.mark.long
def test_a_report_is_named_after_its_namespace(
    told: ScriptedKubectl, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)

    code, text = say("report", "--namespace=music")

    assert code == 0
    (file,) = tmp_path.glob("stator-report-music-*.tar.gz")
    assert file.name in text
    assert "no Secrets or items are in it" in text


def test_a_namespace_without_pools_is_no_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = ScriptedKubectl(tmp_path)
    monkeypatch.setenv("KUBECTL", str(made.program))
    made.tell_items("storagepools.stator.dev")
    made.tell_items("pods")

    assert say("status") == (0, "There is no StoragePool in this namespace.\n")
