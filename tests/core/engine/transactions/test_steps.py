"""The steps of a transaction, on a partition that is a dictionary."""

from __future__ import annotations

import itertools

import pytest

from stator_core.engine.partitions.partition import View
from stator_core.engine.throttling.bill import Bill
from stator_core.engine.transactions import steps
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.engine.transactions.messages import (
    ABORTED,
    CANCELLED,
    NO_VOTES,
    UNDECIDED,
    Outcome,
    Votes,
)
from stator_core.errors import IdempotentParameterMismatchException
from stator_core.limits import ITEM_COLLECTION_BYTES_MAX
from stator_core.model.formats.transaction_format import (
    DECISION,
    MEMO,
    NO_DIGEST,
    Attempt,
    read_memo,
)
from stator_core.model.keys import keys
from stator_core.requests.items import put_item
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.transactions.action_parsing import parse_action
from stator_core.requests.transactions.actions import Action, ConditionCheck
from support.one_node import item, key, table_body
from support.table_bodies import active, index

TABLE = active(table_body(LocalSecondaryIndexes=[index("by-b", "pk", "b")]))
KEY = keys.item_key(TABLE, key())
COUNTER = "indexes", keys.collection_counter_key(TABLE, key())
FIRST, SECOND = (Attempt(steps.attempt_id(began, 7), KEY[:12]) for began in (1, 2))
VOTES = Votes([{"away": 1}, None], [b"an anchor..."], 5)


def action(request):
    return Action(TABLE, keys.item_key(TABLE, request.key_item()), request, None)


def put(**attributes):
    return action(put_item.parse({"TableName": "Music", "Item": item(**attributes)}))


class Partition:
    def __init__(self, stamp=10):
        self.stored = {}
        view = View(self._of("items"), self._of("indexes"), 1)
        self.write_view = WriteView(
            view, self._of("transactions"), {KEY}, itertools.count(stamp).__next__, 0
        )

    def _of(self, family):
        return lambda key: self.stored.get((family, key))

    def store(self, writes):
        self.stored |= {(family, key): value for family, key, value in writes}
        self.stored = {key: value for key, value in self.stored.items() if value is not None}

    def do(self, step, *arguments):
        writes, answer = step(*arguments, self.write_view)
        self.store(writes)
        return answer

    def finish(self, resolution):
        self.store(steps.finish(TABLE, self.write_view.lock(KEY), resolution, self.write_view))


def test_whichever_of_commit_and_abort_comes_first_stays():
    primary = Partition()
    assert steps.resolution_of(FIRST, primary.write_view.record) == UNDECIDED

    verdict = primary.do(steps.decide, FIRST, [put()], VOTES)
    assert (verdict.outcome, verdict.answers) == (Outcome.DONE, [{"away": 1}, {}])
    assert primary.do(steps.abort, FIRST) == verdict.stamp

    assert primary.do(steps.abort, SECOND) == ABORTED
    assert primary.do(steps.decide, SECOND, [put()], VOTES).outcome is Outcome.GIVEN_UP


def test_an_attempt_that_has_outslept_its_token_is_not_done_a_second_time():
    primary = Partition()
    asleep, repeat = (each._replace(token=b"t" * 16) for each in (FIRST, SECOND))
    assert primary.do(steps.decide, repeat, [put()], NO_VOTES).outcome is Outcome.DONE

    primary.write_view.now = 2 * steps.TOKEN_SPAN
    primary.write_view.stamp = itertools.count(primary.write_view.now).__next__

    assert primary.do(steps.decide, asleep, [put()], VOTES).outcome is Outcome.GIVEN_UP


def test_only_an_attempt_with_locks_can_be_late():
    primary = Partition(steps.ATTEMPT_SPAN + 2)

    assert primary.do(steps.decide, FIRST, [put()], VOTES).outcome is Outcome.GIVEN_UP
    assert primary.stored == {}
    assert primary.do(steps.decide, FIRST, [put()], NO_VOTES).outcome is Outcome.DONE


@pytest.mark.parametrize(
    "kind, resolution, stays",
    [
        (ConditionCheck, 9, True),
        (DeleteItem, CANCELLED, True),
        (DeleteItem, ABORTED, True),
        (DeleteItem, 9, False),
    ],
)
def test_an_item_is_held_until_its_resolution_comes(kind, resolution, stays):
    away = Partition()
    away.do(steps.decide, FIRST, [put(b=1)], NO_VOTES)
    before = dict(away.stored)

    away.do(steps.prepare, FIRST, [action(kind("Music", key()))])
    (reason,) = away.do(steps.prepare, SECOND, [put()]).reasons
    away.finish(resolution)

    assert reason["Code"] == "TransactionConflict"
    assert away.stored == (before if stays else {})


def test_items_of_one_collection_are_counted_together():
    primary, actions = Partition(), [put(sk="1"), put(sk="2")]

    primary.do(steps.decide, FIRST, actions, NO_VOTES)

    assert int.from_bytes(primary.stored[COUNTER]) == sum(
        each.request.item_size for each in actions
    )


def test_a_collection_that_has_filled_up_takes_what_was_promised_and_no_more():
    away = Partition()
    away.do(steps.prepare, FIRST, [put()])
    away.stored[COUNTER] = ITEM_COLLECTION_BYTES_MAX.to_bytes(8)

    away.finish(9)

    assert ("items", KEY) in away.stored
    (reason,) = away.do(steps.prepare, SECOND, [put(b=1)]).reasons
    assert reason["Code"] == "ItemCollectionSizeLimitExceeded"


def test_one_refusal_elsewhere_cancels_all_and_the_primary_writes_nothing():
    primary = Partition()

    verdict = primary.do(steps.decide, FIRST, [put()], VOTES._replace(all_agree=False))

    assert (verdict.outcome, primary.stored) == (Outcome.CANCELLED, {})


