"""Who may answer what: leaders, followers, and partitions that hold another range."""

from __future__ import annotations

import asyncio
import copy
import itertools
from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.partitions.changes import describe_body, split_body
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.engine.transactions.messages import step_body
from stator_core.errors import (
    ServiceUnavailable,
    ValidationException,
)
from stator_core.model.feeds.index_entries import BatchRefused
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.formats.transaction_format import lock_write
from stator_core.raft.messages import NORMAL, AppendEntries, Entry, Heartbeat
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import refused_error
from stator_node.engine.commit import raft_commit
from stator_node.engine.commit.request_steps import MoreSteps
from stator_node.engine.commit.storage_errors import StorageError
from stator_node.engine.disk_reads.misses import NotInMemory
from stator_node.engine.storage_node.requests import partition_requests
from stator_node.engine.storage_node.requests.partition_requests import (
    AGE_MILLISECONDS_MAX,
    LARGE_ANSWER_BYTES,
    AskAnother,
    RequestKinds,
)
from stator_node.engine.transport.frame_format import (
    CAUGHT_UP,
    CURRENT,
    EVENTUAL,
    UNDELETIONS_SHIFT,
    Status,
)
from stator_node.interfaces import StorageFailed
from stator_node.pending import Pending, as_pending
from stator_node.scheduler import running_scheduler
from support import virtual_hosts
from support.engine.held_commit import lock_on
from support.engine.lone_pod import (
    HALF,
    HIGH,
    LEASE_SECONDS,
    LOW,
    TABLE,
    answer_with,
    on_lone_pod,
    settled,
    status,
    stored_key,
)
from support.engine.partition_states import INDEXED
from support.engine.scripted_links import partition
from support.small_cluster import SmallCluster

PUT = {"TableName": "Music", "Item": {"pk": {"S": "a"}}}
GET = {"TableName": "Music", "Key": {"pk": {"S": "a"}}, "ConsistentRead": True}


def test_a_follower_redirects_writes_and_strong_reads_and_serves_eventual_ones() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.execute("PutItem", **PUT)
            leader = cluster.leader()
            follower = next(pod for pod in cluster.pods if pod is not leader)
            for code, body in ((OperationCode.PUT_ITEM, PUT), (OperationCode.GET_ITEM, GET)):
                answer = await cluster.ask(follower.node_id, 1, code, body)
                assert answer.status is Status.REDIRECT
                assert orjson.loads(answer.body)["leader"] == leader.node_id
            applied = leader.partitions[1].log.applied
            await cluster.until(lambda: follower.partitions[1].log.applied >= applied)
            read = await cluster.links.request(
                follower.node_id, 1, OperationCode.GET_ITEM, EVENTUAL, orjson.dumps(GET), 5.0
            )
            assert read.status is Status.RESULT
            assert orjson.loads(read.body) == {"Item": PUT["Item"]}

    virtual_hosts.run(run())


def test_a_key_outside_the_range_is_redirected_and_not_written() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            body = {"at_hash": f"{1 << 63:017x}", "child_id": 2}
            await cluster.ask(leader.node_id, 1, OperationCode.SPLIT, body)
            await cluster.until(lambda: cluster.has_leader(2))
            answers = set()
            for number in range(20):
                put = {"TableName": "Music", "Item": {"pk": {"S": f"key-{number}"}}}
                answer = await cluster.ask(leader.node_id, 1, OperationCode.PUT_ITEM, put)
                answers.add(answer.status)
            assert answers == {Status.RESULT, Status.REDIRECT}
            read = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert 0 < read["Count"] < 20

    virtual_hosts.run(run())


