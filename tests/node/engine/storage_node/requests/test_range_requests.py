"""A step of a merge or a description that does not fit is refused before it enters the log."""

import asyncio
from dataclasses import astuple, replace

import pytest

from stator_core.engine.partitions.changes import describe_body, follow_body
from stator_core.engine.partitions.state import EXPIRIES, FeedCursor, place_key
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys.bounds import bound_text
from stator_core.model.tables import table
from stator_core.model.tables.table import TimeToLive
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.requests import range_requests
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import HALF, HIGH, TABLE, on_lone_pod, settled, status


def is_refused(pod, code, body, partition_id=1):
    raft = pod.partitions[partition_id].raft
    last, answer = raft.last_index, pod.ask(code, body, partition_id)
    assert (status(answer) is Status.RESULT) == (raft.last_index > last)
    return status(answer) is Status.UNAVAILABLE


def left_of(pod):
    return {"left": [1, pod.hosted.state.descriptor.range_epoch]}


@on_lone_pod
async def test_only_a_whole_neighbour_that_is_frozen_for_it_is_taken_over(pod):
    await pod.split()
    assert is_refused(pod, OperationCode.TAKE_OVER, {"right_id": 2})
    assert not is_refused(pod, OperationCode.FREEZE, left_of(pod), 2)
    await settled()

    pod.partitions[2].rebuilding = True
    assert is_refused(pod, OperationCode.TAKE_OVER, {"right_id": 2})
    pod.partitions[2].rebuilding = False
    assert not is_refused(pod, OperationCode.TAKE_OVER, {"right_id": 2})
    await settled()

    assert status(pod.get(HIGH, 2)) is Status.REDIRECT
    assert status(pod.get(HIGH, 1)) is Status.RESULT


@on_lone_pod
async def test_a_split_is_not_repeated_after_its_child_was_merged_back(pod):
    await pod.split()
    pod.ask(OperationCode.FREEZE, left_of(pod), 2)
    await settled()
    pod.ask(OperationCode.TAKE_OVER, {"right_id": 2})
    await settled()
    split = {"at_hash": f"{HALF:x}", "epochs": astuple(pod.hosted.state.descriptor.epochs)}

    assert is_refused(pod, OperationCode.SPLIT, split | {"child_id": 2})
    assert not is_refused(pod, OperationCode.SPLIT, split | {"child_id": 3})


@on_lone_pod
async def test_a_partition_freezes_only_with_the_range_and_members_that_were_planned_for(pod):
    await pod.split()
    of_range, of_members = astuple(pod.partitions[2].state.descriptor.epochs)

    for epochs in ([of_range - 1, of_members], [of_range, of_members - 1]):
        assert is_refused(pod, OperationCode.FREEZE, left_of(pod) | {"epochs": epochs}, 2)
    planned = left_of(pod) | {"epochs": [of_range, of_members]}
    assert not is_refused(pod, OperationCode.FREEZE, planned, 2)


@on_lone_pod
async def test_a_merge_is_given_up_only_for_the_epoch_that_it_was_planned_for(pod):
    await pod.split()
    left, epoch = left_of(pod), pod.hosted.state.descriptor.range_epoch
    pod.ask(OperationCode.FREEZE, left, 2)
    await settled()

    assert is_refused(pod, OperationCode.REFUSE_MERGE, {"range_epoch": epoch - 1})
    assert not is_refused(pod, OperationCode.REFUSE_MERGE, {"range_epoch": epoch})
    await settled()
    assert is_refused(pod, OperationCode.TAKE_OVER, {"right_id": 2})
    assert is_refused(pod, OperationCode.THAW, left_of(pod), 2)
    assert not is_refused(pod, OperationCode.THAW, left, 2)
    await settled()

    assert pod.partitions[2].may_write


@on_lone_pod
async def test_a_partition_whose_consumer_is_behind_is_not_frozen(pod, monkeypatch):
    await pod.split()
    monkeypatch.setattr(range_requests, "_is_drained", lambda _: False)
    monkeypatch.setattr(range_requests, "last_undelivered", lambda *_: 1)

    answer = pod.ask(OperationCode.FREEZE, left_of(pod), 2)
    await asyncio.sleep(range_requests.DELIVERY_SECONDS + 0.1)

    assert status(answer) is Status.UNAVAILABLE
    assert pod.partitions[2].may_write


@on_lone_pod
async def test_only_a_greater_revision_of_its_own_table_replaces_a_description(pod):
    async def send(revision, **changes):
        body = {"table": table.to_json(TABLE.changed(revision=revision, **changes))}
        is_taken = status(pod.ask(OperationCode.DESCRIBE, body)) is Status.RESULT
        await settled()
        return is_taken, pod.hosted.state.table.deletion_protection

    assert await send(5, deletion_protection=True) == (True, True)
    assert await send(4) == await send(6, table_id="another") == (False, True)
    assert await send(5) == (True, True)
    assert await send(6) == (True, False)


@on_lone_pod
async def test_a_description_is_stored_with_its_unknown_members(pod):
    later = table.to_json(pod.hosted.state.table) | {"of_a_later_release": 1, "revision": 9}

    pod.ask(OperationCode.DESCRIBE, {"table": later})
    await settled()

    assert table.to_json(pod.hosted.state.table) == later


