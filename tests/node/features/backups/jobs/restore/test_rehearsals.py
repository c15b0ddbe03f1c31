"""A rehearsal passes a right archive, fails a wrong one, and leaves nothing behind."""

import asyncio
import itertools

import pytest

from stator_core import errors
from stator_core.features.backups.archive import objects
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs.restore.rehearsals import PAGE_ITEMS, SCRATCH
from support.one_node import Node, item, key, table_body
from support.virtual_time import run

ON = {"PointInTimeRecoveryEnabled": True}


async def put(node, number, n=0):
    await node.call("PutItem", TableName="Music", Item=item(str(number), n=n))


async def archived(items=5):
    """A base has the items, and a segment a change of the first."""
    node = Node()
    await node.create(table_body())
    await asyncio.gather(*(put(node, number) for number in range(items)))
    await node.call(
        "UpdateContinuousBackups", TableName="Music", PointInTimeRecoverySpecification=ON
    )
    await asyncio.sleep(5)
    await put(node, 0, n=1)
    await node.archive_manager.compaction.compact()
    return node


async def ask(node):
    return await node.call("StatorRehearse", TableName="Music", ClientToken="one")


async def ended(node, meanwhile=None):
    for turn in range(1_000):
        if (answer := await ask(node))["Status"] != "IN_PROGRESS":
            assert (list(node.catalog.tables), node.archive_manager.retained_points) == (
                ["Music"],
                {},
            )
            return answer
        await asyncio.sleep(0.5)
        if meanwhile:
            await meanwhile(turn)
    raise AssertionError(answer)


def test_a_table_that_is_being_written_passes():
    async def story():
        node = await archived(PAGE_ITEMS + 1)

        async def write(turn):
            await put(node, turn, n=7)
            await put(node, -1 - turn)
            await node.call("DeleteItem", TableName="Music", Key=key(str(500 + turn)))

        answer = await ended(node, write)
        assert (answer["Status"], answer["Items"]) == ("PASSED", PAGE_ITEMS + 1)
        assert answer["SourceDigest"] == answer["RestoredDigest"] != "0" * 32
        assert answer["ItemsWrittenSince"] >= 3 and answer["RestoreSeconds"] > 0
        assert await ask(node) == answer

    run(story())


@pytest.mark.parametrize("is_overwritten", [False, True])
@pytest.mark.parametrize("part, differing", [("/changes/", 1), ("/slices/", 4)])
def test_a_wrong_archive_with_sound_checksums_fails(part, differing, is_overwritten):
    async def story():
        node = await archived()
        stored = node.object_store.archive.objects
        for name in (name for name in stored if part in name):
            if part == "/slices/":
                stored[name] = objects.encode_slice(name, [])
            else:
                covers, _ = objects.read_segment(name, stored[name])
                stored[name] = objects.encode_segment(name, covers, [])

        overwrite = lambda turn: asyncio.gather(*(put(node, each, 2 + turn) for each in range(5)))
        answer = await ended(node, overwrite if is_overwritten else None)
        assert answer["Status"] == "FAILED" and answer["Message"].endswith(f": {differing}")
        assert answer["SourceDigest"] != answer["RestoredDigest"]

    run(story())


@pytest.mark.parametrize("part", ["/changes/", "/slices/", "/bases/"])
def test_a_damaged_object_is_named(part):
    async def story():
        node = await archived()
        name = max(name for name in node.object_store.archive.objects if part in name)
        node.object_store.archive.objects[name] += b"!"

        answer = await ended(node)
        assert answer["Status"] == "FAILED" and f"{name} is damaged" in answer["Message"]

    run(story())


@pytest.mark.long
@pytest.mark.parametrize("part", ["", "/slices/"])
def test_a_store_that_stays_away_fails_it(part):
    async def refuse(_verb, name):
        if part in name:
            raise StoreFailed("the store is away")

    async def story():
        node = await archived()
        node.object_store.archive.before = refuse

        answer = await ended(node)
        assert answer["Status"] == "FAILED" and "the store is away" in answer["Message"]

    run(story())


@pytest.mark.long
@pytest.mark.parametrize("loses_job", [False, True])
def test_a_crash_at_any_stage_leaves_no_scratch_table(loses_job):
    async def story(seconds):
        node = await archived()
        node.object_store.archive.before = lambda *_: asyncio.sleep(0.1)
        await ask(node)
        await asyncio.sleep(seconds)
        scratch = [each for each in node.catalog.tables.values() if each.name != "Music"]
        stages = ["filling" if each.is_being_filled else each.status for each in scratch]
        stages.append((await ask(node))["Status"])
        disk = await node.crash()
        if loses_job:
            disk.write([("meta", b"job/rehearsal/one", None)], sync=True)
        node = Node(disk, object_store=node.object_store)
        await asyncio.sleep(20)

        assert (list(node.catalog.tables), node.archive_manager.retained_points) == (["Music"], {})
        assert loses_job or (await ask(node))["Status"] == "PASSED"
        return stages[0]

    stages = (run(story(turn / 2)) for turn in itertools.count())
    met = set(itertools.takewhile(lambda stage: stage != "PASSED", stages))
    assert met == {"IN_PROGRESS", "filling", "CREATING", "ACTIVE", "DELETING"}


def test_a_clients_table_that_is_named_like_a_scratch_table_stays():
    async def story():
        node = Node()
        table = await node.create(table_body(SCRATCH + "mine"))
        await asyncio.sleep(30)
        assert await node.status(table.name) == "ACTIVE"

    run(story())


@pytest.mark.parametrize(
    "body, error",
    [
        ({}, errors.ValidationException),
        ({"TableName": 5}, errors.SerializationException),
        ({"TableName": "Absent"}, errors.TableNotFoundException),
        ({"TableName": "Plain"}, errors.PointInTimeRecoveryUnavailableException),
        ({"TableName": "Plain", "ClientToken": "one"}, errors.IdempotentParameterMismatchException),
    ],
)
def test_what_cannot_be_rehearsed_is_refused(body, error):
    async def story():
        node = await archived()
        await node.create(table_body("Plain"))
        await ask(node)
        with pytest.raises(error):
            await node.call("StatorRehearse", **body)

    run(story())


def test_rehearsals_are_cancelled_whether_they_work_or_wait_for_their_turn():
    async def main():
        node = await archived()
        node.free_bytes = 0
        await ask(node)
        await node.call("StatorRehearse", TableName="Music", ClientToken="two")
        await asyncio.sleep(10)
        await node.call("StatorCancelRehearsal", TableName="Music")

        assert (await ended(node))["Message"] == "it was cancelled"
        with pytest.raises(errors.TableNotFoundException, match="No rehearsal"):
            await node.call("StatorCancelRehearsal", TableName="Music")

    run(main())
