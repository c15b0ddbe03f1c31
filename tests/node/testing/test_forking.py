"""The servers' parent gives up on one that hangs, and learns what to import for the next."""

import os
from contextlib import closing

import pytest

from stator_node.testing.forking import ImportNotes
from stator_node.testing.servers import Servers, StatorFailed


@pytest.mark.long
def test_one_that_hangs_is_given_up(tmp_path):
    os.mkfifo(tmp_path / "keys")

    with (
        closing(Servers(tmp_path, ready_seconds=0.2)) as servers,
        pytest.raises(StatorFailed, match=r"not ready after 0.2 seconds"),
    ):
        servers.start(["--access-keys=keys"])


def test_only_stators_own_modules_are_noted_because_others_may_start_threads(tmp_path):
    of_child, of_parent = ImportNotes(tmp_path / "notes"), ImportNotes(tmp_path / "notes")
    assert of_parent.names() == []

    for name in ("stator_node.health", "numpy", "stator_node_plugin", "stator_core.errors"):
        assert of_child.find_spec(name, None, None) is None

    assert of_parent.names() == ["stator_node.health", "stator_core.errors"]
