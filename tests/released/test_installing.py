"""The README's two ways to install, by its own lines, into an empty environment elsewhere.

They need git and a package index. The repository that they install from is one commit of this tree
as it is now, and is gone before anything runs.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import venv

import pytest

from cluster.separate import create_music, has, put
from docs.pages import blocks
from support.blackbox import ROOT, Stator, boto3_client
from support.variants import thorough_but

pytestmark = [pytest.mark.long, pytest.mark.timeout(800)]


def run(words, folder, **variables):
    environment = os.environ | {"PYTHONPATH": ""} | variables
    done = subprocess.run(
        words, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def make_repository(folder):
    listed = run(["git", "ls-files", "--cached", "--others", "--exclude-standard"], ROOT)
    for name in listed.splitlines():
        if (ROOT / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, folder / name)
    who = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    for words in (["init"], ["add", "."], [*who, "commit", "--message=All"]):
        run(["git", *words], folder, GIT_CONFIG_GLOBAL=os.devnull)


@pytest.mark.parametrize("way", thorough_but("git+", ["pip wheel", "git+"]))
def test_it_serves_when_installed_as_the_readme_says(way, tmp_path):
    lines = [line for each in blocks(ROOT / "README.md") for line in each.text.splitlines()]
    (line,) = (each for each in lines if way in each)
    repository, programs = tmp_path / "repository", tmp_path / "environment/bin"
    make_repository(repository)
    venv.create(programs.parent, symlinks=True)
    # This environment's pip, for that one: to give it its own takes longer than all the rest.
    pip = f'pip() {{ "{sys.executable}" -m pip --python "{programs}/python" "$@"; }}'
    run(["sh", "-c", f"{pip}; {line}"], repository, PIP_COMPILE="0")
    shutil.rmtree(repository)

    server = Stator(tmp_path)
    server.command[0], server.environment = str(programs / "stator"), {"PYTHONPATH": ""}
    server.start()
    try:
        with contextlib.closing(boto3_client(server.url)) as client:
            create_music(client)
            put(client, "a")
            assert has(client, "a")
    finally:
        assert server.stop() == 0
    assert "sound" in run([programs / "stator", "verify", "data"], tmp_path)
    assert "[standard]" in run([programs / "stator", "cost", "--print-prices"], tmp_path)
    run([programs / "kubectl-stator", "--help"], tmp_path)
    client = "import stator_node.client as it; print(it.__file__)"
    assert run([programs / "python", "-c", client], tmp_path).startswith(str(programs.parent))
    refused = subprocess.run(
        [programs / "stator-operator", "--help"], capture_output=True, text=True, check=False
    )
    assert refused.returncode == 1 and "stator[operator]" in refused.stderr
