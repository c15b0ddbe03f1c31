"""A table whose index release 0.3.0 left wrong is whole, and a new index of it is right."""

import re

import pytest

from released import story
from released.deployments import ThreeZones, nobody_at
from released.known_faults.wrong_index import TABLES, delete_index, wait_for_indexes, wrong_entries
from released.releases import unpack

RECORDING = "0c4d3587", "wrong-index"


def test_the_recording_has_both_faults_and_nothing_of_a_machine(tmp_path):
    expected = unpack(*RECORDING, tmp_path)

    assert all(expected["wrong"][name][fault] for name, (_, fault) in TABLES.items())
    content = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert re.findall(rb"/(?:tmp|var|root|home|work)/\w+", content) == []
    assert set(re.findall(rb'(?:host\.identity|"pod":")([a-z]{1,8})', content)) == {b"released"}


@pytest.mark.long
def test_the_tables_are_whole_and_an_index_that_is_created_again_is_right(tmp_path):
    expected = unpack(*RECORDING, tmp_path)
    with nobody_at(expected["ports"]), ThreeZones(tmp_path, expected["now"]) as deployment:
        deployment.start(None)
        deployment.settle()
        server = deployment.server
        for name in TABLES:
            assert story.items(server, name) == expected["items"][name]
            assert wrong_entries(server, name) == expected["wrong"][name]
            delete_index(server, name)
            story.add_index(server, name)
        for name in TABLES:
            wait_for_indexes(server, name, ["ACTIVE"])
            assert wrong_entries(server, name) == {"missing": [], "ghosts": []}
            assert story.items(server, name) == expected["items"][name]