@pytest.mark.parametrize(
    "line, is_delivered, refused",
    [("o/a", False, True), ("o/a", True, False), (None, False, False)],
)
@on_lone_pod
async def test_an_archived_neighbour_is_taken_over_only_with_its_last_cursor(
    pod, monkeypatch, line, is_delivered, refused
):
    pod.hosted.propose_change(
        EntryKind.DESCRIBE, describe_body(TABLE.changed(archive_timeline=line), 0)
    )
    assert not is_refused(pod, OperationCode.SPLIT, {"at_hash": f"{HALF:x}", "child_id": 2})
    await asyncio.sleep(0.05)
    assert not is_refused(pod, OperationCode.FREEZE, left_of(pod), 2)
    await settled()
    monkeypatch.setattr(range_requests, "has_delivered", lambda *_: is_delivered)
    assert is_refused(pod, OperationCode.TAKE_OVER, {"right_id": 2}) is refused


@pytest.mark.parametrize("place, refused", [(HALF, False), (HALF + 1, True)])
@on_lone_pod
async def test_a_neighbour_is_not_taken_over_by_a_fill_of_expiries_that_would_skip_its_items(
    pod, place, refused
):
    expiring = TABLE.changed(time_to_live=TimeToLive("ends", "ENABLED", 0))
    pod.hosted.propose_change(EntryKind.DESCRIBE, describe_body(expiring, 0))
    await pod.split()
    assert not is_refused(pod, OperationCode.FREEZE, left_of(pod), 2)
    filled = place_key(TABLE.identifier, place).hex()
    cursor = replace(pod.hosted.state.cursor(EXPIRIES), filled=filled)
    pod.hosted.propose_change(EntryKind.FOLLOW, follow_body(cursor))
    await settled()

    assert is_refused(pod, OperationCode.TAKE_OVER, {"right_id": 2}) is refused


class Feed:
    """The upper half's changes, by their timestamps, and a consumer that has none of them."""

    def __init__(self, pod, monkeypatch, *stamps, consumer="an index"):
        self.stamps, self.delivered, self.hurried = [*stamps], 0, []
        right = pod.partitions[2]
        right.state = replace(right.state, cursors=(FeedCursor(consumer, 0),))
        pod.host.on_feed_changed = lambda hosted: self.hurried.append(hosted.awaited_stamp)
        monkeypatch.setattr(range_requests, "last_undelivered", self._last_undelivered)
        monkeypatch.setattr(
            range_requests, "has_delivered", lambda *it: not self._last_undelivered(*it)
        )

    def _last_undelivered(self, _store, _state, until=2**64):
        return max((each for each in self.stamps if self.delivered < each < until), default=None)


async def looked():
    await asyncio.sleep(2 * range_requests.LOOK_SECONDS)


@on_lone_pod
async def test_a_partition_freezes_once_its_consumers_have_what_it_had_when_asked(pod, monkeypatch):
    await pod.split()
    feed = Feed(pod, monkeypatch, 5)
    answer = pod.ask(OperationCode.FREEZE, left_of(pod), 2)
    await looked()
    feed.stamps.append(6)
    feed.delivered = 4
    await looked()
    assert (status(answer), feed.hurried) == (None, [5])

    feed.delivered = 5
    await looked()

    assert status(answer) is Status.RESULT and pod.partitions[2].state.frozen_for is not None


@pytest.mark.parametrize("consumer, stamps", [("an index", []), (EXPIRIES, [5])])
@on_lone_pod
async def test_a_partition_that_owes_no_consumer_anything_freezes_at_once(
    pod, monkeypatch, consumer, stamps
):
    await pod.split()
    Feed(pod, monkeypatch, *stamps, consumer=consumer)
    assert status(pod.ask(OperationCode.FREEZE, left_of(pod), 2)) is Status.RESULT


@pytest.mark.parametrize("is_deposed", [False, True])
@on_lone_pod
async def test_a_freeze_waits_for_a_write_in_the_log_while_its_replica_leads(
    pod, monkeypatch, is_deposed
):
    await pod.split()
    Feed(pod, monkeypatch)
    pod.is_answering = False
    pod.put(HIGH, 2)
    await settled()
    answer = pod.ask(OperationCode.FREEZE, left_of(pod), 2)
    await looked()
    assert status(answer) is None

    if is_deposed:
        pod.partitions[2].resign()
    await pod.answer_again()
    await looked()

    assert status(answer) is (Status.UNAVAILABLE if is_deposed else Status.RESULT)


@on_lone_pod
async def test_a_table_is_not_cut_among_the_keys_of_one_hash(pod):
    assert is_refused(pod, OperationCode.SPLIT, {"at_key": bound_text((HALF, b"k")), "child_id": 2})


@pytest.mark.parametrize(
    "has_ended, is_filling, is_described, refused",
    [
        (True, True, False, True),
        (False, True, True, True),
        (False, True, False, False),
        (False, False, True, False),
    ],
)
@on_lone_pod
async def test_no_split_comes_between_the_end_of_a_stream_and_its_triggers_existing_items(
    pod, monkeypatch, has_ended, is_filling, is_described, refused
):
    position = range_requests.feed_position
    monkeypatch.setattr(position, "owes_items_of_ended_stream", lambda *_: has_ended)
    monkeypatch.setattr(position, "streams_awaiting_items", lambda *_: is_filling)
    if is_described:
        pod.hosted.propose_change(EntryKind.DESCRIBE, describe_body(TABLE, 0))

    assert is_refused(pod, OperationCode.SPLIT, {"at_hash": f"{HALF:x}", "child_id": 2}) is refused


@on_lone_pod
async def test_one_description_at_a_time_enters_the_log(pod):
    last = pod.hosted.raft.last_index
    for revision in (5, 6):
        pod.ask(OperationCode.DESCRIBE, {"table": table.to_json(TABLE.changed(revision=revision))})
    assert pod.hosted.raft.last_index == last + 1
