"""How requests that meet a lock are answered, and what follows from a lock's end."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import orjson
import pytest

from stator_core.clock import stamp_at
from stator_core.engine.full_disk import Space
from stator_core.engine.transactions import messages, steps, tokens
from stator_core.engine.transactions.messages import ABORTED, UNDECIDED, Finish, Outcome, Votes
from stator_core.errors import (
    ServiceUnavailable,
    ThrottlingException,
    TransactionConflictException,
)
from stator_core.model.formats import change_format
from stator_core.model.formats.transaction_format import LOCK, Attempt, Effect, lock_write
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.request_steps import MoreSteps
from stator_node.engine.storage_node.requests.partition_requests import PartitionRequests
from stator_node.engine.transactions import participant
from stator_node.engine.transactions.lock_queues import LockQueues
from stator_node.engine.transactions.participant import Participant
from stator_node.engine.transactions.recovery import Recovery
from stator_node.engine.transport.frame_format import Status
from support.engine.held_commit import lock_on
from support.engine.held_executor import HeldExecutor, put_action
from support.engine.lone_pod import HIGH, LOW, on_lone_pod, settled, status, stored_key
from support.engine.partition_states import INDEXED
from support.engine.scripted_links import music
from support.engine.two_tables import AWAY, BOTH, HOME, add, at, codes_of, on_two_tables, put
from support.one_node import item, table_body
from support.table_bodies import index, new_index

OF_A = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}
STRONG = {"TableName": AWAY, "ConsistentRead": True}
READS = {
    "GetItem": at(AWAY) | STRONG,
    "Query": OF_A | STRONG,
    "Scan": STRONG,
    "BatchGetItem": {"RequestItems": {AWAY: {"Keys": [at(AWAY)["Key"]], "ConsistentRead": True}}},
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


@pytest.fixture(autouse=True)
def without_recovery(monkeypatch):
    """Locks stay until somebody meets them."""
    monkeypatch.setattr(Recovery, "watch", lambda *_: None)


@on_two_tables
async def test_writers_are_refused_at_once_and_readers_get_the_old_item(cluster):
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    began = cluster.clock.monotonic()
    held, free = ({"PutRequest": {"Item": {"pk": {"S": name}}}} for name in "ab")

    for kind, body in (put(AWAY) | add(AWAY) | {"Delete": at(AWAY)}).items():
        with pytest.raises(TransactionConflictException):
            await cluster.execute(f"{kind}Item", **body)
    for call in (cluster.write(add(AWAY), add(HOME, "b")), cluster.read(at(AWAY), at(HOME))):
        assert await codes_of(call) == ["TransactionConflict", "None"]
    for operation, body in READS.items():
        assert "pk" not in str(await cluster.execute(operation, **body))
    batch = await cluster.execute("BatchWriteItem", RequestItems={AWAY: [held, free]})

    assert batch == {"UnprocessedItems": {AWAY: [held]}}
    assert await cluster.execute("GetItem", **at(AWAY, "b") | STRONG)
    assert cluster.clock.monotonic() - began < 0.2


@pytest.mark.parametrize("operation", READS)
@on_two_tables
async def test_a_strong_read_sees_what_is_committed_and_still_locked(cluster, operation):
    await cluster.stop_before(OperationCode.FINISH, cluster.write(*BOTH))

    assert await cluster.execute("GetItem", **at(AWAY)) == {}
    assert "{'N': '1'}" in str(await cluster.execute(operation, **READS[operation]))


@on_two_tables
async def test_so_does_a_strong_read_of_a_local_index(cluster):
    body = table_body(LocalSecondaryIndexes=[index("by-b", "pk", "b")])
    await cluster.create_table(**body)
    call = cluster.write(add(HOME), put("Music", **item(b=1)))
    await cluster.stop_before(OperationCode.FINISH, call)

    asked = READS["Query"] | {"TableName": "Music", "IndexName": "by-b"}
    assert (await cluster.execute("Query", **asked))["Items"] == [item(b=1)]


@on_two_tables
async def test_a_write_finishes_a_committed_lock_at_a_new_leader_and_goes_on(cluster):
    await cluster.stop_before(OperationCode.FINISH, cluster.write(*BOTH))
    await cluster.leader(2).kill()
    await asyncio.sleep(1)

    await cluster.execute("UpdateItem", **add(AWAY)["Update"])
    cluster.go_on()
    await asyncio.sleep(0.1)

    assert await cluster.counts() == (1, 2)


@on_two_tables
async def test_an_index_that_is_filled_amid_a_transaction_gets_its_item(cluster):
    call = cluster.write(add(HOME), put(AWAY, tag={"S": "x"}), put(AWAY, "b", tag={"N": "1"}))
    await cluster.stop_before(OperationCode.DECIDE, call)
    await cluster.execute("UpdateTable", TableName=AWAY, **new_index("by-tag", "tag"))
    await cluster.active(AWAY)

    cluster.go_on()
    await call
    await asyncio.sleep(1)

    assert (await cluster.execute("Scan", TableName=AWAY))["Count"] == 2
    found = await cluster.execute("Scan", TableName=AWAY, IndexName="by-tag")
    assert found["Items"] == [{"pk": {"S": "a"}, "tag": {"S": "x"}}]


@on_two_tables
async def test_time_to_live_leaves_a_held_item_alone(cluster):
    setting = {"Enabled": True, "AttributeName": "ends"}
    await cluster.execute("UpdateTimeToLive", TableName=AWAY, TimeToLiveSpecification=setting)
    ends = {"N": str(int(cluster.clock.now()) + 2)}
    await cluster.write(*(put(AWAY, name, n={"N": "1"}, ends=ends) for name in "ab"))
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))

    await asyncio.sleep(4)
    assert [await cluster.count(AWAY, name) for name in "ab"] == [1, 0]
    cluster.go_on()
    await asyncio.sleep(1)
    assert await cluster.counts() == (1, 0)


@on_two_tables
async def test_all_changes_have_one_commit_time_before_their_own_stamps(cluster):
    for name in ("One", "Two"):
        await cluster.create_table(name, **STREAM)

    await cluster.write(add("One"), add("One", "b"), add("Two"))
    await asyncio.sleep(0.1)

    stored = cluster.pods[0].store.cursor("changes", b"", b"\xff")
    changes = [change_format.decode(*each) for each in stored]
    (commit_time,) = {each.commit_time for each in changes}
    assert [0 < commit_time < each.stamp for each in changes] == [True] * 3


@on_two_tables
async def test_a_late_index_cancels_new_transactions_but_no_replay_and_no_finish(cluster):
    await cluster.create_table(**table_body(GlobalSecondaryIndexes=[index("by-b", "b")]))
    actions = add(HOME), put("Music", **item())
    await cluster.stop_before(OperationCode.FINISH, cluster.write(*actions, ClientRequestToken="t"))
    for pod in cluster.pods:
        pod.node.feeder.late = lambda _, table: table.index("by-b")

    assert await codes_of(cluster.write(*actions)) == ["None", "ThrottlingError"]
    assert await cluster.write(*actions, ClientRequestToken="t") == {}
    await cluster.until(lambda: not cluster.records(LOCK))


def attempt_at(pod, name):
    return Attempt(
        steps.attempt_id(stamp_at(pod.host.now_milliseconds()), 7), stored_key(name)[:12]
    )


async def locked(pod, attempt):
    """The item LOW gets this attempt's lock."""
    lock = lock_on(stored_key(LOW))._replace(attempt=attempt, effect=Effect.PUT, image=b"{}")
    pod.hosted.commit.answer_after(pod.hosted.commit.stage_together([lock_write(lock)]), b"")
    await settled()


