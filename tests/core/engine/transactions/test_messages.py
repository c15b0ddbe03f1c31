"""The messages of a transaction come back as they were sent."""

from types import SimpleNamespace

import orjson

from stator_core.engine.transactions import messages, steps
from stator_core.engine.transactions.invocations import Invocation
from stator_core.engine.transactions.messages import Outcome, Seen, Votes, read_seen, seen_body
from stator_core.model.formats.transaction_format import Attempt

ATTEMPT = Attempt(steps.attempt_id(1, 7), b"the primary.")


def test_messages_are_read_as_they_were_meant():
    votes = Votes([{"away": 1}, None], [b"an anchor..."], 5, called_at=2**63 + 1, is_replay=True)
    verdict = messages.Verdict(Outcome.CANCELLED, 2**63 + 1, [], [None, {"Code": "X"}])
    finishes = [messages.Finish(ATTEMPT.primary, ATTEMPT.id, 2**63 + 1)]

    for told in (votes, votes._replace(invocation=Invocation(b"n" * 16, 7, True))):
        assert messages.read_step(messages.step_body(ATTEMPT, [], told)) == (ATTEMPT, [], told)
    assert messages.attempt_of(messages.step_body(ATTEMPT)) == (ATTEMPT, False)
    assert messages.read_verdict(orjson.dumps(verdict)) == verdict
    assert messages.read_finishes(messages.finish_body(finishes)) == finishes


def test_a_step_carries_its_items_sizes():
    sent = "Put", {"TableName": "Music", "Item": {"pk": {"S": "a"}}}, "NONE", "NONE"
    body = messages.step_body(ATTEMPT, [SimpleNamespace(sent=sent, size=77)])
    assert [write.item_size for write in messages.read_step(body)[1]] == [77]


def test_read_items_are_passed_on_unparsed():
    seen = [Seen([1, 0], b'{"a":{"S":"\\n"}}', 2), Seen(None), Seen([1, 2, 3, 4])]
    assert read_seen(seen_body(seen)) == seen
    assert read_seen(seen_body([Seen(1, b"not parsed")])) == [Seen(1, b"not parsed")]
