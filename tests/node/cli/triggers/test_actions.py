"""`stator triggers`, with answers that are given."""

import json

import pytest

from stator_core.features.triggers.progress import COUNTS
from stator_node.cli.commands import parse
from stator_node.cli.endpoint import Unanswered
from stator_node.cli.triggers.actions import carry_out

HOSTILE = "a\x1b[2J\nb\u202e"
TRIGGER = {
    "UUID": "u",
    "TableName": "Music",
    "Function": "f",
    "State": "Enabled",
    "LagSeconds": 1.5,
    "SendsExistingItems": False,
    "UnboundDestination": "arn:q",
    "WaitsFor": HOSTILE,
    "Counts": dict.fromkeys(COUNTS, 0) | {"Delivered": 1200, "Missed": 2},
}
LETTER = {"Condition": "Why", "Calls": 1, "Error": HOSTILE, "GivenUpAt": 0, "Record": HOSTILE}


@pytest.fixture
def run(capsys):
    def run(words, *answers):
        left, asked = list(answers), []

        def call(_, body):
            asked.append(body)
            if isinstance(answer := left.pop(0), Exception):
                raise answer
            return answer

        code = carry_out(parse(["triggers", *words.split()]), call)
        return code, *capsys.readouterr(), asked

    return run


def test_the_list_says_what_each_waits_for_and_has_lost(run):
    _, out, _, _ = run("", {"Triggers": [], "NextMarker": "m"}, {"Triggers": [TRIGGER]})

    assert out.splitlines()[1:] == [
        "u     Music  f       Enabled  1.5s  1,200      0         0       0",
        "",
        "u: reports failures to nobody: no flag has bound arn:q",
        r"u: waits: a\x1b[2J\nb\u202e",
        "u: 2 records missed: not delivered within 24 hours",
    ]


@pytest.mark.parametrize("words", ["--output json", "--output json list", "list --output json"])
def test_flags_stand_before_or_after_the_action(run, words):
    assert json.loads(run(words, {"Triggers": [TRIGGER]})[1]) == {"Triggers": [TRIGGER]}


def test_dead_letters_stay_text(run):
    page = {"DeadLetters": [LETTER]}
    lines = run("dead-letters u", page)[1].split("\n")

    assert (len(lines), all(map(str.isprintable, lines))) == (4, True)
    assert json.loads(run("dead-letters u --output json", page)[1]) == LETTER


def test_a_redrive_waits_for_a_slow_call_and_ends_at_a_failure(run):
    slow, failed = {"Delivered": 0, "Calling": True}, {"Delivered": 1, "Problem": HOSTILE}

    code, out, error, asked = run("redrive u", {"Delivered": 2, "NextMarker": "m"}, slow, failed)

    assert (code, out, error[:-1].isprintable()) == (1, "Delivered 3 dead letters.\n", True)
    assert asked[-1] == {"UUID": "u", "Marker": "m", "Continue": True}


def test_a_purge_that_is_cut_short_says_how_far_it_came(run):
    said = run("purge u", {"Deleted": 1, "NextMarker": "m"}, Unanswered("no answer"))

    assert said[:3] == (1, "Deleted 1 dead letter.\n", "stator: no answer\n")
