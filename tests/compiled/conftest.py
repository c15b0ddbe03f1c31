"""These tests compare the build of `make compiled` with the interpreted one."""

from pathlib import Path

import pytest

from support import blackbox


@pytest.fixture(scope="session")
def compiled():
    """The variables with which a process is the compiled build."""
    directory = blackbox.ROOT / ".compiled"
    assert Path(directory, "fingerprint").exists(), "run `make test-compiled`"
    return {"PYTHONPATH": str(directory)}


@pytest.fixture(scope="session")
def interpreted():
    return {"PYTHONPATH": ""}
