"""Kinesis destinations from Enable to the stream, in virtual time, with a Kinesis in memory."""

import asyncio
import itertools
import random

import orjson
import pytest

from stator_core.errors import ResourceInUseException, ValidationException
from stator_core.model.evidence.purges import PurgeRequested
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.deleted import table_undeleted
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds.portions import FeedReader
from stator_node.features.triggers import destinations
from stator_node.features.triggers.targets.posts import Answer
from stator_node.interfaces import StorageFailed
from support.one_node import item
from support.triggers.kinesis_destination import ARN, story_of

PRECISION = "ApproximateCreationDateTimePrecision"
UNSENT = f"the last changes of Music may not have been sent to {ARN}: its table is deleted"


@story_of
async def test_it_gets_the_changes_from_active_to_disable_and_then_costs_nothing(music):
    await music.put(0)
    await music.enable()
    await music.put(1, 2)
    await music.put(3, pk="b")
    await music.has_taken(1, 2, 3)
    first, second, third = music.function.keys
    assert first == second != third and len(first) == 32 and first == first.upper()
    assert music.function.taken[0]["dynamodb"]["OldImage"]["n"] == {"N": "0"}

    music.function.is_away = True
    await music.put(4)
    assert music.ask("Disable")["DestinationStatus"] == "DISABLING"
    await asyncio.sleep(3)
    music.function.is_away = False
    await music.is_("DISABLED")
    await music.put(5)
    assert music.table.is_plain and not music.service.triggers

    await music.enable()
    await music.put(6)
    await music.has_taken(1, 2, 3, 4, 6)
    assert music.listed == [{"StreamArn": ARN, "DestinationStatus": "ACTIVE"}]


@story_of
async def test_disable_ends_though_kinesis_is_away(music):
    await music.enable()
    music.function.is_away = True
    await music.put(1)
    await asyncio.sleep(2)
    assert await music.is_("ACTIVE") == "The target cannot be reached"

    music.ask("Disable")
    assert await music.is_("DISABLED", destinations.DRAIN_SECONDS + 1) is None


@pytest.mark.parametrize("is_back", [True, False])
@pytest.mark.parametrize("seconds_behind", [0, 4, 60])
def test_disable_sends_the_backlog_or_logs_it_whatever_the_clock_says(
    seconds_behind, is_back, caplog
):
    async def story(music):
        await music.enable()
        music.function.is_away = True
        await music.put(1, 2)
        music.process.clock.ahead -= seconds_behind
        music.ask("Disable")
        await asyncio.sleep(5)
        music.function.is_away = not is_back
        await music.is_("DISABLED", destinations.DRAIN_SECONDS)
        assert len(music.function.taken) == (2 if is_back else 0)

    story_of(story)()

    said = f"the changes of the last 10 seconds of Music are not sent to {ARN}: it is disabled"
    assert caplog.messages.count(said) == (not is_back)


def damaged(*_):
    raise StorageFailed("a bad block")


def test_a_damaged_last_change_hides_neither_the_lag_nor_the_loss(monkeypatch, caplog):
    async def story(music):
        await music.enable()
        music.function.is_away = True
        await music.put(1, 2)
        monkeypatch.setattr(FeedReader, "last_stamp", damaged)
        await asyncio.sleep(30)
        assert music.status.progress.lag_seconds > 28
        music.ask("Disable")
        await music.is_("DISABLED", destinations.DRAIN_SECONDS + 1)

    story_of(story)()

    assert "it is disabled" in caplog.text


@pytest.mark.parametrize("fault", ["the clock is behind", "the feed is unreadable"])
def test_a_backlog_has_a_lag_even_if_its_age_is_unknown(fault, monkeypatch):
    async def story(music):
        await music.enable()
        music.function.is_away = True
        await music.put(1, 2)
        if fault == "the clock is behind":
            music.process.clock.ahead -= 60
        else:
            monkeypatch.setattr(FeedReader, "first_stamp", damaged)
        await asyncio.sleep(5)
        assert music.status.progress.lag_seconds > 0

    story_of(story)()


@story_of
async def test_update_changes_the_precision_and_nothing_else_is_taken_meanwhile(music):
    def update(precision, arn=ARN):
        return music.ask("Update", arn, UpdateKinesisStreamingConfiguration={PRECISION: precision})

    await music.enable()
    for ask, words in (
        (lambda: update("MILLISECOND"), "already set to the desired value of MILLISECOND"),
        (lambda: music.ask("Enable"), "must be DISABLED or ENABLE_FAILED"),
        (lambda: music.ask("Enable", f"{ARN}2"), "A table has one destination"),
    ):
        with pytest.raises(ValidationException, match=words):
            ask()
    assert update("MICROSECOND")["DestinationStatus"] == "UPDATING"
    with pytest.raises(ValidationException, match="must be ACTIVE to perform DISABLE"):
        music.ask("Disable")
    await music.is_("ACTIVE")
    await music.put(1)
    await music.has_taken(1)

    assert music.function.taken[0]["dynamodb"][PRECISION] == "MICROSECOND"
    assert music.listed[0][PRECISION] == "MICROSECOND"