def test_writes_are_refused_and_not_piled_up_while_a_disk_hangs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(raft_commit, "WAITING_BYTES_MAX", 3_000_000)

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            commit = cluster.leader().partitions[1].commit
            value = {"S": "x" * 390_000}
            puts = [
                cluster.ask(
                    cluster.leader().node_id,
                    1,
                    OperationCode.PUT_ITEM,
                    {"TableName": "Music", "Item": {"pk": {"S": f"{number}"}, "v": value}},
                )
                for number in range(20)
            ]
            with monkeypatch.context() as hung:
                hung.setattr(commit, "take", lambda: None)
                asked = [asyncio.ensure_future(put) for put in puts]
                await cluster.until(lambda: sum(each.done() for each in asked) > 10)
                refused = [each.result() for each in asked if each.done()]
            assert {answer.status for answer in refused} == {Status.REFUSED}
            assert isinstance(refused_error(refused[0].body), ServiceUnavailable)
            commit._propose_soon()
            answers = [await each for each in asked]
            assert {answer.status for answer in answers} == {Status.REFUSED, Status.RESULT}
            await cluster.execute("PutItem", **PUT)

    virtual_hosts.run(run())


@on_lone_pod
async def test_an_unknown_partition_is_unavailable(pod):
    assert status(pod.put(partition_id=99)) is Status.UNAVAILABLE


@pytest.mark.parametrize("is_deposed, answer", [(False, Status.RESULT), (True, Status.REDIRECT)])
@on_lone_pod
async def test_without_a_lease_a_strong_read_waits_for_a_quorum(pod, is_deposed, answer):
    pod.is_answering = False
    assert status(pod.get()) is Status.RESULT
    await asyncio.sleep(LEASE_SECONDS)

    read = pod.get()
    await settled()
    assert status(read) is None
    if is_deposed:
        pod.depose()
    await pod.answer_again()

    assert status(read) is answer


@on_lone_pod
async def test_without_a_lease_a_failed_condition_waits_for_a_quorum_too(pod):
    pod.is_answering = False
    await asyncio.sleep(LEASE_SECONDS)

    refused = pod.put(ConditionExpression="attribute_exists(pk)")
    await settled()
    assert status(refused) is None
    await pod.answer_again()

    assert status(refused) is Status.REFUSED


@on_lone_pod
async def test_a_read_that_waits_during_a_split_is_not_answered_for_the_half_that_has_gone(pod):
    pod.is_answering = False
    pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
    await asyncio.sleep(LEASE_SECONDS / 10)

    reads = [pod.get(name) for name in (LOW, HIGH)]
    await settled()
    assert [*map(status, reads)] == [None, None]
    await pod.answer_again()

    assert [*map(status, reads)] == [Status.RESULT, Status.REDIRECT]


@on_lone_pod
async def test_a_frozen_partition_answers_no_strong_read_not_even_one_that_waited(pod):
    await pod.split()
    pod.is_answering = False
    pod.ask(OperationCode.FREEZE, {"left": [1, pod.hosted.state.descriptor.range_epoch]}, 2)
    await settled()

    waited = pod.get(HIGH, 2)
    await pod.answer_again()

    answers = waited, pod.get(HIGH, 2), pod.put(HIGH, 2)
    assert [*map(status, answers)] == [Status.UNAVAILABLE] * 3


@pytest.mark.parametrize("paused", ["rebuilding", "stopped", "lacks_room"])
@on_lone_pod
async def test_a_paused_replica_answers_not_even_eventual_reads(pod, paused):
    setattr(pod.hosted, paused, True)

    assert status(pod.get(flags=EVENTUAL)) is Status.UNAVAILABLE


@on_lone_pod
async def test_a_replica_that_may_be_behind_answers_only_who_accepts_that(pod):
    pod.depose()
    await settled()

    assert status(pod.get(flags=EVENTUAL | CURRENT)) is Status.UNAVAILABLE
    assert status(pod.get(flags=EVENTUAL)) is Status.RESULT


@on_lone_pod
async def test_a_leader_that_is_unsure_of_the_time_reads_and_does_not_write(pod):
    pod.host.knows_time = False
    assert (status(pod.put()), status(pod.get())) == (Status.UNAVAILABLE, Status.RESULT)

    pod.host.knows_time, pod.host.doubts_time = True, lambda: True
    assert (status(pod.put()), status(pod.get())) == (Status.UNAVAILABLE, Status.RESULT)


@on_lone_pod
async def test_a_write_that_may_be_in_a_peers_log_is_never_called_safe_to_retry(pod):
    pod.is_answering = False
    write = pod.put()
    await settled()

    pod.hosted.resign()

    assert status(write) is Status.UNKNOWN


