"""The releases that today's code keeps its promises to, and their source out of git's history.

A release is a folder beside this file, named for its commit; `record.py` fills it. Any `stator`
that is started with `environment(release)` is that release, on today's Python and libraries.
"""

from __future__ import annotations

import functools
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import pytest

from support.blackbox import CACHE, ROOT

HERE = Path(__file__).resolve().parent
FIRST = "e30f333"  # It has items, indexes, streams and time to live, and no other feature.
SECOND = "5cc1aab"
THIRD = "a8fa3c1b"  # It lacks account policies, and snapshots by files.
FOURTH = "0c4d3587"  # 0.3.0
FIFTH = "4f512e1e"  # 0.4.0
SIXTH = "36baed34"  # 0.5.0
RELEASES = [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH]  # The oldest comes first.
LATEST = RELEASES[-1]
# These keep the control store in the supervisor's folder. They also lack bundles, triggers, the
# cache, bulk puts, vectors and `stator migrate`.
WITHOUT_SYSTEM_PARTITION = [FIRST, SECOND]
WITH_SYSTEM_PARTITION = [each for each in RELEASES if each not in WITHOUT_SYSTEM_PARTITION]
WITH_ACCOUNT_POLICIES = RELEASES[RELEASES.index(THIRD) + 1 :]
WITH_QUORUM_RECOVERY = WITH_CUT_INDEXES = WITH_MARKED_LOSSES = RELEASES[RELEASES.index(FIFTH) :]
WITH_KEPT_TABLES = RELEASES[RELEASES.index(SIXTH) :]
PACKAGES = ("core", "node", "operator")


def marks_of(release, latest=LATEST):
    """Every run opens what the latest release left. Only a thorough one opens the older ones'."""
    return [] if release == latest else [pytest.mark.long, pytest.mark.thorough]


def latest_in_ci(releases):
    """The releases as parameters of a test, each with its marks."""
    *_, latest = releases
    return [pytest.param(each, marks=marks_of(each, latest)) for each in releases]


def source(release: str) -> Path:
    """The tree of a release, unpacked once into the cache. Read it, do not change it."""
    tree = CACHE / f"released-{release}"
    if tree.exists():
        return tree
    packed = subprocess.run(["git", "archive", release], cwd=ROOT, capture_output=True, check=False)
    assert packed.returncode == 0, (
        f"this test needs commit {release} (git fetch --unshallow): {packed.stderr.decode()}"
    )
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        own = Path(scratch, "tree")
        own.mkdir()
        subprocess.run(["tar", "-x"], cwd=own, input=packed.stdout, check=True)
        subprocess.run([sys.executable, "-m", "compileall", "-q", *PACKAGES], cwd=own, check=True)
        try:
            own.rename(tree)
        except OSError:
            if not tree.exists():  # Else another test worker was quicker.
                raise
    return tree


def environment(release: str | None, *more: Path) -> dict[str, str]:
    """What makes a process one of a release (None: today's), with more folders of modules."""
    folders = [source(release) / each for each in PACKAGES] if release else []
    variables = {"PYTHONPATH": os.pathsep.join(map(str, [*folders, *more]))}
    if release:
        found = _imported_from(variables["PYTHONPATH"])
        assert found.startswith(str(source(release))), f"{found} is not of {release}"
    return variables


@functools.cache
def _imported_from(path: str) -> str:
    asked = [sys.executable, "-c", "import stator_node; print(stator_node.__file__)"]
    return subprocess.check_output(asked, env=os.environ | {"PYTHONPATH": path}, text=True)


def start_as(release, pod):
    """Start a process of `cluster/zoned_pool.py` as one of a release (None: today's)."""
    # Without a path of its own, today's code starts by a fork, which saves its imports.
    others = {name: text for name, text in pod.environment.items() if name != "PYTHONPATH"}
    pod.environment = others | (environment(release) if release else {})
    pod.start()


def unpack(release, name, folder):
    """Lay the folders out under `folder`; returns what is expected of them."""
    with tarfile.open(HERE / release / f"{name}.tar.gz") as packed:
        for member in filter(tarfile.TarInfo.isfile, packed):
            (folder / member.name).parent.mkdir(parents=True, exist_ok=True)
            (folder / member.name).write_bytes(packed.extractfile(member).read())
    return json.loads((folder / "expected.json").read_text())