@on_lone_pod
async def test_a_partition_says_nothing_of_an_attempt_whose_primary_has_been_split_off(pod):
    attempt = attempt_at(pod, HIGH)
    await pod.split()
    step, primary = messages.step_body(attempt), attempt.primary
    bodies = dict.fromkeys((OperationCode.DECIDE, OperationCode.ABORT, OperationCode.FATE), step)
    bodies[OperationCode.FINISH] = messages.finish_body([Finish(primary, attempt.id, 5)])
    bodies[OperationCode.AWAITED_TABLES] = messages.keys_body([primary])
    bodies[OperationCode.READ_TOGETHER] = messages.keys_body([stored_key(HIGH)])

    assert {status(pod.ask(code, body)) for code, body in bodies.items()} == {Status.REDIRECT}


@on_lone_pod
async def test_a_commit_is_later_than_its_locks_and_is_told_to_nobody_before_it_is_applied(pod):
    attempt, pod.is_answering = attempt_at(pod, LOW), False
    votes = Votes([], [stored_key(HIGH)[:12]], stamp_at(pod.host.now_milliseconds() + 5_000))

    decided = pod.ask(OperationCode.DECIDE, messages.step_body(attempt, (), votes))
    fate = pod.ask(OperationCode.FATE, messages.step_body(attempt))
    abort = pod.ask(OperationCode.ABORT, messages.step_body(attempt))
    await settled()
    assert (decided.done, abort.done, int(fate.result().body)) == (False, False, UNDECIDED)
    await pod.answer_again()

    assert (
        int(abort.result().body) == messages.read_verdict(decided.result().body).stamp > votes.stamp
    )


