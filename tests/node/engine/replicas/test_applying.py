"""What applying an entry stores, and what a replica must know before it serves."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions import changes as partition_changes
from stator_core.engine.partitions.changes import describe_body, trim_body
from stator_core.engine.partitions.merge import merge_body
from stator_core.engine.partitions.state import FeedCursor
from stator_core.model.feeds import expiry
from stator_core.model.formats.change_format import change_key
from stator_core.model.formats.entry_format import EntryKind, encode_change, encode_writes
from stator_core.model.formats.transaction_format import Decision, decision_write, lock_write
from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    Heartbeat,
    TimeoutNow,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.applying import FILLING_ENTRIES_KEPT
from stator_node.engine.storage.log_store import read_replica
from stator_node.engine.transport.frame_format import EVENTUAL, Status
from support.engine.held_commit import lock_on
from support.engine.lone_pod import (
    HALF,
    HIGH,
    LOW,
    STATE,
    TABLE,
    on_lone_pod,
    settled,
    status,
    stored_key,
)
from support.engine.lone_raft import change_of


async def lead_after_another(pod, stamp, *writes):
    """Replica 3 leads for one entry, and hands over."""
    term, last = pod.hosted.raft.term, pod.hosted.raft.last_index
    entries = [Entry(last + 1, term + 1, NORMAL, encode_writes(stamp, writes))]
    pod.receive(AppendEntries(3, 1, term + 1, last, term, entries, last + 1, 0))
    pod.receive(TimeoutNow(3, 1, term + 1))
    await settled()
    assert pod.hosted.may_write


@on_lone_pod
async def test_a_leader_stamps_above_its_predecessor_whose_clock_was_ahead(pod):
    ahead = stamp_at(pod.host.now_milliseconds() + 60_000)
    await lead_after_another(pod, ahead)

    pod.put()
    await settled()

    assert pod.hosted.log.newest_timestamp > ahead


@on_lone_pod
async def test_a_leader_knows_its_predecessors_locks_and_after_a_split_each_half_its_own(pod):
    pod.host.on_open = lambda _: None
    await lead_after_another(pod, 1, *(lock_write(lock_on(stored_key(it))) for it in (LOW, HIGH)))
    assert pod.hosted.commit.open.locks.keys() == {stored_key(LOW), stored_key(HIGH)}

    await pod.split()

    known = [list(pod.partitions[each].commit.open.locks) for each in (1, 2)]
    assert known == [[stored_key(LOW)], [stored_key(HIGH)]]


@on_lone_pod
async def test_a_split_is_stored_with_its_applied_index(pod):
    await pod.split()
    await pod.host.sync.durable()

    await pod.kill()
    await pod.start()

    ranges = [pod.partitions[each].state.descriptor.range for each in (1, 2)]
    assert (ranges[0].end, ranges[1].start) == (HALF, HALF)


@on_lone_pod
async def test_an_applied_change_of_members_is_synced_without_a_further_write(pod):
    pod.is_answering = False
    pod.hosted.raft.propose_change(pod.host.now(), change_of("remove", 3))
    pod.host.process_soon(pod.hosted)
    await settled()

    await pod.answer_again()
    pod.store.lose_power()

    assert read_replica(pod.store, 1).configuration.voters == {1, 2}


@on_lone_pod
async def test_a_freeze_is_reported_only_once_it_would_survive_a_crash(pod):
    await pod.split()
    right, pod.is_answering = pod.partitions[2], False
    pod.ask(OperationCode.FREEZE, {"left": [1, pod.hosted.state.descriptor.range_epoch]}, 2)
    await settled()
    pod.hold_syncs()

    await pod.answer_again()
    assert right.state.frozen_for and not right.applying.is_durably_frozen
    await pod.release_syncs()

    assert right.applying.is_durably_frozen


@on_lone_pod
async def test_the_log_is_kept_for_a_peers_snapshot_but_not_for_ever(pod):
    pod.host.settings = replace(pod.host.settings, log_entries_kept=0, compact_every=1)
    hosted, since = pod.hosted, pod.hosted.log.applied
    hosted.applying.keep_log(3, since, 0.1)

    async def first_after_a_put():
        pod.put()
        raft = hosted.raft
        pod.receive(AppendEntriesResponse(3, 1, raft.term, True, raft.last_index, pod.host.now()))
        await settled()
        return hosted.log.first_index()

    assert [await first_after_a_put() for _ in range(2)] == [since + 1] * 2
    await asyncio.sleep(0.1)
    assert await first_after_a_put() > since + 1


def write_of(key, family="items"):
    return encode_writes(2**62, [(family, key, b"value")])


async def commit_from_another(pod, *bodies):
    """Replica 3 leads term 9, and commits these entries together."""
    log = pod.hosted.raft.state.log
    entries = [
        Entry(index, 9, NORMAL, each) for index, each in enumerate(bodies, log.last_index + 1)
    ]
    pod.receive(
        AppendEntries(3, 1, 9, log.last_index, log.last_term, entries, entries[-1].index, 0)
    )
    pod.receive(Heartbeat(3, 1, 9, entries[-1].index, 0))
    await settled()


@pytest.mark.parametrize("between", [[], [b""]])
@on_lone_pod
async def test_entries_that_commit_together_are_stored_in_one_batch_of_which_features_hear(
    pod, between
):
    batches = []
    pod.hosted.on_stored["test"] = lambda it: batches.append(
        [key for of, key, _ in it if of == "items"]
    )
    await commit_from_another(pod, write_of(b"a"), *between, write_of(b"b"))
    assert batches == [[b"a", b"b"]] and pod.hosted.log.applied == pod.hosted.raft.last_index
    assert not pod.hosted.applying.is_durably_frozen and pod.hosted.held_since is None


@on_lone_pod
async def test_a_leaders_groups_that_commit_together_are_all_stored(pod):
    pod.is_answering = False
    for name in (LOW, HIGH):
        pod.put(name)
        await settled()
    await pod.answer_again()
    assert pod.store.get(stored_key(LOW)) and pod.store.get(stored_key(HIGH))


@pytest.mark.parametrize("is_kept, answer", [(True, Status.RESULT), (False, Status.REDIRECT)])
@on_lone_pod
async def test_a_deposed_leaders_write_is_answered_by_what_the_next_leader_commits(
    pod, is_kept, answer
):
    pod.is_answering, write = False, pod.put()
    await settled()
    last = pod.hosted.raft.last_index - (not is_kept)
    pod.receive(AppendEntries(3, 1, 9, last, 2, [Entry(last + 1, 9, NORMAL, b"")], 0, 0))
    await settled()
    assert status(write) is None
    await commit_from_another(pod, b"")
    assert status(write) is answer


@on_lone_pod
async def test_an_entry_that_must_wait_holds_up_later_ones(pod):
    hosted, is_ready, ends = pod.hosted, False, []

    def applier(_hosted, _stamp, _body, batch):
        batch.when_stored = ends.append if is_ready else None
        return is_ready

    pod.host.appliers[EntryKind.ROLL] = applier
    await commit_from_another(pod, write_of(b"a"), encode_change(EntryKind.ROLL, 2**62, b""))
    since = hosted.held_since
    await commit_from_another(pod, write_of(b"b"))
    assert (hosted.log.applied, hosted.lacks_from) == (3, 4) and hosted.held_since == since > 0

    is_ready = True
    hosted.process()
    assert (hosted.log.applied, hosted.held_since, ends) == (5, None, [4])


@on_lone_pod
async def test_a_change_of_members_is_stored_in_the_descriptor_and_told_to_the_pod(pod):
    pod.host.on_changed = (changed := []).append
    pod.hosted.raft.propose_change(pod.host.now(), change_of("remove", 3))
    await asyncio.sleep(0.03)
    assert read_replica(pod.store, 1).state.descriptor.node_ids == {"n1", "n2"} and changed


@on_lone_pod
async def test_a_trim_deletes_the_records_before_it_also_after_a_crash(pod):
    old, kept = (change_key(1, stamp) for stamp in (4, 5))
    trim = encode_change(EntryKind.TRIM, 2**62, trim_body(5))
    await commit_from_another(pod, write_of(old, "changes"), write_of(kept, "changes"), trim)
    assert pod.store.get_from("changes", old) is None
    pod.store.write([("changes", old, b"value")], sync=True)
    pod.hosted.applying.forget()
    assert [key for key, _ in pod.store.cursor("changes", b"", b"\xff")] == [kept]


@on_lone_pod
async def test_another_attribute_of_expiry_leaves_no_entry_of_the_former(pod, monkeypatch):
    monkeypatch.setattr(partition_changes, "empties_expiries", lambda *_: True)
    start, end = expiry.partition_bounds(1)
    await commit_from_another(pod, write_of(start + b"a", "expiries"))
    described = encode_change(EntryKind.DESCRIBE, 2**62, describe_body(TABLE, 0))
    await commit_from_another(pod, write_of(start + b"b", "expiries"), write_of(b"a"), described)
    assert pod.store.get(b"a") and not list(pod.store.cursor("expiries", start, end))


@pytest.mark.parametrize(
    "record",
    [
        lock_write(lock_on(stored_key(LOW))),
        decision_write(stored_key(LOW)[:12], Decision(bytes(16), 5, [])),
    ],
    ids=["lock", "decision"],
)
@on_lone_pod
async def test_a_leader_has_its_open_records_watched_and_forgets_them_when_deposed(pod, record):
    pod.host.on_open = (watched := []).append
    await lead_after_another(pod, 2**62, record)
    pod.depose()
    await settled()
    assert watched and not (pod.hosted.commit.open.locks or pod.hosted.commit.open.decisions)


@pytest.mark.parametrize("cursors", [(), (FeedCursor("index 4", 0),)])
@on_lone_pod
async def test_only_a_leader_with_feed_consumers_wakes_them(pod, cursors):
    pod.host.on_feed_changed, pod.hosted.state = (
        (woken := []).append,
        replace(STATE, cursors=cursors),
    )
    pod.put()
    await settled()
    await commit_from_another(pod, write_of(b"a"))
    assert len(woken) == len(cursors)


@on_lone_pod
async def test_the_log_is_compacted_at_intervals_and_further_when_room_is_needed(pod):
    pod.host.settings = replace(pod.host.settings, compact_every=30, log_entries_kept=20)
    pod.hosted.applying.keep_log(2, 0, 60)  # The log does not reach back so far, so this is void.
    for count, first in ((28, 2), (1, 12), (29, 12)):
        await commit_from_another(pod, *[b""] * count)
        assert pod.hosted.log.first_index() == first
    pod.hosted.applying.shorten_log()
    assert pod.hosted.log.first_index() == 61 - FILLING_ENTRIES_KEPT


@on_lone_pod
async def test_what_precedes_a_merge_that_must_wait_is_stored(pod, monkeypatch):
    monkeypatch.setattr(
        partition_changes, "apply_change", lambda *_: SimpleNamespace(absorbed=STATE)
    )
    pod.host.lifecycle.absorb = lambda *_: False
    await commit_from_another(
        pod, write_of(b"a"), encode_change(EntryKind.MERGE, 2**62, b""), write_of(b"b")
    )
    assert (pod.store.get(b"a"), pod.store.get(b"b")) == (b"value", None)


@on_lone_pod
async def test_applying_and_compacting_never_wait_for_a_sync(pod):
    pod.host.settings = replace(pod.host.settings, compact_every=1, log_entries_kept=0)
    write, synced = pod.store.write, []
    pod.store.write = lambda operations, *, sync: (
        synced.append(sync) or write(operations, sync=sync)
    )
    await commit_from_another(pod, b"")
    assert pod.hosted.log.first_index() == 4 and set(synced) == {False}


@on_lone_pod
async def test_all_that_is_committed_is_handed_out_though_it_takes_several_readies(pod):
    state = pod.hosted.raft.state
    state.settings, pod.is_answering = replace(state.settings, apply_bytes_max=1), False
    for name in "abc":
        pod.put(name)
        await settled()
    pod.receive(AppendEntriesResponse(2, 1, 2, True, 5, 0))
    pod.hosted.process()
    assert state.log.handed_out == 5


@pytest.mark.parametrize(
    "flags, lacks_room, applied", [(EVENTUAL, False, 3), (EVENTUAL, True, 2), (0, False, 2)]
)
@on_lone_pod
async def test_deferred_writes_are_applied_for_an_eventual_read_if_there_is_room(
    pod, flags, lacks_room, applied
):
    pod.receive(AppendEntries(3, 1, 9, 2, 2, [Entry(3, 9, NORMAL, write_of(b"a"))], 3, 0))
    await settled()
    pod.hosted.lacks_room = lacks_room
    pod.get(flags=flags)
    assert pod.hosted.log.applied == applied


@on_lone_pod
async def test_a_replica_that_has_stopped_acknowledges_nothing_that_was_still_being_written(pod):
    pod.hold_syncs()
    await commit_from_another(pod, write_of(b"a"))
    pod.hosted.stop(read_replica(pod.store, 1))
    pod.sent.clear()
    await pod.release_syncs()
    assert pod.sent == []


@pytest.mark.parametrize("asks, ends", [(True, [3, 4]), (False, [4])])
@on_lone_pod
async def test_a_batch_ends_at_an_entry_that_must_see_the_store_as_of_its_index(pod, asks, ends):
    def applier(_hosted, _stamp, _body, batch):
        batch.when_stored = int if asks else None
        return True

    stored, pod.host.appliers[EntryKind.ROLL] = [], applier
    pod.hosted.on_stored["test"] = lambda _: stored.append(pod.hosted.log.applied)
    await commit_from_another(pod, encode_change(EntryKind.ROLL, 2**62, b""), write_of(b"a"))
    assert stored == ends


@on_lone_pod
async def test_a_write_is_sent_back_once_a_later_term_has_committed_before_its_index(pod):
    pod.is_answering, writes = False, []
    for name in "abc":
        writes.append(pod.put(name))
        await settled()
    pod.receive(AppendEntries(3, 1, 9, 3, 2, [Entry(4, 9, NORMAL, b"")], 0, 0))
    await settled()
    pod.receive(Heartbeat(3, 1, 9, 4, 0))
    await settled()
    assert list(map(status, writes)) == [Status.RESULT, Status.REDIRECT, Status.REDIRECT]


@on_lone_pod
async def test_applying_writes_refuses_no_write_that_waits_behind_them(pod):
    pod.is_answering, first = False, pod.put(LOW)
    await settled()
    pod.receive(AppendEntriesResponse(2, 1, 2, True, 3, 0))
    pod.hosted.process()
    second = pod.put(HIGH)
    pod.hosted.applying.apply()
    assert first.done and not second.done and not pod.hosted.applying.has_only_writes


@on_lone_pod
async def test_the_log_of_a_table_that_is_being_filled_stays_short(pod, monkeypatch):
    monkeypatch.setattr(type(TABLE), "is_being_filled", True)
    await commit_from_another(pod, *[b""] * FILLING_ENTRIES_KEPT)
    assert pod.hosted.log.first_index() == 3


@on_lone_pod
async def test_a_write_of_the_log_may_end_while_the_replica_waits_for_its_snapshot(pod, caplog):
    pod.hold_syncs()
    await commit_from_another(pod, write_of(b"a"))
    pod.hosted.begin_rebuilding(9)
    await pod.release_syncs()
    assert pod.hosted.rebuilding and "could not go on" not in caplog.text


@pytest.mark.parametrize("cause", ["an unknown entry", "a merge with an ended neighbour"])
@on_lone_pod
async def test_a_writer_is_answered_if_a_later_entry_of_its_batch_cannot_be_applied(pod, cause):
    data = b"\xff" * 20
    if cause != "an unknown entry":
        await pod.split()
        right = replace(pod.partitions[2].state, frozen_for=pod.hosted.state.descriptor.generation)
        pod.host.lifecycle.end(pod.partitions[2])
        data = encode_change(EntryKind.MERGE, pod.host.stamps.last + 9, merge_body(right))
    pod.is_answering = False
    answer = pod.put()
    await settled()
    term, last = pod.hosted.raft.term, pod.hosted.raft.last_index

    entries = [Entry(last + 1, term + 1, NORMAL, data)]
    pod.receive(AppendEntries(3, 1, term + 1, last, term, entries, 0, 0))
    await settled()
    pod.receive(Heartbeat(3, 1, term + 1, last + 1, 0))
    await settled()

    assert pod.hosted.stopped or pod.hosted.rebuilding
    assert status(answer) is Status.UNKNOWN
