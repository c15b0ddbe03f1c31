"""What `make kind` refuses before it changes anything. tests/containers runs it in Docker."""

from __future__ import annotations

import shutil
import subprocess

import pytest

from docs.pages import ROOT

TOOLS = ("docker", "kind", "kubectl", "helm")


def refusal(folder, tools, *words):
    """What it says on a machine with only these tools, each of which fails."""
    for name in ("bash", "dirname"):
        (folder / name).symlink_to(shutil.which(name))
    for name in tools:
        (folder / name).write_text("#!/bin/sh\necho cannot connect >&2; exit 1\n")
        (folder / name).chmod(0o755)
    command = [shutil.which("make"), "kind", *words]
    done = subprocess.run(
        command, cwd=ROOT, env={"PATH": str(folder)}, capture_output=True, text=True, check=False
    )
    assert done.returncode != 0
    return done.stderr


def test_every_missing_tool_is_named_with_where_to_get_it(tmp_path):
    said = refusal(tmp_path, ("docker", "kubectl"))

    assert [tool for tool in TOOLS if f"{tool} is missing: https://" in said] == ["kind", "helm"]


def test_an_engine_that_does_not_answer_is_named_with_dockers_own_words(tmp_path):
    assert "engine does not answer. Start it.\ncannot connect" in refusal(tmp_path, TOOLS)


@pytest.mark.parametrize(
    "word, said",
    [
        ("REGIONS=3", "REGIONS is 1 or 2"),
        ("ARCHIVE=yes", "ARCHIVE is 0 or 1"),
        ("KIND_VALUES=nowhere.yaml", "KIND_VALUES names no file"),
    ],
)
def test_a_wrong_value_is_named(tmp_path, word, said):
    assert said in refusal(tmp_path, TOOLS, word)


@pytest.mark.parametrize("step, code", [("up", 1), ("down", 0)])
def test_a_cluster_is_changed_only_by_the_clone_that_made_it(tmp_path, step, code):
    script, calls = tmp_path / "examples/kind/kind.sh", tmp_path / "calls"
    script.parent.mkdir(parents=True)
    shutil.copy(ROOT / "examples/kind/kind.sh", script)
    for name in TOOLS:
        (tmp_path / name).write_text(f'#!/bin/sh\necho {name} "$@" >> {calls}; echo stator-1\n')
        (tmp_path / name).chmod(0o755)
    how = {"env": {"PATH": f"{tmp_path}:/usr/bin:/bin"}, "capture_output": True, "text": True}
    done = subprocess.run([script, step], check=False, **how)

    assert done.returncode == code and "not made by this clone" in done.stdout + done.stderr
    assert {"kind get clusters"} == {
        each for each in calls.read_text().splitlines() if not each.startswith("docker")
    }
    (tmp_path / ".kind").mkdir(exist_ok=True)
    (tmp_path / ".kind/stator-1.made").touch()
    subprocess.run([script, "down"], check=True, **how)
    assert "kind delete cluster --name stator-1" in calls.read_text()
    assert not (tmp_path / ".kind").exists()