@story_of
async def test_enable_fails_and_says_why(music):
    music.ask("Enable", f"{ARN}2")
    assert (
        await music.is_("ENABLE_FAILED") == "Kinesis answers ResourceNotFoundException: No stream"
    )
    music.function.is_away = True
    music.ask("Enable")
    await asyncio.sleep(destinations.LOOK_SECONDS - 1)
    await music.is_("ENABLING", 0.1)
    assert await music.is_("ENABLE_FAILED") == "The target cannot be reached"
    music.target = None
    for number in range(12):
        music.ask("Enable", f"{ARN}{number}")
        assert await music.is_("ENABLE_FAILED") == destinations.NO_ENDPOINT

    assert len(music.listed) == 10 and music.table.is_plain and not music.service.triggers


@story_of
async def test_a_throttled_record_comes_again_before_later_ones_and_a_huge_one_is_counted(music):
    await music.enable()
    music.function.is_away, music.function.throttled = True, {3}
    await music.put(1)
    await asyncio.sleep(0.05)
    await music.put(2)
    huge = item("b", n=9) | {"text": {"S": "\x01" * 200_000}}  # Each is six bytes of JSON.
    await music.call("PutItem", TableName="Music", Item=huge)
    await music.put(3, 4)
    music.function.is_away = False

    await music.has_taken(1, 2, 4, 3, 4)
    await asyncio.sleep(2)
    assert (music.status.counts["Delivered"], music.status.counts["Skipped"]) == (4, 1)
    metrics = {each.name: each.samples for each in music.role.families()}
    assert [count for _, count in metrics["stator_trigger_skipped_records_total"]] == [1]


async def write_behind_one(music, numbers, keys):
    """They make one batch, which follows that of the number -1."""
    await music.enable()
    music.function.is_away = True
    await music.put(-1, pk="first")
    await asyncio.sleep(0.05)
    for number in numbers:
        await music.put(number, pk=str(number % keys))
    music.function.is_away = False


@story_of
async def test_a_throttled_shard_doubles_no_record_and_is_asked_ever_more_rarely(music):
    music.function.is_full = lambda number: number % 2 == 0
    await write_behind_one(music, range(200), keys=200)
    await music.until(lambda: len(music.function.times) >= 7)
    pauses = [round(b - a, 1) for a, b in itertools.pairwise(music.function.times[1:])]
    music.function.is_full = lambda _: False

    await music.has_taken(-1, *range(1, 200, 2), *range(0, 200, 2))
    assert pauses == [0.1, 0.2, 0.4, 0.8, 1.6]
    await music.until(lambda: music.status.counts["Delivered"] == 201)


@story_of
async def test_under_throttling_each_item_ends_in_order_with_few_repeats(music):
    chance = random.Random(1)
    music.function.is_full = lambda number: number % 2 == 0 and chance.random() < 0.5
    await write_behind_one(music, range(200), keys=10)
    await music.until(lambda: music.status.counts["Delivered"] == 201)

    for key in range(10):
        taken = iter(each for each in music.function.numbers[1:] if each % 10 == key)
        assert all(number in taken for number in range(key, 200, 10)) and not [*taken]
    assert len(music.function.taken) < 230


@story_of
async def test_what_kinesis_refuses_waits_and_so_a_redrive_has_nothing_to_send(music):
    async def denied(*_):
        return Answer(400, {}, b'{"__type":"AccessDeniedException"}')

    await music.enable()
    music.function.post = denied
    await music.put(1)
    await asyncio.sleep(60)
    assert music.status.counts["Errors"] > 10 and [*music.process.catalog.tables] == ["Music"]

    answer = music.role.operations["StatorRedriveDeadLetters"]({"UUID": music.trigger.uuid}, None)
    assert orjson.loads(await answer) == {"Delivered": 0}
    del music.function.post
    await music.has_taken(1)


@story_of
async def test_it_goes_with_its_table(music):
    await music.enable()
    await music.call("DeleteTable", TableName="Music")
    with pytest.raises(ResourceInUseException):
        music.ask("Disable")
    await music.until(lambda: "Music" not in music.process.catalog.tables)
    await music.make_music()

    assert music.listed == []
    await music.until(lambda: not music.stored and not music.service.triggers)