def answer_to(pod, code, error, flags=0):
    """The status of a request whose operation raises this error."""

    def fail(_body):
        raise error

    pod.node.items._of(pod.hosted)[1][code] = fail
    return status(pod.ask(code, b"", flags=flags))


@on_lone_pod
async def test_a_failed_request_may_go_to_another_replica_only_if_nothing_was_begun(pod):
    failing, damaged = (StorageError("disk", each) for each in (None, ValueError("checksum")))
    pod.host.on_damage = (reported := []).append

    assert answer_to(pod, OperationCode.PUT_ITEM, failing) is Status.UNAVAILABLE
    assert answer_to(pod, OperationCode.BATCH_WRITE_ITEM, failing) is Status.UNKNOWN
    assert answer_to(pod, OperationCode.PUT_ITEM, RuntimeError("a bug")) is Status.REFUSED
    assert pod.host.is_whole
    assert answer_to(pod, OperationCode.GET_ITEM, damaged) is Status.UNAVAILABLE
    assert not pod.host.is_whole and reported == [damaged.damage]


@on_lone_pod
async def test_a_follower_leaves_it_to_the_leader_to_call_a_read_invalid(pod):
    asked = OperationCode.QUERY, ValidationException("no such index"), EVENTUAL
    assert answer_to(pod, *asked) is Status.REFUSED

    pod.depose()

    assert answer_to(pod, *asked) is Status.UNAVAILABLE


@on_lone_pod
async def test_a_strong_tables_items_are_read_only_after_its_log_of_regions(pod):
    strong, caught_up = copy.copy(TABLE), Pending()
    object.__setattr__(strong, "strong", "a log")
    pod.hosted.state = replace(pod.hosted.state, table=strong)
    log = SimpleNamespace(catch_up=lambda _: caught_up)
    pod.node.items._of(pod.hosted)[3].strong_items = log

    read = pod.get()
    assert status(read) is None
    assert status(pod.ask(OperationCode.AWAITED_TABLES, [])) is Status.RESULT
    caught_up.resolve(True)
    assert status(read) is Status.RESULT

    def refuse(_table):
        raise ServiceUnavailable("the other Regions are away")

    log.catch_up = refuse
    assert status(pod.get()) is Status.REFUSED


@on_lone_pod
async def test_a_client_is_served_where_its_key_is_and_does_not_count_as_background(pod):
    pod.host.keys, begun = SimpleNamespace(refusal=lambda _: None), []
    pod.node.items.disk_reads = SimpleNamespace(
        is_watching=True,
        begin=lambda: begun.append("client"),
        begin_background=lambda: begun.append("background"),
    )

    assert (status(pod.get()), begun) == (Status.RESULT, ["client"])
    pod.host.keys = None


@on_lone_pod
async def test_a_replica_that_is_absent_blank_or_stopped_answers_nothing(pod):
    pod.host.lifecycle.begin_empty(5, 1)
    pod.hosted.stopped, pod.host.keys = True, SimpleNamespace(refusal=lambda _: None)
    assert {status(pod.get(LOW, each, EVENTUAL)) for each in (1, 5, 9)} == {Status.UNAVAILABLE}
    assert {status(pod.ask(OperationCode.FINISH, b"", it)) for it in (5, 9)} == {Status.UNAVAILABLE}


@on_lone_pod
async def test_only_a_read_can_be_eventual_and_its_operation_knows_that(pod):
    seen = []
    for code in (OperationCode.GET_ITEM, OperationCode.PUT_ITEM):
        answer_with(pod, code, lambda guard: seen.append(guard.is_eventual))
    pod.get()
    pod.depose()
    pod.get(flags=EVENTUAL)
    assert status(pod.ask(OperationCode.PUT_ITEM, PUT, flags=EVENTUAL)) is Status.REDIRECT
    assert seen == [False, True]