@on_lone_pod
async def test_a_finish_ends_only_its_own_attempts_lock_and_is_answered_once_that_is_applied(pod):
    await locked(pod, attempt := attempt_at(pod, HIGH))
    commit_time = stamp_at(pod.host.now_milliseconds() + 5_000)

    def finish(attempt_id, resolution):
        finishes = [Finish(stored_key(LOW)[:12], attempt_id, resolution)]
        return pod.ask(OperationCode.FINISH, messages.finish_body(finishes))

    finish(b"another attempt.", ABORTED)
    await settled()
    pod.is_answering = False
    answers = [finish(attempt.id, commit_time) for _ in range(2)]
    await settled()
    assert [*map(status, answers)] == [None, None]
    await pod.answer_again()

    assert pod.store.get(stored_key(LOW)) and not pod.hosted.commit.open.locks
    assert pod.hosted.log.newest_timestamp > commit_time


@on_lone_pod
async def test_a_strong_read_does_not_pass_a_lock_whose_primary_is_silent(pod):
    await locked(pod, Attempt(bytes(16), (9).to_bytes(4) + bytes(8)))

    read = pod.get(LOW)
    await asyncio.sleep(0.6)

    assert status(read) is Status.UNAVAILABLE


@pytest.mark.parametrize("outcome", [Outcome.DONE, Outcome.TOO_LARGE, Outcome.CANCELLED])
@on_lone_pod
async def test_a_primary_writes_nothing_that_is_too_large_for_an_entry_or_throttled(
    pod, outcome, monkeypatch
):
    if outcome is Outcome.TOO_LARGE:
        monkeypatch.setattr(participant, "DECISION_BYTES_MAX", 10)
    elif outcome is Outcome.CANCELLED:
        monkeypatch.setattr(PartitionRequests, "throttled", lambda *_: ThrottlingException("late"))
    sent = "Put", put("Music", LOW)["Put"], "NONE", "NONE"
    body = messages.step_body(attempt_at(pod, LOW), [SimpleNamespace(sent=sent, size=0)])

    answer = pod.ask(OperationCode.DECIDE, body)
    await settled()

    assert messages.read_verdict(answer.result().body).outcome is outcome
    assert bool(pod.store.get(stored_key(LOW))) is (outcome is Outcome.DONE)


@pytest.mark.parametrize("resolution, entries", [(ABORTED, 1), (5, 0)])
@on_lone_pod
async def test_only_a_commit_waits_for_other_writes_to_share_its_entry(pod, resolution, entries):
    await locked(pod, attempt := attempt_at(pod, HIGH))
    last, finishes = (
        pod.hosted.raft.last_index,
        [Finish(stored_key(LOW)[:12], attempt.id, resolution)],
    )

    pod.ask(OperationCode.FINISH, messages.finish_body(finishes))
    await asyncio.sleep(participant.PIGGYBACK_SECONDS / 2)

    assert pod.hosted.raft.last_index == last + entries


