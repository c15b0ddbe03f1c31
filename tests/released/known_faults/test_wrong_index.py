"""An index that release 0.3.0 left wrong is repaired soon after the upgrade."""

import re

import pytest

from released import story
from released.deployments import ThreeZones, nobody_at
from released.known_faults.wrong_index import TABLES, wrong_entries
from released.releases import unpack

RECORDING = "0c4d3587", "wrong-index"


def test_the_recording_has_both_faults_and_nothing_of_a_machine(tmp_path):
    expected = unpack(*RECORDING, tmp_path)

    assert all(expected["wrong"][name][fault] for name, (_, fault) in TABLES.items())
    content = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert re.findall(rb"/(?:tmp|var|root|home|work)/\w+", content) == []
    assert set(re.findall(rb'(?:host\.identity|"pod":")([a-z]{1,8})', content)) == {b"released"}


@pytest.mark.long
def test_the_indexes_become_right_unasked(tmp_path):
    expected = unpack(*RECORDING, tmp_path)

    def assert_right():
        deployment.settle()
        for name in TABLES:
            assert wrong_entries(deployment.server, name) == {"missing": [], "ghosts": []}
            assert story.items(deployment.server, name) == expected["items"][name]

    def last_checks():
        return {
            it["TableName"]: it.get("LastCheck") for it in deployment.steering.status()["checks"]
        }

    with nobody_at(expected["ports"]), ThreeZones(tmp_path, expected["now"]) as deployment:
        deployment.start(None)
        story.wait_until(lambda: all(last_checks().values()), "both tables are checked")
        for name, check in last_checks().items():
            (found,), wrong = check["Indexes"], expected["wrong"][name]
            assert found["Missing"] + found["Stale"] == len(wrong["missing"])
            assert found["Ghost"] + found["Stale"] == len(wrong["ghosts"])
        assert_right()
        assert deployment.steering.status()["format_level"] == 4