@on_lone_pod
async def test_a_code_cannot_be_registered_twice(pod):
    with pytest.raises(ValueError, match=str(int(OperationCode.PUT_ITEM))):
        pod.node.items.register(RequestKinds(None, writes=[OperationCode.PUT_ITEM]))


@on_lone_pod
async def test_without_its_key_a_leader_refuses_only_clients_and_hands_over_now_and_then(
    pod, monkeypatch
):
    monkeypatch.setattr(partition_requests, "key_refusal", lambda *_: ServiceUnavailable("no key"))
    monkeypatch.setattr(partition_requests, "HAND_OVER_MILLISECONDS", 20)
    pod.host.keys, executed = SimpleNamespace(refusal=lambda _: "locked"), []
    pod.hosted.hand_over = (offers := []).append
    for code in (OperationCode.PUT_ITEM, OperationCode.FINISH):
        answer_with(pod, code, executed.append)
    for count in (1, 1, 2, 2):
        assert (status(pod.put()), len(offers)) == (Status.UNAVAILABLE, count)
        await settled()
    assert status(pod.ask(OperationCode.FINISH, b"")) is Status.RESULT and len(executed) == 1
    pod.depose()
    assert (status(pod.put()), len(offers)) == (Status.UNAVAILABLE, 2)


@on_lone_pod
async def test_a_late_index_throttles_writes_but_a_transaction_gives_its_own_reasons(pod):
    pod.hosted.state = replace(pod.hosted.state, table=INDEXED)
    pod.node.items._feeder.late = lambda *_: INDEXED.global_indexes[0]
    answer_with(pod, OperationCode.PREPARE, lambda _: None)
    assert b"IndexWriteKeyRange" in pod.put().result().body
    assert status(pod.ask(OperationCode.PREPARE, b"")) is Status.RESULT


@pytest.mark.parametrize(
    "name, flags, is_settled, answer, asks",
    [
        ("GET_ITEM", EVENTUAL, False, Status.RESULT, 0),
        ("GET_ITEM", 0, True, Status.RESULT, 1),
        ("GET_ITEM", 0, False, Status.UNAVAILABLE, 1),
        ("PUT_ITEM", 0, False, Status.REFUSED, 1),
        ("PREPARE", 0, False, Status.RESULT, 1),
        ("READ_TOGETHER", 0, False, Status.RESULT, 1),
    ],
)
@on_lone_pod
async def test_a_request_that_meets_a_lock_asks_its_primary_once(
    pod, name, flags, is_settled, answer, asks
):
    key, asked = stored_key(LOW), []
    pod.store.write([lock_write(lock_on(key))], sync=True)
    pod.hosted.commit.open.locks[key] = False
    pod.node.items._lock_resolver.settle = lambda it: asked.append(it) or as_pending(is_settled)
    answer_with(pod, OperationCode[name], lambda guard: guard.check(key))
    body = step_body(lock_on(key).attempt) if name == "PREPARE" else b""
    assert (status(pod.ask(OperationCode[name], body, flags=flags)), len(asked)) == (answer, asks)


@pytest.mark.parametrize(
    "name, fails", [("GET_ITEM", False), ("GET_ITEM", True), ("INDEX_WRITE", False)]
)
@on_lone_pod
async def test_a_request_waits_for_the_disk_once_and_keeps_its_flags(pod, name, fails):
    loading, loads = Pending(), []
    disk = pod.node.items.disk_reads = SimpleNamespace(
        is_watching=name == "GET_ITEM", is_checking=False
    )
    disk.begin = disk.begin_background = lambda: setattr(disk, "is_checking", True)
    disk.load = lambda *_, is_background: loads.append(is_background) or loading

    def read(guard):
        if disk.is_checking:
            raise NotInMemory([])
        assert guard.is_eventual

    answer_with(pod, OperationCode[name], read)
    answer = pod.ask(OperationCode[name], b"", flags=EVENTUAL)
    assert not answer.done and not disk.is_checking
    if fails:
        loading.fail(ServiceUnavailable("too many wait"))
    else:
        loading.resolve(None)
    assert (status(answer), loads) == (
        Status.UNAVAILABLE if fails else Status.RESULT,
        [name == "INDEX_WRITE"],
    )