@on_lone_pod
async def test_a_partition_that_may_still_decide_does_not_say_what_it_waits_for(pod):
    assert pod.ask(OperationCode.AWAITED_TABLES, []).result().body == b"null"


class Replica(HeldExecutor):
    """A participant with one attempt, which puts one item. `guarded` has the keys it checked."""

    def __init__(self, table=None):
        super().__init__()
        table, self.guarded, self.refusal = table or music(), [], None
        self.state = SimpleNamespace(table=table)
        guard = SimpleNamespace(check_held=lambda _: None, check_all=self.guarded.extend)
        self.steps = Participant(
            self,
            self,
            guard,
            self.stamps,
            lambda: table,
            lambda: self.refusal,
            LockQueues(None, None),
        )
        action = put_action(table, "a")
        self.key, self.attempt = action.key, Attempt(steps.attempt_id(1, 7), action.key[:12])
        self.body = messages.step_body(self.attempt, [action])

    def verdict(self, answer):
        self.commit.apply()
        return messages.read_verdict(answer.result())


def test_a_prepare_is_guarded_and_refused_when_throttled_or_without_room():
    it = Replica()
    it.refusal = ThrottlingException("too fast")
    assert it.verdict(it.steps.prepare(it.body)).outcome is Outcome.CANCELLED
    assert (it.guarded, it.needed) == ([it.key], [("items", it.key)])
    it.commit.space = Space.FULL
    with pytest.raises(ServiceUnavailable, match="disk is full"):
        it.steps.prepare(it.body)


@pytest.mark.parametrize("members, reads_item", [({}, False), (STREAM, True)])
def test_each_step_announces_what_it_will_read_from_the_disk(members, reads_item):
    it = Replica(music(**members))
    it.verdict(it.steps.prepare(it.body))
    it.needed.clear()
    it.steps.resolution(it.body)
    it.steps.abort(it.body)
    it.steps.finish(messages.finish_body([Finish(it.attempt.primary, it.attempt.id, ABORTED)]))
    expected = [*steps.records_of(it.attempt) * 2, LOCK + it.key, *[it.key] * reads_item]
    assert [key for _, key in it.needed] == expected


def test_a_read_is_charged_once_and_sees_a_lock_once_that_is_applied():
    it = Replica()
    it.keep(it.key, 9)
    it.steps.prepare(it.body)
    it.needed.clear()
    assert orjson.loads(it.steps.read(messages.keys_body([it.key])))[0][1:] == [{}, 9]
    assert (it.needed, it.charged) == ([("items", it.key)], [2])
    it.commit.apply()
    again = it.steps.read(messages.AGAIN + messages.keys_body([it.key]))
    assert orjson.loads(again) == [[None, None, 0]]
    assert it.charged == [2]


def test_a_decision_alone_is_never_too_large_and_names_the_tables_that_it_waits_for(monkeypatch):
    monkeypatch.setattr(participant, "DECISION_BYTES_MAX", 1)
    it = Replica(music().changed(status="DELETING"))
    assert it.verdict(it.steps.decide(it.body)).outcome is Outcome.TOO_LARGE
    assert it.steps.awaited_tables(None, b"[]") == b"[]"
    alone = messages.step_body(it.attempt, (), Votes([{}], [it.attempt.primary]))
    assert it.verdict(it.steps.decide(alone)).outcome is Outcome.DONE
    assert it.steps.awaited_tables(None, b"[]") == b"[1]"


def test_old_items_beyond_a_frames_room_are_left_out_of_the_reasons(monkeypatch):
    it, asked = (
        Replica(),
        {
            "ConditionExpression": "attribute_not_exists(pk)",
            "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
        },
    )
    body = messages.step_body(it.attempt, [put_action(music(), name, **asked) for name in "abc"])
    it.steps.decide(body)
    size = len(orjson.dumps(it.verdict(it.steps.prepare(body)).reasons[0]))
    monkeypatch.setattr(participant, "OLD_ITEMS_BYTES_MAX", 2 * size)
    assert ["Item" in each for each in it.verdict(it.steps.prepare(body)).reasons] == [
        True,
        True,
        False,
    ]


