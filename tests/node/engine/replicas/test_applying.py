"""What applying an entry stores, and what a replica must know before it serves."""

import asyncio
from dataclasses import replace

from stator_core.clock import stamp_at
from stator_core.model.formats.entry_format import encode_writes
from stator_core.model.formats.transaction_format import lock_write
from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    TimeoutNow,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.held_commit import lock_on
from support.lone_pod import HALF, HIGH, LOW, on_lone_pod, settled, stored_key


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