@on_lone_pod
async def test_a_failure_of_this_replica_alone_lets_the_sender_try_another(pod):
    for error in (BatchRefused(), AskAnother(ServiceUnavailable("later")), StorageFailed("full")):
        assert answer_to(pod, OperationCode.GET_ITEM, error) is Status.UNAVAILABLE


@on_lone_pod
async def test_a_replica_that_replaces_another_is_guarded_by_its_own_range(pod):
    assert status(pod.get(HIGH, flags=EVENTUAL)) is Status.RESULT
    pod.partitions[1] = copy.copy(pod.hosted)
    pod.hosted.state = replace(pod.hosted.state, descriptor=partition(TABLE, 1, 0, HALF))
    assert status(pod.get(HIGH, flags=EVENTUAL)) is Status.REDIRECT


@pytest.mark.parametrize(
    "age, answer",
    [(AGE_MILLISECONDS_MAX, Status.RESULT), (AGE_MILLISECONDS_MAX + 1, Status.UNAVAILABLE)],
)
@on_lone_pod
async def test_an_eventual_read_may_be_exactly_as_old_as_the_limit(pod, age, answer):
    pod.node.items._age_of = lambda _: age
    assert status(pod.get(flags=EVENTUAL | CURRENT)) is answer


@on_lone_pod
async def test_no_key_is_checked_for_locks_while_there_are_none(pod):
    checks = []
    answer_with(pod, OperationCode.PUT_ITEM, lambda guard: checks.append(guard.locks))
    pod.put()
    assert checks == [None]


@on_lone_pod
async def test_an_undeleted_table_refuses_a_nameless_request_that_was_meant_for_the_former(pod):
    undeleted = copy.copy(TABLE)
    object.__setattr__(undeleted, "undeletion", SimpleNamespace(count=1))
    answer_with(pod, OperationCode.PLAIN_GET, lambda _: None)
    flags = 0, 1 << UNDELETIONS_SHIFT
    answers = lambda: [status(pod.ask(OperationCode.PLAIN_GET, b"", flags=it)) for it in flags]
    assert answers() == [Status.RESULT] * 2

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pod.hosted, "state", replace(pod.hosted.state, table=undeleted))
        assert answers() == [Status.UNAVAILABLE, Status.RESULT]


@on_lone_pod
async def test_a_follower_answers_a_diverted_read_only_if_it_has_applied_all_it_has(pod):
    term, last, diverted = pod.hosted.raft.term, pod.hosted.raft.last_index, []
    pod.hosted.note_diverted_read = lambda: diverted.append(True)
    answers = lambda: [status(pod.get(flags=EVENTUAL | it)) for it in (0, CAUGHT_UP)]
    pod.receive(
        AppendEntries(3, 1, term + 1, last, term, [Entry(last + 1, term + 1, NORMAL, b"")], last, 0)
    )
    await settled()
    assert (answers(), diverted) == ([Status.RESULT, Status.REDIRECT], [])

    pod.receive(Heartbeat(3, 1, term + 1, last + 1, 0))
    await settled()
    assert (answers(), diverted) == ([Status.RESULT] * 2, [True])


@on_lone_pod
async def test_a_diverted_read_waits_for_a_leaders_first_entry_but_not_for_later_writes(pod):
    answer = lambda: status(pod.get(flags=EVENTUAL | CAUGHT_UP))
    pod.is_answering = False
    pod.put()
    await settled()
    assert answer() is Status.RESULT

    pod.hosted.raft.state.term_start = pod.hosted.raft.last_index
    assert answer() is Status.REDIRECT
    pod.hosted.resign()
    assert answer() is Status.RESULT, "no leader is known that could do better"


@on_lone_pod
async def test_only_an_eventual_read_makes_a_replica_apply_what_it_has_kept_back(pod):
    pod.host.apply_deferred = (applied := []).append
    pod.get()
    pod.get(flags=CURRENT)
    assert applied == []
    pod.get(flags=EVENTUAL)
    assert applied == [pod.hosted]