@pytest.mark.parametrize("is_cluster", [False, pytest.param(True, marks=pytest.mark.long)])
@pytest.mark.parametrize("kept_seconds, away_seconds", [(0, 3), (3600, 15)])
def test_a_deleted_table_sends_the_rest_while_it_is_kept(is_cluster, kept_seconds, away_seconds):
    async def story(music):
        catalog = music.role.catalog
        music.role.life.kept_seconds = lambda _: kept_seconds
        await music.enable()
        music.function.is_away = True
        await music.put(1, 2)
        await music.call("DeleteTable", TableName="Music")
        await music.until(lambda: "Music" not in catalog.tables)
        await music.make_music()
        await music.put(3)
        await asyncio.sleep(away_seconds)
        music.function.is_away = False

        await music.until(lambda: music.function.numbers == [1, 2])
        assert music.listed == []
        for kept in catalog.kept() if kept_seconds else ():
            music.role.life.purge(kept, PurgeRequested(kept.table_id))
        await music.until(lambda: not (music.stored or music.service.triggers or catalog.kept()))

    story_of(story, is_cluster=is_cluster)()


@pytest.mark.parametrize("is_cluster", [False, pytest.param(True, marks=pytest.mark.long)])
@pytest.mark.parametrize("is_away", [True, False])
@pytest.mark.parametrize(
    "end, disables",
    [("no period", False), *itertools.product(["purge", "undeletion"], [False, True])],
)
def test_what_a_deleted_table_never_sends_is_logged_once(
    end, disables, is_away, is_cluster, caplog
):
    async def story(music):
        catalog, life = music.role.catalog, music.role.life
        life.kept_seconds = lambda _: 0 if end == "no period" else 3600
        await music.enable()
        music.function.is_away = is_away
        await music.put(1, 2)
        if disables:
            music.ask("Disable")
            await asyncio.sleep(1)
        await music.call("DeleteTable", TableName="Music")
        await asyncio.sleep(5)
        if end == "purge":
            life.purge(catalog.kept()[0], PurgeRequested(catalog.kept()[0].table_id))
        elif end == "undeletion":
            life.save(table_undeleted(catalog.kept()[0], "Music", "new", music.role.clock.now()))
        await music.until(lambda: not (music.stored or music.service.triggers))

    story_of(story, is_cluster=is_cluster)()

    errors = [it.getMessage() for it in caplog.records if it.levelname == "ERROR"]
    assert errors == [UNSENT] * is_away


@pytest.mark.parametrize("is_cluster", [False, pytest.param(True, marks=pytest.mark.long)])
@pytest.mark.parametrize("restarts", [False, True])
def test_a_purge_before_any_report_of_the_backlog_is_logged(restarts, is_cluster, caplog):
    async def story(music):
        music.role.life.kept_seconds = lambda _: 3600
        await music.enable()
        music.function.is_away = True
        await music.put(1)
        await music.call("DeleteTable", TableName="Music")
        await music.until(music.role.catalog.kept)
        if restarts:
            await music.restart()
        (kept,) = music.role.catalog.kept()
        music.role.life.purge(kept, PurgeRequested(kept.table_id))
        await music.until(lambda: not (music.stored or music.service.triggers))

    story_of(story, is_cluster=is_cluster)()

    assert UNSENT in caplog.messages


def test_a_backlog_from_the_future_is_not_taken_as_sent(caplog):
    async def story(music):
        music.role.life.kept_seconds = lambda _: 0
        await music.enable()
        music.function.is_away = True
        await music.put(1, 2)
        music.process.clock.ahead -= 60
        await music.call("DeleteTable", TableName="Music")
        await asyncio.sleep(5)
        music.process.clock.ahead += 10
        await music.until(lambda: not (music.stored or music.service.triggers))

    story_of(story)()

    assert UNSENT in caplog.messages


@pytest.mark.long
def test_a_partition_that_is_silent_for_over_a_day_is_not_taken_as_drained(caplog, monkeypatch):
    async def story(music):
        music.role.life.kept_seconds = lambda _: 7 * 86_400
        await music.enable()
        music.function.is_away = True
        await music.put(1, 2)
        await music.call("DeleteTable", TableName="Music")
        await asyncio.sleep(5)
        music.process.lose_tables()
        await asyncio.sleep(30)
        now = music.role.clock.now
        monkeypatch.setattr(music.role.clock, "now", lambda: now() + 26 * 3600)
        await asyncio.sleep(30)
        (kept,) = music.role.catalog.kept()
        music.role.life.purge(kept, PurgeRequested(kept.table_id))
        await music.until(lambda: not (music.stored or music.service.triggers))

    story_of(story, is_cluster=True)()

    assert UNSENT in caplog.messages


