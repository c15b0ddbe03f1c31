"""The README's two ways to install, by its own lines, into an empty environment elsewhere.

They need git and a package index. The repository that they install from is one commit of this tree
as it is now, and is gone before anything runs. The dependencies are also resolved for the other
platforms that the README names.
"""

from __future__ import annotations

import contextlib
import functools
import os
import re
import shutil
import subprocess
import sys
import tomllib
import venv

import pytest
from packaging.requirements import Requirement

from cluster.separate import create_music, has, put
from docs.pages import blocks
from support.blackbox import ROOT, Stator, boto3_client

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


@pytest.mark.thorough
@pytest.mark.parametrize("way", ["pip wheel", "git+"])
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
    (package,) = programs.parent.glob("lib/*/site-packages/stator_node")
    assert (package / "py.typed").exists() and (package / "client/types.py").exists()
    refused = subprocess.run(
        [programs / "stator-operator", "--help"], capture_output=True, text=True, check=False
    )
    assert refused.returncode == 1 and "pip install '.[operator]'" in refused.stderr


def resolved(platform, *options):
    """The versions that uv picks for this project elsewhere. It asks the index that pip would."""
    settings = pip_settings()
    variables = {"MACOSX_DEPLOYMENT_TARGET": "13.0"}
    for of_pip, of_uv in (("index-url", "UV_DEFAULT_INDEX"), ("cert", "SSL_CERT_FILE")):
        if of_pip in settings and of_uv not in os.environ:
            variables[of_uv] = settings[of_pip]
    words = [sys.executable, "-m", "uv", "pip", "compile", "pyproject.toml", "--no-annotate"]
    words += ["--no-header", f"--python={sys.executable}", f"--python-platform={platform}"]
    return set(run([*words, *options], ROOT, **variables).split())


@functools.cache
def pip_settings():
    """Those of its files, and over them those of the environment."""
    lines = run([sys.executable, "-m", "pip", "config", "list"], ROOT).splitlines()
    found = [re.fullmatch(r"[^=]+\.([\w-]+)='(.*)'", each) for each in sorted(lines, reverse=True)]
    return dict(each.groups() for each in found if each)


@pytest.mark.parametrize("processor", ["x86_64", "aarch64"])
@pytest.mark.parametrize("system", ["apple-darwin", "manylinux_2_28"])
def test_every_dependency_has_a_wheel(system, processor):
    wheels = resolved(f"{processor}-{system}", "--only-binary=:all:")

    # Left to itself, pip builds a newer version from source rather than take an older wheel.
    assert resolved(f"{processor}-{system}", "--offline") == wheels
    has_faiss = any(each.startswith("faiss-cpu==") for each in wheels)
    assert has_faiss or (system, processor) == ("apple-darwin", "aarch64")


@pytest.mark.parametrize("release, count", [("22.6.0", 0), ("23.0.0", 1), ("25.1.0", 1)])
def test_apple_silicon_has_faiss_from_macos_14_on(release, count):
    """uv does not know the release of another platform, so this is not seen above."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    mac = {"sys_platform": "darwin", "platform_machine": "arm64", "platform_release": release}
    needed = [Requirement(each) for each in project["dependencies"] if each.startswith("faiss")]

    assert sum(each.marker.evaluate(mac) for each in needed) == count
