"""`stator upgrade` against one process: its words, its audit record and what it stores."""

import json

import pytest

from stator_node.cli import commands
from support.blackbox import ROOT


@pytest.fixture
def upgrade(capsys):
    def run(server, *words, code=0):
        assert commands.run(["upgrade", *words, f"--endpoint-url={server.url}"]) == code
        return "".join(capsys.readouterr())

    return run


def test_a_new_directory_is_at_the_newest_level(start_stator, upgrade):
    assert upgrade(start_stator(), "status") == "Format level 4.\n"


def test_a_later_release_keeps_the_level_until_it_is_finalized(
    start_stator, upgrade, tmp_path, monkeypatch
):
    assert start_stator().stop() == 0
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests/support/next_level"))
    server = start_stator(f"--audit={tmp_path / 'audit'}")
    assert upgrade(server, "status").startswith("Format level 4 of 5: the upgrade can still be")
    assert "stator upgrade finalize" in server.written

    (tmp_path / "data" / "FORMAT.new").mkdir()
    assert "could not be stored" in upgrade(server, "finalize", code=1)
    (tmp_path / "data" / "FORMAT.new").rmdir()
    for _ in range(2):
        assert upgrade(server, "finalize") == "The upgrade is finalized: the format level is 5.\n"
    assert server.stop() == 0

    record = json.loads((tmp_path / "audit").read_text().splitlines()[-1])
    assert record["eventName"] == "StatorFinalizeUpgrade"
    assert record["responseElements"] == {"formatLevel": 5}
    shown = json.loads(upgrade(start_stator(), "status", "--output=json"))
    assert shown == {"FormatLevel": 5, "NewestFormatLevel": 5, "Obstacles": []}