def test_a_read_of_an_item_without_a_lock_reads_no_record():
    it, read = Replica(), []
    it.keep(it.key, 9)
    it.commit.applied_record = read.append
    it.steps.read(messages.keys_body([it.key]))
    assert read == []


def test_an_absent_item_has_another_version_wherever_deletions_may_have_gone_uncounted():
    def version(partition_id=1, range_epoch=1, term=1, deletions=0):
        it = Replica()
        it.partition_id, it.raft = partition_id, SimpleNamespace(term=term)
        it.state.descriptor = SimpleNamespace(range_epoch=range_epoch)
        it.commit.deletions_near = lambda _: deletions
        return it.steps.read(messages.keys_body([it.key]))

    assert version() == version()
    for changed in ("partition_id", "range_epoch", "term", "deletions"):
        assert version(**{changed: 2}) != version()


def with_three_locks(table=None):
    """Return a replica, and the finishes that commit the locks of its attempt."""
    it = Replica(table)
    actions = [put_action(it.state.table, name) for name in "abc"]
    it.verdict(it.steps.prepare(messages.step_body(it.attempt, actions)))
    it.commit.answer_piggybacked = lambda answer, _: it.commit.answer_after(
        it.commit.collecting, answer
    )
    return it, messages.finish_body([Finish(each.key[:12], it.attempt.id, 5) for each in actions])


def test_a_finish_of_many_bytes_goes_on_once_its_first_step_is_applied(monkeypatch):
    monkeypatch.setattr(participant, "STEP_BYTES", 2 * len(b'{"pk":{"S":"a"}}'))
    it, body = with_three_locks()

    for left, error in ((1, MoreSteps), (0, type(None))):
        answer = it.steps.finish(body)
        assert not answer.done
        it.commit.apply()
        assert (len(it.commit.open.locks), type(answer.error)) == (left, error)


def test_a_finish_of_many_index_entries_goes_on_without_waiting(monkeypatch):
    monkeypatch.setattr(participant, "FINISH_INDEX_BYTES", 2 * participant.INDEX_BYTES)
    it, body = with_three_locks(INDEXED)

    with pytest.raises(MoreSteps):
        it.steps.finish(body)

    assert it.commit.collecting.waiters, "or its entry would not be proposed"
    it.commit.apply()
    assert len(it.commit.open.locks) == 1


def test_a_finish_of_large_items_takes_one_step_at_a_time_and_is_asked_for_again():
    it, body = with_three_locks()
    write_view = it.write_view()
    write_view.is_step_full, it.write_view = lambda: True, lambda: write_view

    for left in (2, 1, 0):
        answer = it.steps.finish(body)
        with pytest.raises(NotLeading):
            it.steps.finish(body)
        it.commit.apply()
        assert (len(it.commit.open.locks), type(answer.error)) == (left, NotLeading)


def test_recovery_is_hurried_only_by_a_retry_that_meets_a_claim_beyond_its_seconds():
    it = Replica()
    it.steps._guard.check = it.guarded.append
    attempt = it.attempt._replace(id=steps.attempt_id(1, 7, 2), token=b"t" * 16)
    key, body = tokens.key_of(attempt.token), messages.step_body(attempt)
    claimed = it.verdict(it.steps.prepare(body))
    assert (claimed.outcome, it.guarded) == (Outcome.DONE, [key])
    assert [each for _, each in it.needed] == tokens.records_of(key, None)

    for milliseconds, is_hurried in ((1_999, False), (2_001, True)):
        it.stamps.observe(claimed.stamp + stamp_at(milliseconds))
        assert it.verdict(it.steps.prepare(body)).outcome is Outcome.IN_PROGRESS
        assert it.commit.open.locks == {key: is_hurried}


def test_a_sealed_partition_names_the_primaries_of_its_locks():
    it = Replica()
    elsewhere = it.attempt._replace(primary=(9).to_bytes(4) + bytes(8))
    it.steps.prepare(messages.step_body(elsewhere, [put_action(music(), "a")]))

    assert it.steps.awaited_tables(SimpleNamespace(holds=lambda _: True), b"[]") == b"[9]"
