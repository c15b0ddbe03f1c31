"""`stator regions status`, with answers that are given."""

import json

import pytest

from stator_node.cli.commands import parse
from stator_node.cli.global_tables.actions import carry_out

EAST = {"Name": "east", "State": "ACTIVE", "LinkUp": True, "Comparing": False, "Paused": False}


def answer_of(east):
    table = {"TableName": "Music", "State": "ACTIVE", "Regions": [EAST | east]}
    return {"Region": "west", "Tables": [table]}


@pytest.mark.parametrize(
    "east, cells",
    [
        ({"Pending": 0, "LagSeconds": 0, "SkewSeconds": -0.25}, "up 0 0.000s -0.250s"),
        ({"Comparing": True}, "comparing ? ? ?"),
        ({"Comparing": True, "LinkUp": False}, "down ? ? ?"),
        ({"Paused": True, "LinkUp": False}, "paused ? ? ?"),
    ],
)
def test_a_link_shows_why_it_is_behind_and_an_unknown_lag_is_not_zero(east, cells, capsys):
    carry_out(parse(["regions", "status"]), lambda *_: answer_of(east))

    assert capsys.readouterr().out.split()[-4:] == cells.split()


@pytest.mark.parametrize(
    "action, code, said", [("status", 1, "Music in east: Cut: no answer\n"), ("compare", 0, "")]
)
def test_trouble_fails_only_the_status_and_stays_out_of_its_json(action, code, said, capsys):
    answer = answer_of({"Trouble": {"Reason": "Cut", "Message": "no answer"}})

    assert carry_out(parse(["regions", action, "--output", "json"]), lambda *_: answer) == code

    out, err = capsys.readouterr()
    assert (json.loads(out), err) == (answer, said)
