"""A replica that is rebuilt by files ends equal to its peers, whatever happens meanwhile."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.full_disk import Space
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import RequestVote
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas import snapshot_source
from stator_node.engine.replicas.timing.arrival import Arrival
from stator_node.engine.transport.frame_format import Status
from support.engine.rebuilding import CHUNK, FILE, ITEMS, LOG, content, run

END, BY_ITEMS = OperationCode.SNAPSHOT_END, OperationCode.SNAPSHOT_CHUNK
HALF = f"{1 << 63:017x}"


async def write_all_over(story):
    """Far more entries than a log keeps, to keys that have arrived and to keys that have not."""
    await story.put(*range(0, ITEMS + 10, 2), value="newer")
    for number in range(1, ITEMS, 4):
        await story.cluster.execute(
            "DeleteItem", TableName="Music", Key={"pk": {"S": f"key-{number}"}}
        )


def test_what_is_written_meanwhile_arrives_by_the_log_and_nothing_old_stays():
    async def told(story):
        stray = content(story.receiver)[0][0] + b"stray"
        story.receiver.store.write([("items", stray, b"of a state that was not")], sync=True)
        await story.begin(FILE, 3)
        await write_all_over(story)
        story.go_on()
        await story.end()
        story.assert_no_file_came_twice()
        assert story.count(LOG) > 1 and not story.count(BY_ITEMS)

    run(told)


def test_with_half_a_state_it_neither_serves_nor_votes_but_reports_its_progress():
    async def told(story):
        await story.begin(FILE, 3)
        receiver, hosted = story.receiver, story.receiver.partitions[1]
        promised = hosted.log.promised
        hosted.step(
            RequestVote(9, hosted.replica_id, promised.term + 5, 10_000, 10_000, False, True)
        )
        asked = receiver.node_id, 1, OperationCode.SCAN, 1, b'{"TableName":"Music"}', 1.0
        answer = story.cluster.links.request(*asked)
        await story.cluster.view.poll()
        await asyncio.sleep(0.1)

        assert (answer.result().status, hosted.log.promised) == (Status.UNAVAILABLE, promised)
        receiving = story.cluster.view.nodes[receiver.node_id].replicas[1].planned_by.receiving
        assert 2_000 <= receiving.bytes < 3_000 and receiving.bytes_per_second > 0
        assert receiving.sender == story.leader.node_id

    run(told)


@pytest.mark.parametrize("at, number", [(CHUNK, 14), (END, 1)])
def test_a_receiver_that_loses_power_goes_on_from_its_last_file(at, number):
    async def told(story):
        await story.begin(at, number)
        await asyncio.sleep(0.1)
        await story.receiver.kill()
        await write_all_over(story)
        await story.receiver.start()
        story.tap(story.receiver)
        await story.end()
        story.assert_no_file_came_twice()

    run(told)


def test_a_leader_that_cannot_reach_the_receiver_keeps_its_log_all_the_same():
    async def told(story):
        await story.begin(FILE, 3)
        leader, hosted = story.leader, story.receiver.partitions[1]
        await story.receiver.kill()
        await asyncio.sleep(1.5)  # The last offer is over, and Raft does without the receiver.
        asked = {"replica_id": hosted.replica_id, "has_files": True}  # by a link that is up
        answer = await story.cluster.ask(leader.node_id, 1, OperationCode.SEND_STATE, asked)
        assert answer.status is Status.RESULT
        await write_all_over(story)
        assert leader.partitions[1].log.first_index() - 1 <= hosted.received.since

    run(told)


def test_a_file_that_the_record_does_not_know_of_is_deleted():
    async def told(story):
        await story.begin(FILE, 3)
        await story.receiver.kill()
        stray = content(story.leader)[-1][0] + b"stray"
        story.receiver.store.write([("items", stray, b"of a later index")], sync=True)
        await story.receiver.start()
        await story.end()

    run(told)


def test_when_the_source_dies_another_goes_on():
    async def told(story):
        await story.begin(CHUNK, 14)
        await write_all_over(story)
        await story.cluster.until(lambda: content(story.third) == content(story.leader))
        await story.leader.kill()
        await story.end()
        story.assert_no_file_came_twice()
        assert (story.third.node_id, LOG) in story.asked

    run(told)


def test_it_begins_anew_when_no_log_reaches_back_any_more():
    async def told(story):
        await story.begin(FILE, 3)
        await story.receiver.kill()
        await write_all_over(story)
        await asyncio.sleep(0.3)  # Now Raft, too, does without it.
        for pod in (story.leader, story.third):
            pod.node.spaces.shorten_logs()  # as on a disk that fills
        await story.put(*range(10))
        await story.receiver.start()
        await story.end()
        assert not story.count(LOG)

    run(told)


def test_it_waits_for_a_busy_peer_whose_log_reaches_back(monkeypatch):
    async def told(story):
        await story.begin(FILE, 3)
        await asyncio.sleep(0.1)
        await story.receiver.kill()
        await write_all_over(story)
        await asyncio.sleep(0.3)
        story.third.node.spaces.shorten_logs()
        story.leader.node.host.snapshots.source.stop()
        with monkeypatch.context() as busy:
            busy.setattr(snapshot_source, "READERS_MAX", 0)
            await story.receiver.start()
            story.tap(story.receiver)
            await asyncio.sleep(3)
            assert story.receiver.partitions[1].received.size_bytes > 0
        await story.end()

    run(told)


@pytest.mark.parametrize("code", [FILE, CHUNK, END, LOG])
def test_a_byte_that_flips_on_the_way_is_noticed(code):
    flipped = []

    def flip(of, body):
        if of != code or flipped:
            return body
        flipped.append(at := len(body) - 5)
        return body[:at] + bytes([body[at] ^ 1]) + body[at + 1 :]

    async def told(story):
        story.change = flip
        await story.begin(FILE, 3)
        if code == LOG:  # Otherwise they would mend the damage.
            await write_all_over(story)
        story.go_on()
        await story.end()
        story.assert_no_file_came_twice()
        assert flipped and (code == CHUNK or (story.third.node_id, END) in story.asked)

    run(told)


@pytest.mark.parametrize("is_measured", [False, True])
def test_a_receiver_whose_disk_fills_waits_for_room_and_goes_on(is_measured, caplog):
    async def told(story):
        host = story.receiver.node.host
        staging = host.snapshot_resources.walker.staging
        await story.begin(FILE, 3)
        if is_measured:
            host.space = Space.EXHAUSTED
        else:
            staging.fail_with = "the disk is full"
        story.go_on()
        await asyncio.sleep(2.5)
        assert (len(story.ingested), "disk is full" in caplog.text) == (2, True)
        host.space, staging.fail_with = Space.AMPLE, None
        await story.end()
        story.assert_no_file_came_twice()

    run(told)


def test_no_file_is_fetched_while_compactions_are_behind():
    async def told(story):
        staging = story.receiver.node.walker.staging
        staging.is_behind = lambda: len(story.ingested) == 2
        await story.begin()
        await asyncio.sleep(0.5)
        assert story.count(FILE) == 2
        del staging.is_behind
        await story.end()

    run(told)


def test_a_split_meanwhile_costs_no_file_twice_and_leaves_nothing_of_the_other_half():
    async def told(story):
        await story.begin(END)
        split = {"at_hash": HALF, "child_id": 2}
        await story.cluster.ask(story.leader.node_id, 1, OperationCode.SPLIT, split)
        await story.cluster.until(lambda: story.cluster.has_leader(2))
        await story.cluster.view.poll()
        await write_all_over(story)
        hosted, files, seen = story.receiver.partitions[1], story.count(FILE), []
        honest = hosted.take_over

        def take_over(*arguments):  # The other half's snapshot begins right afterwards.
            seen.append((story.count(FILE), content(story.receiver)))
            honest(*arguments)

        hosted.take_over = take_over
        story.go_on()
        await story.end()
        left = story.leader.store.cursor("items", *hosted.state.item_bounds())
        assert seen == [(files, [*left])]

    run(told)


def test_an_entry_that_changes_more_than_it_names_begins_it_anew(caplog):
    async def told(story):
        await story.begin(END)
        files = len(story.ingested)
        story.leader.partitions[1].propose_change(EntryKind.MERGE, b"{}")
        await story.put(0)
        story.go_on()
        await story.end()
        assert len(story.ingested) == 2 * files and "as a merge does" in caplog.text

    async def with_merges_that_do_nothing(story):
        for pod in story.cluster.pods:
            pod.node.host.appliers[EntryKind.MERGE] = lambda *_: True
        await told(story)

    run(with_merges_that_do_nothing)


def test_an_index_by_expiry_that_is_emptied_meanwhile_is_empty_here_too():
    async def switch(story, on):
        wanted = {"Enabled": on, "AttributeName": "ends"}
        await story.cluster.execute(
            "UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=wanted
        )
        hosted = story.cluster.leader().partitions[1]
        await story.cluster.until(lambda: bool(hosted.state.table.expires_by) == on)

    async def told(story):
        await switch(story, True)
        await story.put(1, 2, ends={"N": "9000000000"})
        await story.begin(END)
        assert story.receiver.store.cursor("expiries", b"", b"\xff").take(1)
        await switch(story, False)
        story.go_on()
        await story.end()
        story.assert_no_file_came_twice()

    run(told, supervised=True)


def test_a_table_that_is_deleted_meanwhile_leaves_no_item_and_no_file():
    async def told(story):
        await story.begin(CHUNK, 14)
        await story.cluster.execute("DeleteTable", TableName="Music")
        await story.cluster.until(lambda: not any(it.partitions for it in story.cluster.pods))
        story.go_on()
        await asyncio.sleep(1.0)
        await story.end()
        assert content(story.receiver) == []

    run(told, supervised=True)


def test_a_peer_in_its_own_zone_is_asked_before_the_leader():
    async def told(story):
        link = story.receiver.node.links.route(story.third.node_id)
        link.peer = replace(link.peer, zone=story.receiver.zone)
        await story.begin()
        await story.end()
        assert {node for node, _ in story.asked} == {story.third.node_id}

    run(told)


def test_a_snapshot_comes_from_the_source_with_the_fewest_bytes_to_send():
    async def told(story):
        await story.cluster.create_table("Large")
        await story.cluster.create_table("Small")
        await story.cluster.until(lambda: {2, 3} <= story.receiver.partitions.keys())
        story.cluster.supervising.cancel()
        leader = story.cluster.leader()
        story.receiver, follower = (pod for pod in story.cluster.pods if pod is not leader)
        story.receiver.partitions[2].arrival = Arrival(0, leader.node_id, 1 << 30)
        story.receiver.partitions[3].arrival = Arrival(0, follower.node_id, 100)
        await story.begin()
        await story.end()
        assert {node_id for node_id, _ in story.asked} == {follower.node_id}

    run(told, supervised=True)
