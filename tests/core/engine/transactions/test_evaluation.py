"""Actions are charged once, though they are tried again after meeting a lock of their own token."""

from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.partition import View
from stator_core.engine.throttling.bill import Bill
from stator_core.engine.transactions import evaluation
from stator_core.engine.transactions.evaluation import WriteView, try_actions
from stator_core.engine.transactions.steps import attempt_id
from stator_core.model.feeds.index_keys import from_text
from stator_core.model.formats.transaction_format import DIVIDED_LOCK_SECONDS, Attempt, lock_write
from support.engine.held_commit import lock_on
from support.engine.held_executor import HeldExecutor, put_action
from support.engine.partition_states import INDEXED
from support.engine.scripted_links import music
from support.table_bodies import active, create_body

KEY = b"an anchor...item"
OWN = Attempt(b"1" * 16, KEY[:12], b"t" * 16)


@pytest.mark.parametrize("token, is_charged", [(OWN.token, False), (b"o" * 16, True)])
def test_a_conflict_is_charged_unless_it_is_with_the_same_token(token, is_charged, monkeypatch):
    charged, other = [], OWN._replace(id=b"2" * 16, token=token)
    monkeypatch.setattr(Bill, "settle", lambda bill: charged.append(bill))
    _, name, stored = lock_write(lock_on(KEY)._replace(attempt=other))
    write_view = WriteView(View({}.get, {}.get, 1), {name: stored}.get, {KEY}, int, 0)

    trial = try_actions(OWN, [SimpleNamespace(key=KEY, table=active(create_body()))], write_view)

    assert [each["Code"] for each in trial.reasons] == ["TransactionConflict"]
    assert (bool(charged), trial.has_twin) == (is_charged, not is_charged)


def test_an_action_sees_the_partitions_tombstones(monkeypatch):
    write_view, seen = HeldExecutor().write_view(), []
    write_view.view.record = lambda _: b"tombstone"
    monkeypatch.setattr(
        evaluation,
        "evaluate_write",
        lambda _table, _request, view, _: seen.append(view.record(b"key")),
    )
    try_actions(OWN, [put_action(music(), "a")], write_view)
    assert seen == [b"tombstone"]


@pytest.mark.parametrize(
    "feeds_indexes, indexed, counts",
    [(True, {"g": {"S": "x"}}, [1, 0]), (True, {}, []), (False, {"g": {"S": "x"}}, [])],
)
def test_index_keys_are_named_only_if_an_action_changes_an_index_that_follows_the_feed(
    feeds_indexes, indexed, counts
):
    write_view = HeldExecutor().write_view()
    write_view.view.feeds_indexes = feeds_indexes
    actions = put_action(INDEXED, "a", Item={"pk": {"S": "a"}, **indexed}), put_action(INDEXED, "b")

    named = try_actions(OWN, actions, write_view).index_keys(write_view.view)

    assert [len(from_text(each)) for each in named] == counts


@pytest.mark.parametrize(
    "lock_seconds, is_too_slow", [(DIVIDED_LOCK_SECONDS, True), (DIVIDED_LOCK_SECONDS + 1, False)]
)
def test_only_a_slow_attempt_goes_on_after_reading_much(lock_seconds, is_too_slow):
    write_view, attempt = (
        HeldExecutor().write_view(),
        OWN._replace(id=attempt_id(1, 7, lock_seconds)),
    )
    write_view.is_step_full = lambda: True

    assert try_actions(attempt, [put_action(music(), "a")], write_view).is_too_slow is is_too_slow
