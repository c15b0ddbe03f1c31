"""The Docker engine of `make test-kind`: testbed/docker_engine.py says which one it is.

Where there can be none the tests fail, since they are only run when they are asked for.
"""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed import stand_in_images
from testbed.docker_engine import Engine, check_machine, machines_engine, own_engine
from testbed.images import ROOT


@pytest.fixture(scope="session")
def engine(request: pytest.FixtureRequest) -> Iterator[Engine]:
    if given := machines_engine():
        yield given
        return
    check_machine()
    supplies = stand_in_images.fetch()
    runs_kind = any(each.path.name == "test_make_kind.py" for each in request.session.items)
    for_nodes = stand_in_images.fetch_for_nodes() if runs_kind else None
    with own_engine(supplies.wheels, supplies.debs) as own:
        stand_in_images.build(own, supplies)
        if for_nodes is not None:
            stand_in_images.build_for_nodes(own, for_nodes)
        yield own


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the tree that a test may change. Its path has a space, as people's have."""
    folder = tmp_path_factory.mktemp("clone") / "my stator"
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", ":!tests"]
    for name in subprocess.check_output(listing, cwd=ROOT, text=True).splitlines():
        if (ROOT / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, folder / name)
    return folder
