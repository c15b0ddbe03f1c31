"""The states of a client token at its home, which is a dictionary."""

import itertools

import pytest

from stator_core.engine.system_partition.records import TOKENS_START, Section, bounds
from stator_core.engine.transactions import steps, tokens
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.engine.transactions.invocations import Invocation
from stator_core.engine.transactions.messages import ABORTED, CANCELLED, Outcome, Votes
from stator_core.errors import IdempotentParameterMismatchException
from stator_core.model.formats.transaction_format import Attempt
from stator_core.model.keys.key_format import hash_of

FIRST = Attempt(steps.attempt_id(1, 7), b"one primary.", b"t" * 16, b"f" * 16)
RETRY = FIRST._replace(id=steps.attempt_id(2, 7), primary=b"another one.")
OTHER = RETRY._replace(fingerprint=b"o" * 16)
KEY = tokens.key_of(FIRST.token)
CLAIMED_AT, COMMIT_TIME = 10, 20


class Home:
    def __init__(self):
        self.stored = {}
        stamps = itertools.count(CLAIMED_AT).__next__
        self.view = WriteView(None, self.stored.get, {KEY}, stamps, COMMIT_TIME + 5)

    def claim(self, attempt, called_at=100, invocation=None):
        votes = Votes(called_at=called_at, invocation=invocation)
        writes, verdict = tokens.claim(attempt, votes, self.view)
        self.stored |= {key: value for _, key, value in writes}
        return verdict.outcome

    def end(self, resolution):
        writes = tokens.end_claim(self.view.lock(KEY), resolution, self.view.now)
        self.stored |= {key: value for _, key, value in writes}


def ended(resolution, invocation=None):
    home = Home()
    assert home.claim(FIRST, invocation=invocation) is Outcome.DONE
    home.end(resolution)
    return home


def test_the_home_lies_above_the_control_stores_records_and_spreads_by_the_token():
    least, most = tokens.key_of(bytes(16)), tokens.key_of(b"\xff" * 16)

    assert least.hex() == "000000008000000000000000" + "00" * 16
    assert (hash_of(least), hash_of(most)) == (TOKENS_START, 2**64 - 1)
    assert all(bounds(section)[1] <= least for section in Section)


def test_a_claimed_token_is_in_progress_and_refuses_another_request():
    home = Home()
    home.claim(FIRST)

    assert home.claim(RETRY) is Outcome.IN_PROGRESS
    with pytest.raises(IdempotentParameterMismatchException):
        home.claim(OTHER)


def test_a_committed_token_counts_for_ten_minutes_from_its_commit():
    home = ended(COMMIT_TIME)
    home.view.now = COMMIT_TIME + steps.TOKEN_SPAN

    assert home.claim(RETRY) is Outcome.REPLAYED
    with pytest.raises(IdempotentParameterMismatchException):
        home.claim(OTHER)
    home.view.now += 1
    assert home.claim(OTHER) is Outcome.DONE


def test_an_aborted_attempt_leaves_nothing():
    assert not any(ended(ABORTED).stored.values())


@pytest.mark.parametrize(
    "called_at, outcome", [(CLAIMED_AT - 1, Outcome.IN_PROGRESS), (CLAIMED_AT, Outcome.DONE)]
)
def test_a_cancelled_token_is_free_for_later_calls_only(called_at, outcome):
    assert ended(CANCELLED).claim(OTHER, called_at) is outcome


@pytest.mark.parametrize("is_resent, outcome", [(True, Outcome.CANCELLED), (False, Outcome.DONE)])
def test_the_cancellation_of_a_resent_call_holds_for_all_its_attempts(is_resent, outcome):
    call = Invocation(b"c" * 16, 0, is_resent)
    home = ended(CANCELLED, call)

    assert {key for key, it in home.stored.items() if it} <= {*tokens.records_of(KEY, call)}
    assert home.claim(RETRY, invocation=call._replace(is_resent=False)) is outcome
    assert ended(CANCELLED, call).claim(RETRY, 100, call._replace(name=b"d" * 16)) is Outcome.DONE
