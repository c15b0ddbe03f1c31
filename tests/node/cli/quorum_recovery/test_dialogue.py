"""What `stator recover` asks and shows."""

import io
from types import SimpleNamespace

import pytest

from core.features.quorum_recovery.surveys import POOL, replica, surveys, system_on
from stator_core.features.quorum_recovery import answers
from stator_core.features.quorum_recovery.answers import State
from stator_core.features.quorum_recovery.plan import plan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope
from stator_node.cli.endpoint import Refused
from stator_node.cli.quorum_recovery import dialogue

PLAN = answers.of_plan(plan(surveys(*system_on("a"), replica("a")), accepts_empty=False), {})
ID = PLAN["PlanId"]


class Terminal(io.StringIO):
    def isatty(self):
        return True


def status(state, message=None, **members):
    return answers.status(Recovery(ID, Scope.POOL, POOL, 0, "ann"), state, message) | members


@pytest.fixture
def converse(monkeypatch):
    monkeypatch.setattr(dialogue, "LOOK_SECONDS", 0)

    def run(replies, keyboard=None, **flags):
        out, replies = io.StringIO(), iter(replies)

        def ask(plan_id, wish):
            run.asked.append((plan_id, wish))
            if isinstance(reply := next(replies), Refused):
                raise reply
            return reply

        steps = {"confirm": None, "cancelled": None, "accepted": None, "output": "text"} | flags
        dialogue.converse(ask, SimpleNamespace(**steps), keyboard or io.StringIO(), out)
        return out.getvalue()

    run.asked = []
    return run


@pytest.mark.parametrize("keyboard", [Terminal("yes\n"), io.StringIO(f"{ID}\n")])
def test_only_the_id_typed_at_a_terminal_confirms(converse, keyboard):
    with pytest.raises(Refused, match=f"Nothing was changed.* --confirm {ID}"):
        converse([PLAN], keyboard)

    assert converse.asked == [(None, None)]


def test_it_shows_the_plan_and_follows_the_copy_through_a_silence(converse, capsys):
    doubtful = [{"TableName": "Music", "Key": "the key", "Transaction": "t"}]
    replies = [
        PLAN,
        status(State.COPYING, Percent=40),
        Refused("nobody answers"),
        status(State.RECOVERED, DoubtfulItems=doubtful),
    ]

    text = converse(replies, Terminal(f"{ID}\n"))

    assert "A new pool needs 3 pods" in text and "since 1970-01-01T00:01:40Z" in text
    assert f"--accept {ID}" in text and "the key" in text
    assert "40%" in capsys.readouterr().err


def test_a_failure_names_the_way_on(converse):
    with pytest.raises(Refused, match=f"has failed: no room.*--cancel {ID}"):
        converse([status(State.FAILED, "no room")], confirm=ID)


def test_cancelling_and_accepting_pass_their_wish(converse):
    assert "is CANCELLED" in converse([status(State.CANCELLED)], cancelled=ID)
    assert "is ACCEPTED" in converse([status(State.ACCEPTED)], accepted=ID)
    assert converse.asked == [(ID, "CANCEL"), (ID, "ACCEPT")]
