"""The command line: wrong words are explained with exit code 2."""

from __future__ import annotations

import re
import tomllib

import pytest
import yaml

from stator_node.cli.commands import COMMANDS, TASKS, parse
from support.blackbox import ROOT

SUPERVISOR = "supervisor --folder f --cluster-id c --seeds a:1"
TLS = "--tls-certificate a --tls-key b --tls-authority c"


def refusal(capsys: pytest.CaptureFixture[str], *words: str) -> str:
    with pytest.raises(SystemExit) as ended:
        parse(list(words))
    assert ended.value.code == 2
    return capsys.readouterr().err


@pytest.mark.parametrize(
    "words,explanation",
    [
        ("", "COMMAND"),
        ("serve", "serve"),
        ("verify", "folder"),
        ("local --port 65536", "65536 is not a port"),
        ("local --port -1", "port"),
        ("local --port http", "http"),
        ("local --ttl-round-seconds 0", "0 is no time to wait"),
        ("local --ttl-round-seconds nan", "nan is no time to wait"),
        ("local --memory 512", "512 is no size of memory"),
        ("local --memory much", "write 512Mi or 4Gi"),
        ("local --account 12", "twelve digits"),
        ("local --nothing", "--nothing"),
        ("local --split-operations 50", "--split-operations needs --zones 3"),
        ("local --zones 3 --split-operations 0", "0 is no number of operations"),
        ("supervisor --moves-per-pod 0", "0 is no number of moves"),
        ("supervisor --moves-per-pod 65", "from 1 to 64"),
        ("local --zones 3 --no-sync", "--no-sync is for one process"),
        ("local --zones 3 --tls-certificate a --tls-key b", "go together"),
        ("node --folder f --cluster-id c --zone z --tls-authority a", "go together"),
        ("node --folder f --cluster-id c --zone z --tls-peer-name n", "--tls-peer-name needs"),
        (f"local {TLS}", "--zones 3"),
        (
            "supervisor --folder f --cluster-id c --seeds a:1 --tables-by-operator",
            "--operator-port",
        ),
    ],
)
def test_wrong_words_are_explained(
    capsys: pytest.CaptureFixture[str], words: str, explanation: str
) -> None:
    assert explanation in refusal(capsys, *words.split())


def test_the_version_is_the_same_in_the_command_the_chart_and_the_changelog(capsys):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    chart = yaml.safe_load((ROOT / "charts" / "stator" / "Chart.yaml").read_text())

    with pytest.raises(SystemExit, match="0"):
        parse(["--version"])

    assert capsys.readouterr().out == f"stator {project['version']} (interpreted)\n"
    assert chart["version"] == chart["appVersion"] == project["version"]
    assert f"\n## {project['version']}\n" in (ROOT / "CHANGELOG.md").read_text()


@pytest.mark.parametrize("command", ["local", "node", "gateway", "supervisor"])
def test_the_help_of_a_server_has_every_flag_under_a_topic(command, capsys):
    with pytest.raises(SystemExit):
        parse([command, "--help"])

    without_topic = capsys.readouterr().out.split("\noptions:\n")[1].split("\n\n")[0]
    assert without_topic.split()[:2] == ["-h,", "--help"]
    assert without_topic.count("--") == 1


def test_the_help_lists_every_command_once_under_its_task(capsys):
    with pytest.raises(SystemExit, match="0"):
        parse(["--help"])

    sections = dict(part.partition(":\n")[::2] for part in capsys.readouterr().out.split("\n\n"))
    listed = {task: re.findall(r"^  (\S+)", sections[task], re.MULTILINE) for task in TASKS}
    assert listed == {task: list(names) for task, names in TASKS.items()}
    assert sum(map(len, listed.values())) == len(COMMANDS)