@pytest.mark.parametrize("end", ["deletion", "disable"])
def test_a_skipped_last_change_is_logged_before_its_count_goes(end, caplog):
    async def story(music):
        music.role.life.kept_seconds = lambda _: 0
        await music.enable()
        huge = item("b", n=9) | {"text": {"S": "\x01" * 200_000}}
        await music.call("PutItem", TableName="Music", Item=huge)
        if end == "deletion":
            await music.call("DeleteTable", TableName="Music")
        else:
            music.ask("Disable")
        await music.until(lambda: not music.service.triggers)

    story_of(story)()

    assert sum("1 records were skipped" in each for each in caplog.messages) == 1


@story_of
async def test_the_record_is_of_version_1(music):
    music.ask("Enable", EnableKinesisStreamingConfiguration={PRECISION: "MICROSECOND"})

    (its,) = music.stored[music.table.table_id]["destinations"]
    assert orjson.dumps(music.stored[music.table.table_id]) == (
        b'{"table_name":"Music","destinations":[{"stream_arn":"%b","uuid":"%b",'
        b'"status":"ENABLING","precision":"MICROSECOND","description":null}]}'
    ) % (ARN.encode(), its["uuid"].encode())


@pytest.mark.parametrize("saves", [1, 2, 3, 4, 5, 6])
def test_a_crash_after_any_write_ends_in_the_state_that_was_asked_for(saves):
    done = []

    async def story(music):
        store = music.process.store
        write = store.write

        def writing(operations, *, sync):
            if len(done) == saves:
                raise StorageFailed("the power is off")
            done.extend(
                key for _, key, _ in operations if key.startswith((b"kinesis/", b"trigger/"))
            )
            write(operations, sync=sync)

        store.write = writing
        for number, (verb, status) in enumerate((("Enable", "ACTIVE"), ("Disable", "DISABLED"))):
            music.ask(verb)
            await asyncio.sleep(3)
            if len(done) == saves:
                done.append("crash")
                await music.restart()
            await music.is_(status)
            await music.put(number)
            await asyncio.sleep(1)
            assert set(music.function.numbers) == {0}
        assert "crash" in done and music.table.is_plain and not music.service.triggers

    story_of(story)()


async def through_a_split_a_lost_zone_and_another_supervisor(music):
    cluster, keys = music.process, range(8)
    await music.enable()
    music.function.is_away = True
    for number in keys:
        await music.put(number, pk=str(number))
    epoch = cluster.leader().partitions[1].state.descriptor.range_epoch
    body = {"at_hash": f"{HASH_SPACE // 2:017x}", "child_id": 101, "range_epoch": epoch}
    await cluster.ask(cluster.leader().node_id, 1, OperationCode.SPLIT, body)
    await cluster.until(lambda: cluster.has_leader(101))
    for number in keys:
        await music.put(8 + number, pk=str(number))
    await cluster.leader().kill()
    await music.restart()
    music.function.is_away = False

    await music.until(lambda: set(music.function.numbers) == set(range(16)))
    music.ask("Disable")
    await music.is_("DISABLED")
    await cluster.until(lambda: cluster.leader(101).partitions[101].state.table.is_plain)


test_it_loses_nothing_through_a_split_a_lost_zone_and_another_supervisor = pytest.mark.long(
    story_of(through_a_split_a_lost_zone_and_another_supervisor, is_cluster=True)
)


async def disable_without_a_leader(music):
    await music.enable()
    music.function.is_away = True
    await music.put(1)
    music.process.lose_tables()
    await music.restart()
    await asyncio.sleep(1)

    music.ask("Disable")
    await asyncio.sleep(destinations.DRAIN_SECONDS + 2)
    assert music.listed[0]["DestinationStatus"] == "DISABLING"
    assert "its lag is not known" in music.status.progress.problem

    music.function.is_away = False
    for pod in music.process.pods:
        await pod.kill()
        await pod.start()
        await asyncio.sleep(1)
    await music.is_("DISABLED")
    assert music.function.numbers == [1]


test_disable_does_not_take_a_silent_partition_for_one_that_has_sent_all = pytest.mark.long(
    story_of(disable_without_a_leader, is_cluster=True)
)


@pytest.mark.parametrize("is_cluster", [False, True])
def test_a_destination_that_begins_amid_writes_gets_no_record_without_its_images(is_cluster):
    async def story(music):
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        await music.call("UpdateTable", TableName="Music", StreamSpecification=stream)
        await music.until(lambda: music.table.status == "ACTIVE")
        await music.put(0)
        enabling, last = asyncio.create_task(music.enable()), 0
        while not enabling.done():
            await asyncio.sleep(0.002)
            await music.put(last := last + 1)
        await music.put(last := last + 1)
        await music.until(lambda: last in music.function.numbers)
        assert all("OldImage" in each["dynamodb"] for each in music.function.taken)
        assert music.function.numbers == [*range(music.function.numbers[0], last + 1)]

    story_of(story, is_cluster=is_cluster)()