@on_lone_pod
async def test_a_request_for_a_quiet_followers_leader_makes_it_watch_that_leader(pod):
    pod.depose()
    await settled()
    pod.host.keep_time = (timed := []).append
    assert (status(pod.put()), timed) == (Status.REDIRECT, [])

    pod.hosted.raft.state.quiesced = True

    assert (status(pod.put()), timed) == (Status.REDIRECT, [pod.hosted])
    assert not pod.hosted.raft.quiesced


@pytest.mark.parametrize(
    "name, table, size, waiting",
    [
        ("INDEX_WRITE", TABLE, 0, ["INDEX_WRITE"]),
        ("FINISH", INDEXED, 0, ["FINISH"]),
        ("FINISH", TABLE, 0, []),
        ("GET_ITEM", TABLE, LARGE_ANSWER_BYTES + 1, ["GET_ITEM"]),
        ("GET_ITEM", TABLE, LARGE_ANSWER_BYTES, []),
    ],
)
@on_lone_pod
async def test_a_heavy_request_makes_only_its_own_kind_wait_for_the_next_iteration(
    pod, name, table, size, waiting
):
    operations = pod.node.items._of(pod.hosted)[1]
    pod.hosted.state = replace(pod.hosted.state, table=table)
    running_scheduler().cpu_time = itertools.count(step=0.01).__next__
    names = "INDEX_WRITE", "FINISH", "GET_ITEM", "PUT_ITEM"
    operations |= {OperationCode[each]: lambda _: bytes(size) for each in names}
    assert pod.ask(OperationCode[name], b"").done

    answers = {each: pod.ask(OperationCode[each], b"") for each in names}

    assert [each for each in names if not answers[each].done] == waiting
    await settled()
    assert {*map(status, answers.values())} == {Status.RESULT}


@on_lone_pod
async def test_a_request_in_steps_goes_on_later_and_looks_at_the_disk_only_in_its_first(pod):
    disk = pod.node.items.disk_reads = SimpleNamespace(is_watching=True, is_checking=False)
    disk.begin, seen = lambda: setattr(disk, "is_checking", True), []

    def step(guard):
        seen.append((disk.is_checking, guard.is_eventual))
        if len(seen) < 3:
            raise MoreSteps

    answer_with(pod, OperationCode.GET_ITEM, step)
    answer = pod.get(flags=EVENTUAL)
    assert not answer.done
    await settled()

    assert (status(answer), seen) == (Status.RESULT, [(True, True), (False, True), (False, True)])


@on_lone_pod
async def test_a_write_behind_a_proposed_description_is_judged_by_that(pod):
    seen, protected = [], TABLE.changed(deletion_protection=True)
    answer_with(pod, OperationCode.PUT_ITEM, lambda _: seen.append(pod.hosted.state.table))
    pod.hosted.propose_change(EntryKind.DESCRIBE, describe_body(protected, 0))

    write = pod.put()
    await settled()

    assert (status(write), seen) == (Status.RESULT, [protected])


@on_lone_pod
async def test_a_missing_key_does_not_close_the_home_of_all_tables_tokens(pod):
    answer_with(pod, OperationCode.PREPARE, lambda _: None)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pod.host, "keys", SimpleNamespace(refusal=lambda _: "locked"))
        home = replace(pod.hosted.state, table=TABLE.changed(identifier=SYSTEM_IDENTIFIER))
        patch.setattr(pod.hosted, "state", home)
        assert status(pod.ask(OperationCode.PREPARE, b"")) is Status.RESULT


@on_lone_pod
async def test_a_seal_keeps_clients_from_its_tables_items_until_the_revision_is_applied(pod):
    codes = OperationCode.GET_ITEM, OperationCode.READ_CHANGES, OperationCode.FINISH
    for code in codes:
        answer_with(pod, code, lambda _: None)
    seals, revision = pod.host.seals.revisions, pod.hosted.state.table.revision

    for sealed, of_items in ((revision + 1, Status.UNAVAILABLE), (revision, Status.RESULT)):
        seals[TABLE.identifier] = sealed
        assert [status(pod.ask(it, b"")) for it in codes] == [of_items, *[Status.RESULT] * 2]
