"""A gateway takes a transaction through its steps, whatever changes between two of them."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import orjson
import pytest

from stator_core.clock import stamp_at
from stator_core.engine.transactions import steps
from stator_core.engine.transactions.invocations import Invocation
from stator_core.engine.transactions.messages import (
    ABORTED,
    Outcome,
    Verdict,
    read_finishes,
)
from stator_core.errors import (
    IdempotentParameterMismatchException,
    InternalServerError,
    ServiceUnavailable,
    TransactionCanceledException,
    TransactionInProgressException,
)
from stator_core.model.feeds import index_keys
from stator_core.model.formats.transaction_format import Attempt
from stator_core.model.keys.key_format import hash_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import TOTAL_SECONDS_MAX, Scattered
from stator_node.engine.transactions.coordinator import (
    PAUSE_SECONDS,
    PIGGYBACK_SECONDS_MAX,
    PIGGYBACK_SECONDS_MIN,
    PROMPT_ATTEMPTS,
    SAME_TOKEN_TRIES_MAX,
    TOO_SLOW,
    Coordinator,
)
from stator_node.pending import Pending
from support.engine.held_executor import put_action
from support.engine.partition_states import INDEXED
from support.engine.scripted_calls import ScriptedCalls, VotingPartitions, key_in
from support.engine.scripted_links import music
from support.engine.two_tables import AWAY, BOTH, HOME, add, codes_of, on_two_tables, put
from support.virtual_hosts import in_virtual_time

NAMES = "abcdefgh"


@on_two_tables
async def test_items_of_one_partition_take_one_entry(cluster):
    log = cluster.leader().partitions[1].log
    before = log.applied

    await cluster.write(add(HOME), add(HOME, "b"))
    await asyncio.sleep(1)

    assert log.applied == before + 1
    assert await cluster.count(HOME, "b") == 1


@on_two_tables
async def test_the_end_of_one_transaction_shares_its_entry_with_the_next(cluster):
    log = cluster.leader(2).partitions[2].log
    before = log.applied

    for _ in range(20):
        await cluster.write(*BOTH)
        await asyncio.sleep(0.002)

    assert log.applied - before < 30
    assert await cluster.counts() == (20, 20)


async def slow_commit_beside_another(cluster):
    """BOTH is committed after 0.1 s, beside one that stays under way. Gives what is sent then."""
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(add(HOME, "z")))
    slow = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await asyncio.sleep(0.1)
    cluster.go_on()
    await slow
    send, sent = cluster.partition_calls.send, []

    def note(identifier, places, operation, *rest, **options):
        sent.append((operation, len(places)))
        return send(identifier, places, operation, *rest, **options)

    cluster.partition_calls.send = note
    return sent


@on_two_tables
async def test_commits_of_a_busy_gateway_share_the_request_that_ends_their_locks(cluster):
    sent = await slow_commit_beside_another(cluster)

    await cluster.write(add(HOME, "b"), add(AWAY, "b"))
    await asyncio.sleep(PIGGYBACK_SECONDS_MAX)

    assert [keys for code, keys in sent if code is OperationCode.FINISH] == [2]


@on_two_tables
async def test_a_busy_gateway_ends_locks_before_it_sends_what_would_meet_them(cluster):
    sent = await slow_commit_beside_another(cluster)

    await cluster.write(*BOTH)

    assert [code for code, _ in sent[:2]] == [OperationCode.FINISH, OperationCode.PREPARE]
    assert await cluster.counts() == (2, 2)


@on_two_tables
async def test_reasons_of_all_partitions_come_in_request_order_and_nothing_stays_locked(cluster):
    false = {"ConditionExpression": "attribute_exists(pk)"}
    failed = "ConditionalCheckFailed"

    mixed = cluster.write(add(AWAY, **false), add(HOME, "b"), add(HOME, **false), add(AWAY, "b"))
    assert await codes_of(mixed) == [failed, "None", failed, "None"]
    assert await codes_of(cluster.write(add(AWAY), add(HOME, **false))) == ["None", failed]
    await cluster.write(*BOTH)

    assert await cluster.counts() == (1, 1)


@on_two_tables
async def test_a_token_is_in_progress_and_then_replayed_by_the_next_leader(cluster):
    token = {"ClientRequestToken": "t"}
    first = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH, **token))

    with pytest.raises(TransactionInProgressException):
        await cluster.write(*BOTH, **token)
    with pytest.raises(IdempotentParameterMismatchException):
        await cluster.write(add(HOME), put(AWAY), **token)
    cluster.go_on()
    await first
    await cluster.leader().kill()
    await asyncio.sleep(1)
    await cluster.write(*BOTH, **token)

    assert await cluster.counts() == (1, 1)


@on_two_tables
async def test_of_two_calls_with_one_token_that_hold_each_others_items_one_writes(cluster):
    await cluster.create_table("Third")
    actions, token = (*BOTH, add("Third")), {"ClientRequestToken": "t"}
    first = cluster.write(*actions, **token)
    await cluster.stop_before(OperationCode.PREPARE, first, skip=1)  # It has the claim.
    first_goes_on = cluster.go_on
    second = await cluster.stop_before(OperationCode.FINISH, cluster.write(*actions, **token))

    first_goes_on()
    await asyncio.sleep(0.1)
    cluster.go_on()

    with pytest.raises(TransactionInProgressException):
        await second
    await first
    assert await cluster.counts() == (1, 1)


@pytest.mark.parametrize("table", [HOME, AWAY])
@pytest.mark.parametrize("step", [OperationCode.PREPARE, OperationCode.DECIDE])
@on_two_tables
async def test_a_split_between_two_steps(cluster, step, table):
    call = cluster.write(*(add(of, name) for of in (HOME, AWAY) for name in NAMES))
    await cluster.stop_before(step, call)

    await cluster.split(table)
    cluster.go_on()
    await call

    assert {await cluster.count(of, name) for of in (HOME, AWAY) for name in NAMES} == {1}
    await cluster.until(cluster.is_at_rest)


@pytest.mark.long
@on_two_tables
async def test_small_updates_of_more_than_a_frame_holds(cluster):
    names = [str(number) for number in range(50)]
    for name in names:
        await cluster.write(put(HOME, name, text={"S": "x" * 400_000}))
    old = {
        "ConditionExpression": "attribute_exists(n)",
        "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
    }

    refused = await codes_of(cluster.write(*(add(HOME, name, **old) for name in names)))
    call = cluster.write(*(add(HOME, name) for name in names))
    await cluster.stop_before(OperationCode.DECIDE, call, skip=1)
    await asyncio.sleep(2)
    assert not cluster.is_at_rest(), "so much is given longer to replicate"
    cluster.go_on()
    await call

    assert refused == ["ConditionalCheckFailed"] * 50
    assert {await cluster.count(HOME, name) for name in names} == {1}


@on_two_tables
async def test_a_primary_whose_clock_is_far_ahead_still_commits(cluster):
    for pod in cluster.pods:
        pod.node.host.stamps.next(int(cluster.clock.now() + 86_400) * 1000)

    await cluster.write(*BOTH)

    assert await cluster.counts() == (1, 1)


PREPARE, DECIDE, FINISH = OperationCode.PREPARE, OperationCode.DECIDE, OperationCode.FINISH
LOCKED_AT, COMMIT_TIME = 2**62, 2**62 + 1
LOST, NOT_BEGUN = InternalServerError("no answer"), ServiceUnavailable("no leader")


def action_in(identifier):
    table = SimpleNamespace(indexes=(), global_indexes=())
    return SimpleNamespace(table=table, request=None, key=key_in(identifier), sent={}, size=0)


async def steps_with(errors):
    """Write to two partitions, of which each step in `errors` fails once. Return what was sent."""

    def answer(code, _identifier, _body):
        if code in errors:
            raise errors.pop(code)
        stamp = LOCKED_AT if code is PREPARE else COMMIT_TIME
        return orjson.dumps(Verdict(Outcome.DONE, stamp, [{}]))

    calls = ScriptedCalls(answer)
    actions = [action_in(each) for each in (2, 1)]
    await asyncio.gather((Coordinator(calls).write(actions, None)), return_exceptions=True)
    await asyncio.sleep(1)
    return calls.sent


@pytest.mark.parametrize(
    "errors, steps",
    [
        ({}, [PREPARE, DECIDE, COMMIT_TIME]),
        ({DECIDE: LOST}, [PREPARE, DECIDE]),
        ({DECIDE: NOT_BEGUN}, [PREPARE, DECIDE, ABORTED]),
        ({PREPARE: LOST}, [PREPARE, ABORTED, PREPARE, DECIDE, COMMIT_TIME]),
        ({PREPARE: NOT_BEGUN}, [PREPARE, ABORTED]),
    ],
)
@in_virtual_time
async def test_locks_are_aborted_only_if_their_attempt_was_surely_not_committed(errors, steps):
    """A finish is shown by its resolution."""
    sent = await steps_with(dict(errors))

    shown = [
        read_finishes(body)[0].resolution if code is FINISH else code for code, _, body in sent
    ]
    assert shown == steps


@in_virtual_time
async def test_the_primary_is_the_least_key_and_hears_where_and_when_the_locks_were_taken():
    _, (_, identifier, body), _ = await steps_with({})

    _, anchors, stamp, all_agree = orjson.loads(body)["votes"]
    assert (identifier, anchors, stamp, all_agree) == (1, [key_in(2)[:12].hex()], LOCKED_AT, True)


@in_virtual_time
async def test_an_idle_gateway_ends_its_locks_without_waiting_for_other_commits():
    def slowly(*_):
        asyncio.get_running_loop().jumping.now += 0.1
        return orjson.dumps(Verdict(Outcome.DONE, COMMIT_TIME, [{}]))

    coordinator = Coordinator(calls := ScriptedCalls(slowly))

    for tables in ((1, 2), (3, 4)):
        actions = [action_in(each) for each in tables]
        await coordinator.write(actions, None)
    await asyncio.sleep(2 * PIGGYBACK_SECONDS_MIN)

    assert [code for code, _, _ in calls.sent] == [PREPARE, DECIDE, FINISH] * 2


@in_virtual_time
async def test_two_gateways_that_begin_at_one_moment_have_attempts_of_their_own():
    attempts = set()
    for chance in (0.25, 0.5):
        calls = ScriptedCalls(lambda *_: orjson.dumps(Verdict(Outcome.DONE, COMMIT_TIME, [{}])))
        calls.chance, calls.clock.now = lambda chance=chance: chance, float
        await Coordinator(calls).write([action_in(1)], None)
        attempts.add(orjson.loads(calls.sent[0][2])["attempt"][0])

    assert len(attempts) == 2


TWO_ITEMS = [action_in(each) for each in (2, 1)]


def voting(*outcomes):
    """Prepares and decisions get these outcomes in turn, and then DONE."""
    left = list(outcomes)
    return ScriptedCalls(
        lambda code, *_: orjson.dumps(
            Verdict(left.pop(0) if left and code is not FINISH else Outcome.DONE, 5, [{}])
        )
    )


@pytest.mark.parametrize(
    "outcomes, sent, is_replayed",
    [
        ([Outcome.WAIT], [(PREPARE, 2), (PREPARE, 2), (DECIDE, 1)], False),
        (
            [Outcome.DONE, Outcome.TOO_LARGE],
            [(PREPARE, 2), (DECIDE, 1), (PREPARE, 1), (DECIDE, 1)],
            False,
        ),
        ([Outcome.DONE, Outcome.REPLAYED], [(PREPARE, 2), (DECIDE, 1), (FINISH, 2)], True),
    ],
)
@in_virtual_time
async def test_each_verdict_is_followed_by_its_step(outcomes, sent, is_replayed):
    calls = voting(*outcomes)
    written = await Coordinator(calls).write(TWO_ITEMS, None)
    assert ([each[:2] for each in calls.sent], written.replayed) == (sent, is_replayed)


@in_virtual_time
async def test_an_attempt_carries_the_clients_token_the_time_and_its_chance():
    calls, token = voting(), (b"t" * 16, b"f" * 16)
    calls.chance, began = lambda: 0.5, stamp_at(int(calls.clock.now() * 1000))
    await Coordinator(calls).write(TWO_ITEMS, token)
    sent = Attempt(*map(bytes.fromhex, orjson.loads(calls.sent[0][2])["attempt"]))
    assert sent == (steps.attempt_id(began, 2**52, 1), key_in(1)[:12], *token)


@in_virtual_time
async def test_steps_get_the_time_that_is_left_and_no_attempt_begins_after_it():
    calls, allowed = voting(*[Outcome.GIVEN_UP] * 3), []
    send = calls.send
    calls.clock = SimpleNamespace(now=float, monotonic=lambda: len(allowed) * TOTAL_SECONDS_MAX / 2)
    calls.send = lambda *given, **named: allowed.append(named["seconds"]) or send(*given, **named)
    with pytest.raises(ServiceUnavailable, match=TOO_SLOW):
        await Coordinator(calls).write(TWO_ITEMS[:1], None)
    assert allowed == [TOTAL_SECONDS_MAX, TOTAL_SECONDS_MAX / 2]


@in_virtual_time
async def test_attempts_that_fail_at_once_go_on_at_a_pace_until_the_time_is_up():
    calls = voting(*[Outcome.GIVEN_UP] * 1_000)
    began = calls.clock.monotonic()
    with pytest.raises(ServiceUnavailable, match=TOO_SLOW):
        await Coordinator(calls).write(TWO_ITEMS[:1], None)
    assert calls.clock.monotonic() - began == pytest.approx(TOTAL_SECONDS_MAX, abs=0.5)
    assert len(calls.sent) < 50


@in_virtual_time
async def test_a_quick_commit_is_finished_soon_though_another_is_under_way():
    await asyncio.sleep(100)
    calls = voting()
    coordinator, answer, calls.answer = Coordinator(calls), calls.answer, lambda *_: Pending()
    coordinator.write(TWO_ITEMS, None)
    await asyncio.sleep(0.01)
    calls.answer = answer
    await coordinator.write(TWO_ITEMS, None)
    await asyncio.sleep(2 * PIGGYBACK_SECONDS_MIN)
    assert calls.sent[-1][0] is FINISH


@in_virtual_time
async def test_a_vote_that_lacks_an_actions_answer_commits_nothing():
    calls = ScriptedCalls(lambda *_: orjson.dumps(Verdict(Outcome.DONE, 5, [])))
    await asyncio.gather((Coordinator(calls).write(TWO_ITEMS, None)), return_exceptions=True)
    assert [each[0] for each in calls.sent] == [PREPARE]


A, B, C = (put_action(music(at), name) for at, name in enumerate("abc", 1))
TOKEN = b"t" * 16, b"f" * 16
FALSE = Verdict(Outcome.CANCELLED, 5, reasons=[{"Code": "ConditionalCheckFailed"}])
MISMATCH = IdempotentParameterMismatchException("another request")


@pytest.mark.parametrize(
    "script, error, then",
    [
        ([("claim", Outcome.IN_PROGRESS)], TransactionInProgressException, ["abort 2"]),
        ([("claim", Outcome.CANCELLED)], None, ["decide a"]),
        ([("claim", NOT_BEGUN)], ServiceUnavailable, ["abort 2"]),
        ([("claim", MISMATCH), ("prepare b", NOT_BEGUN)], type(MISMATCH), ["abort 2"]),
        ([("prepare b", NOT_BEGUN)], ServiceUnavailable, ["abort 2", "abort home"]),
        ([("claim", LOST)], None, ["abort 2", "abort home", "claim", "prepare b", "decide a"]),
        ([("decide a", FALSE)], TransactionCanceledException, ["decide a", "cancel 2"]),
    ],
)
@in_virtual_time
async def test_a_gateway_ends_a_claim_only_if_it_may_be_held_and_has_no_decision(
    script, error, then
):
    calls = VotingPartitions(*script)

    (told,) = await asyncio.gather(Coordinator(calls).write([A, B], TOKEN), return_exceptions=True)

    assert calls.names == ["claim", "prepare b", *then]
    assert isinstance(told, error or tuple)


@pytest.mark.parametrize(
    "script, all_agree, anchors",
    [([], True, 2), ([("claim", Outcome.CANCELLED)], False, 1), ([("prepare b", FALSE)], False, 1)],
)
@in_virtual_time
async def test_the_primary_hears_of_a_refusal_by_the_home_or_an_item(script, all_agree, anchors):
    calls = VotingPartitions(*script)

    await Coordinator(calls).write([A, B], TOKEN)

    votes = calls.steps[2].votes
    assert (votes.all_agree, len(votes.anchors), votes.is_replay) == (all_agree, anchors, False)


@pytest.mark.parametrize("receipt", [[{"units": 1}, {"units": 2}], []])
@in_virtual_time
async def test_a_token_that_its_home_knows_is_replayed_whatever_the_items_say(receipt):
    replay = Verdict(Outcome.REPLAYED, 5, receipt)
    calls = VotingPartitions(("claim", replay), ("prepare b", NOT_BEGUN), ("decide", replay))

    answers, is_replayed = await Coordinator(calls).write([A, B], TOKEN)

    assert calls.names == ["claim", "prepare b", "decide", "abort 2"]
    assert calls.steps[2].votes.is_replay and not calls.steps[2].votes.all_agree
    assert is_replayed and len(answers) == 2 and (answers == receipt or not receipt)


@in_virtual_time
async def test_every_attempt_tells_the_home_when_the_call_began_and_the_primary_when_it_claimed():
    call, claimed = Invocation(b"n" * 16, 7, True), Verdict(Outcome.DONE, 9)
    calls = VotingPartitions(("claim", claimed), ("decide a", Outcome.GIVEN_UP))
    began = stamp_at(int(calls.clock.now() * 1000))

    await Coordinator(calls).write([A], TOKEN, call)

    first, decision, _, second, _ = (each.votes for each in calls.steps)
    assert (first.called_at, second.called_at, decision.stamp) == (began, began, 9)
    assert first.invocation == second.invocation == decision.invocation == call


@in_virtual_time
async def test_items_that_another_call_with_the_token_keeps_holding_are_in_progress():
    calls = VotingPartitions(*[("prepare b", Outcome.WAIT)] * 99, takes=0)

    with pytest.raises(TransactionInProgressException):
        await Coordinator(calls).write([A, B], TOKEN)

    assert calls.names == ["claim", *["prepare b"] * SAME_TOKEN_TRIES_MAX, "abort home"]
    assert calls.steps[-1].at > 0.4


@pytest.mark.parametrize("hindrance", [Outcome.WAIT, Scattered()])
@in_virtual_time
async def test_items_that_cannot_share_the_decision_are_locked_and_not_as_the_only_ones(hindrance):
    calls = VotingPartitions(("decide a", hindrance))

    await Coordinator(calls).write([A, B], None)

    assert calls.names == ["prepare b", "decide a", "prepare a", "decide"]
    assert [each.is_alone for each in calls.steps] == [True, False, False, False]
    assert calls.steps[-1].votes.answers == [{"of": "a"}, {"of": "b"}]


@pytest.mark.parametrize("actions, are_alone", [([A], [True]), ([A, B, C], [False] * 3)])
@in_virtual_time
async def test_a_step_says_whether_its_attempt_locks_other_items(actions, are_alone):
    calls = VotingPartitions()
    await Coordinator(calls).write(actions, None)
    assert [each.is_alone for each in calls.steps] == are_alone


@in_virtual_time
async def test_only_the_first_attempts_follow_without_a_pause():
    calls = VotingPartitions(*[("decide a", Outcome.GIVEN_UP)] * PROMPT_ATTEMPTS, takes=0)
    await Coordinator(calls).write([A], None)
    assert [round(each.at, 2) for each in calls.steps] == [0] * PROMPT_ATTEMPTS + [PAUSE_SECONDS]


@pytest.mark.parametrize("is_contended, delay", [(True, 0), (False, PIGGYBACK_SECONDS_MIN)])
@in_virtual_time
async def test_locks_for_which_others_may_wait_are_ended_at_once(is_contended, delay):
    vote = Verdict(Outcome.DONE, 5, [{}], is_contended=is_contended)
    calls = VotingPartitions(("prepare b", vote), takes=0)

    await Coordinator(calls).write([A, B, C], None)
    await asyncio.sleep(1)

    assert [each[:2] for each in calls.steps[3:]] == [("commit 2", delay), ("commit 3", delay)]


@pytest.mark.parametrize("outcome", [Outcome.DONE, Outcome.REPLAYED])
@pytest.mark.parametrize("starts", [(), (0,)], ids=["unknown partition", "known partition"])
@in_virtual_time
async def test_a_gateway_notes_which_index_keys_its_commit_may_have_changed(outcome, starts):
    actions, noted = [put_action(INDEXED, "i"), put_action(music(9), "j")], []
    calls = VotingPartitions(
        ("prepare j", Verdict(Outcome.DONE, 5, [{}], index_keys=["02"])),
        ("decide i", Verdict(outcome, 5, [{}, {}], index_keys=["01"])),
    )
    calls.recent = SimpleNamespace(
        index_keys=SimpleNamespace(note=lambda *it: noted.append(it[:2]))
    )
    for start in starts:
        whole = SimpleNamespace(start=start)
        calls.view.partition_of = lambda of, _, whole=whole: SimpleNamespace(
            partition_id=of, range_epoch=1, range=whole
        )

    await Coordinator(calls).write(actions, None)

    of_i, of_j = ((*starts, hash_of(each.key)) for each in actions)
    if outcome is Outcome.DONE:
        assert noted == [([b"\2"], of_j), ([b"\1"], of_i)]
    else:
        assert noted == [(index_keys.any_keys(INDEXED), of_i), ([], of_j)]


@in_virtual_time
async def test_a_table_that_is_undeleted_amid_a_transaction_is_neither_written_nor_read():
    calls = VotingPartitions()
    written = Coordinator(calls).write([A, B], None)
    calls.view.undeletion_flags[2] = 16
    with pytest.raises(ServiceUnavailable, match="undeleted"):
        await written
    assert calls.names == ["prepare b", "abort 2"]

    reading = ScriptedCalls(lambda *_: b"[[1,\nnull\n,0]]")
    reading.view = calls.view
    with pytest.raises(ServiceUnavailable, match="undeleted"):
        await Coordinator(reading).read([(B.table, B.key)])


@pytest.mark.parametrize("quick", [["prepare b"], ["prepare b", "decide a", "abort 2"]])
@in_virtual_time
async def test_large_stored_items_get_a_slow_attempt_with_time_for_each_action(quick):
    calls = VotingPartitions((quick[:2][-1], Outcome.TOO_SLOW), takes=1)

    await Coordinator(calls).write([A, B], None)

    assert calls.names == [*quick, "prepare a", "prepare b", "decide", "commit 1", "commit 2"]
    slow = calls.steps[len(quick) :]
    assert [round(each.seconds) for each in slow] == [15, 14, 13, 12, 12]
    assert slow[0].attempt.lock_seconds == 15