def test_an_abort_is_remembered_for_as_long_as_its_attempt_could_commit():
    (write,), _ = steps.abort(FIRST, Partition().write_view)

    until = read_memo(*write[1:]).until

    assert not steps.is_late(FIRST, until) and steps.is_late(FIRST, until + 1)


def test_who_meets_a_lock_of_an_aborted_attempt_is_told_so():
    primary = Partition()
    primary.do(steps.abort, FIRST)

    assert steps.resolution_of(FIRST, primary.write_view.record) == ABORTED


WITH_TOKEN = FIRST._replace(token=b"t" * 16, fingerprint=b"f" * 16)


def put_with(sk="1", **members):
    return action(put_item.parse({"TableName": "Music", "Item": item(sk=sk), **members}))


def test_one_false_condition_at_the_primary_cancels_all_and_every_action_is_tried_and_charged(
    monkeypatch,
):
    primary, billed = Partition(), []
    monkeypatch.setattr(Bill, "failure", lambda *_: billed.append("failure"))
    monkeypatch.setattr(Bill, "write", lambda *_: billed.append("write"))
    actions = [put_with(ConditionExpression="attribute_exists(pk)"), put_with("2")]
    verdict = primary.do(steps.decide, FIRST, actions, Votes())

    assert (verdict.outcome, primary.stored, billed) == (
        Outcome.CANCELLED,
        {},
        ["failure", "write"],
    )
    assert [each and each["Code"] for each in verdict.reasons] == ["ConditionalCheckFailed", None]


def test_a_token_replays_its_answers_to_its_last_moment_and_only_for_the_same_request():
    primary, actions = Partition(), [put_with(ReturnConsumedCapacity="TOTAL")]
    primary.do(steps.decide, WITH_TOKEN, actions, Votes())
    primary.write_view.now = steps.TOKEN_SPAN
    verdict = primary.do(steps.decide, WITH_TOKEN, actions, Votes())
    assert verdict.outcome is Outcome.REPLAYED and "ConsumedCapacity" in verdict.answers[0]
    with pytest.raises(IdempotentParameterMismatchException):
        primary.do(steps.decide, WITH_TOKEN._replace(fingerprint=b"o" * 16), actions, Votes())


def test_a_cancellation_is_a_decision_which_the_tokens_home_can_ask_for():
    primary = Partition()

    primary.do(steps.decide, WITH_TOKEN, [put()], VOTES._replace(all_agree=False))

    assert primary.do(steps.abort, WITH_TOKEN) == CANCELLED
    assert ("items", KEY) not in primary.stored


def test_a_replay_without_its_receipt_writes_nothing():
    primary = Partition()

    verdict = primary.do(steps.decide, WITH_TOKEN, [], Votes(all_agree=False, is_replay=True))

    assert (verdict.outcome, primary.stored) == (Outcome.REPLAYED, {})


def test_a_receipt_has_no_key_of_an_item():
    primary, actions = Partition(), [put_with(ReturnItemCollectionMetrics="SIZE")]

    first, replay = (primary.do(steps.decide, WITH_TOKEN, actions, Votes()) for _ in range(2))

    assert "ItemCollectionMetrics" in first.answers[0]
    assert replay.answers == [{}]


def test_a_lock_stops_another_attempt_of_its_token_but_not_its_own():
    partition = Partition()
    for _ in range(2):
        assert partition.do(steps.prepare, WITH_TOKEN, [put()]).outcome is Outcome.DONE
    twin = WITH_TOKEN._replace(id=SECOND.id)
    assert partition.do(steps.prepare, twin, [put()]).outcome is Outcome.WAIT
    assert partition.do(steps.decide, twin, [put()], Votes()).outcome is Outcome.WAIT


def test_a_condition_check_at_the_primary_leaves_its_item_alone():
    primary = Partition()
    primary.do(steps.decide, FIRST, [put()], Votes())
    members = {"TableName": "Music", "Key": key(), "ConditionExpression": "attribute_exists(pk)"}
    check = action(parse_action(("ConditionCheck", members, "NONE", "NONE")))
    writes, verdict = steps.decide(SECOND, [check], Votes(), primary.write_view)
    assert (writes, verdict.outcome) == ([], Outcome.DONE)


def test_the_records_that_a_step_may_read_are_those_of_its_token_and_its_attempt():
    of_attempt = [kind + FIRST.primary + FIRST.id for kind in (MEMO, DECISION)]
    assert steps.records_of(FIRST) == of_attempt
    assert steps.records_of(WITH_TOKEN._replace(id=NO_DIGEST)) == [
        MEMO + FIRST.primary + WITH_TOKEN.token
    ]


@pytest.mark.parametrize("table", [TABLE, active(table_body())], ids=["indexed", "plain"])
def test_a_finish_stores_the_keys_that_the_primary_would(table):
    away, primary = Partition(), Partition()
    for request in (put(b=1).request, DeleteItem("Music", key())):
        actions = [Action(table, KEY, request, None)]
        primary.do(steps.decide, FIRST, actions, NO_VOTES)
        away.do(steps.prepare, FIRST, actions)

        away.store(steps.finish(table, away.write_view.lock(KEY), 9, away.write_view))

        assert away.stored.keys() == primary.stored.keys()


def test_a_step_that_is_too_slow_for_its_attempt_writes_nothing():
    partition = Partition()
    partition.write_view.is_step_full = lambda: True

    assert partition.do(steps.prepare, FIRST, [put()]).outcome is Outcome.TOO_SLOW
    assert partition.do(steps.decide, FIRST, [put()], VOTES).outcome is Outcome.TOO_SLOW
    assert partition.stored == {}
