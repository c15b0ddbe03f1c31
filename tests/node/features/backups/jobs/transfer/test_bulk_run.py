"""A bulk put's objects, shares and outputs, also after a crash."""

import asyncio
from functools import partial

import pytest

from stator_core.features.access.authorization.requester import with_requester
from stator_core.model.formats.transaction_format import MEMO, bounds
from stator_node.engine.object_store.bucket import AccessRefused, ObjectChanged, Tagged
from stator_node.engine.system_partition.client import AWAY, StoreAway
from stator_node.engine.transactions import memo_sweep
from stator_node.features.backups.jobs import service
from stator_node.features.backups.jobs.item_sinks import LocalSink
from stator_node.features.backups.jobs.transfer import bulk_run, import_run
from stator_node.features.backups.jobs.workers import Workers
from support import virtual_hosts
from support.access.access_policies import allow, deny, user
from support.backups import memory_store
from support.bulk_putting import (
    IS_NEW,
    SLOW,
    BulkPutting,
    boats,
    counts,
    fail_at,
    lines,
    memos_in,
    request,
    with_boats,
)
from support.engine.scripted_links import LoopClock
from support.one_node import ACCOUNT, Node


@pytest.mark.parametrize(
    "source, output, code, said",
    [
        ({"S3Bucket": "none"}, {}, "S3NoSuchBucket", "The specified bucket does not exist"),
        ({}, {"S3Bucket": "none"}, "S3NoSuchBucket", "The specified bucket does not exist"),
        ({"S3BucketOwner": "9" * 12}, {}, "S3AccessDenied", "Access Denied"),
        ({}, {"S3BucketOwner": "9" * 12}, "S3AccessDenied", "Access Denied"),
        ({"S3Bucket": "closed"}, {}, "S3AccessDenied", "Access Denied"),
        ({"S3KeyPrefix": "many"}, {}, "LimitExceeded", "has 3 objects"),
        ({"S3KeyPrefix": "large"}, {}, "LimitExceeded", "large is larger than 5 GB"),
    ],
)
def test_what_fails_at_first_leaves_no_item_and_no_output(monkeypatch, source, output, code, said):
    monkeypatch.setattr(import_run, "OBJECTS_MAX", 2)
    monkeypatch.setattr(bulk_run, "OBJECT_BYTES_MAX", 100)

    @with_boats
    async def _(bulk):
        closed = bulk.process.object_store.buckets["closed"] = memory_store.MemoryBucket()
        fail_at(closed, "list", AccessRefused)
        files = {name: boats([1]) for name in ("in/a", "many1", "many2", "many3")}
        done = await bulk.put(files | {"large": boats(range(9))}, source, output)

        assert (done["BulkOperationStatus"], done["FailureCode"]) == ("FAILED", code)
        assert said in done["FailureMessage"]
        assert not {"TotalInputBytes", "ProcessedInputBytes"} & done.keys()
        assert not bulk.outputs() and not await bulk.items()


@pytest.mark.parametrize(
    "denied, resource",
    [
        ("s3:GetObject", "files/in/b"),
        ("s3:ListBucket", "files"),
        ("s3:PutObject", "files/out/*.json"),
    ],
)
def test_each_object_is_judged_by_the_policies_of_who_asked(denied, resource):
    @with_boats
    async def _(bulk):
        who = user(ACCOUNT, allow(), deny(denied, f"arn:aws:s3:::{resource}"))
        files = {"in/a": boats([1]), "in/b": boats([2])}
        done = await bulk.put(files, **with_requester({}, who, {}))

        assert done["FailureCode"] == "S3AccessDenied" and denied in done["FailureMessage"]
        assert not bulk.outputs() and not await bulk.items()


def test_the_prefix_is_a_plain_prefix_of_keys():
    @with_boats
    async def _(bulk):
        files = {"in/01": boats([1]), "in/0/": b"", "in/10": boats([10]), "top": boats([7])}
        assert counts(await bulk.put(files, {"S3KeyPrefix": "in/0"})) == ("COMPLETED", 1, 0)
        whole = "FULLY_PROCESSED"
        assert bulk.manifest() == {"in/0/": (whole, []), "in/01": (whole, [[0, 0]])}

        done = await bulk.put({}, {"S3KeyPrefix": "nothing"})
        assert (counts(done), done["TotalInputBytes"]) == (("COMPLETED", 0, 0), 0)
        assert bulk.manifest() == {}

        bulk.bucket.objects = files
        asked = request()
        for place in ("InputS3Configuration", "OutputS3Configuration"):
            del asked[place]["S3KeyPrefix"]
        assert counts(await bulk.put({}, **asked)) == ("COMPLETED", 3, 0)
        assert all(name.startswith("AWSDynamoDB/BulkOperation/") for name in bulk.outputs())


def test_an_object_that_is_stopped_before_its_bytes_are_read_fails_the_operation(monkeypatch):
    monkeypatch.setattr(memory_store, "READ_BYTES", 100)

    @with_boats
    async def _(bulk):
        done = await bulk.put({"in/a": b"?" + boats(range(9)), "in/b": boats([9])})

        assert (counts(done), done["FailureCode"]) == (("FAILED", 2, 1), "ValidationException")
        assert done["ProcessedInputBytes"] < done["TotalInputBytes"]
        assert bulk.manifest()["in/b"] == ("FULLY_PROCESSED", [[0, 0]])


def test_the_rates_of_shares_add_up_and_follow_their_bytes():
    objects = [Tagged(str(n), size << 20, "") for n, size in enumerate((0, 60, 20, 10, 10))]
    shares = bulk_run.divided(objects, 4, 10_000)
    assert [(each.at, each.end) for each in shares] == [(0, 2), (2, 3), (3, 4), (4, 5)]
    assert [round(each.rate) for each in shares] == [5650, 2050, 1150, 1150]
    assert [each.rate for each in bulk_run.divided(objects, 4, 1024)] == [1024]
    assert {each.rate for each in bulk_run.divided(objects, 4, None)} == {None}


@pytest.mark.parametrize("is_deleted", [False, True])
def test_an_object_that_changes_meanwhile_fails_it(is_deleted):
    @with_boats
    async def _(bulk):
        bulk.bucket.objects |= {"in/a": boats(range(700)), "in/b": boats("b"), "in/c": boats("c")}
        await bulk.start(**SLOW)
        await bulk.begun()
        bulk.bucket.objects["in/b"] = boats("B")
        if is_deleted:
            del bulk.bucket.objects["in/b"]
        done = await bulk.ended()

        assert counts(done) == ("FAILED", 700, 0)
        assert done["FailureCode"] == "ObjectModifiedInS3DuringImport"
        statuses = [status for status, _ in bulk.manifest().values()]
        assert statuses == ["FULLY_PROCESSED", "NOT_AVAILABLE", "NOT_PROCESSED"]


def test_the_manifest_has_all_that_any_share_has_written_when_one_fails(monkeypatch):
    monkeypatch.setattr(Workers, "count", 2)
    monkeypatch.setattr(bulk_run, "SHARE_BYTES_MIN", 1)

    async def read(bucket, name, _etag):
        yield boats(range(200)) if name == "in/a" else bucket.objects[name]
        if name == "in/a":
            raise ObjectChanged(name)

    @with_boats
    async def _(bulk):
        monkeypatch.setattr(type(bulk.bucket), "read", read)
        files = {"in/a": boats(range(2000)), "in/b": boats(range(2000, 3900))}
        done = await bulk.put(files, MaxWriteRequestUnits=2048)

        assert done["FailureCode"] == "ObjectModifiedInS3DuringImport"
        written = {int(each["pk"]["S"]) for each in await bulk.items()}
        assert written & {0, 2000, 3899} == {0, 2000}
        firsts = {"in/a": 0, "in/b": 2000}
        assert written == {
            firsts[name] + number
            for name, (_, ranges) in bulk.manifest().items()
            for first, last in ranges
            for number in range(first, last + 1)
        }


@pytest.mark.parametrize("moment", ["amid a step", "after a file", "after the manifest"])
def test_after_a_crash_each_record_counts_once_and_none_fails_on_its_own_item(moment):
    @with_boats
    async def _(bulk):
        wrong = lines({"Item": {}})
        again = boats([0], **IS_NEW)
        bulk.bucket.objects["in/a"] = wrong + boats(range(800), **IS_NEW) + again + wrong
        reached = asyncio.Event()

        async def hold(verb, name):
            if verb == "put" and ("manifest" in name) == (moment == "after the manifest"):
                reached.set()
                await asyncio.Future()

        bulk.bucket.after = hold
        await bulk.start(**SLOW)
        await (asyncio.sleep(0.5) if moment == "amid a step" else reached.wait())
        assert await bulk.items()
        bulk.bucket.after = memory_store.at_once
        await bulk.restart()
        done = await bulk.ended()

        assert counts(done) == ("COMPLETED_WITH_ERRORS", 803, 2)
        assert done["BulkOperationUsage"][0]["BulkPutBytes"] == 1601 * 1024
        indexes = lambda rows: [each["itemLocation"]["itemIndex"] for each in rows]
        assert indexes(bulk.rows()) == [0, 802]
        assert indexes(bulk.rows("condition-check-failures")) == [801]
        assert len(await bulk.streamed()) == 800


class JumpingClock(LoopClock):
    """Time passes at once when `ahead` is raised, as for a process that was down."""

    ahead = 0

    def now(self):
        return super().now() + self.ahead


async def sweep(bulk):
    commit = bulk.process.commit
    await memo_sweep.sweep(commit, partial(bounds, MEMO), bulk.process.clock, commit.stamps)


async def interrupted(records):
    """A bulk put in the middle of its second step, and what a client has left of its items."""
    node = Node(clock=JumpingClock(), object_store=memory_store.MemoryStore("files"))
    bulk = await BulkPutting(node).create()
    bulk.bucket.objects["in/a"] = records
    await bulk.start(**SLOW)
    await bulk.begun()
    await asyncio.sleep(0.2)
    node.backups.jobs.stop()
    assert len(await bulk.items()) > (await bulk.shown())["ProcessedItemCount"]
    return bulk, await bulk.overrule()


@pytest.mark.long
@pytest.mark.parametrize("beside, hours", [({}, 0), ({}, 5 * 24), (IS_NEW, 1)])
def test_a_repeat_after_a_restart_leaves_a_clients_later_writes(beside, hours):
    async def main():
        bulk, left = await interrupted(boats(range(800), **beside))
        bulk.process.clock.ahead = hours * 3600
        await sweep(bulk)
        await bulk.restart()
        done = await bulk.ended()

        await bulk.check_left(left, 800)
        assert counts(done) == ("COMPLETED", 800, 0)
        assert done["BulkOperationUsage"][0]["BulkPutBytes"] == 1600 * 1024

    virtual_hosts.run(main())


def test_it_fails_rather_than_repeat_records_whose_memos_may_be_gone():
    async def main():
        bulk, left = await interrupted(boats(range(800)))
        bulk.process.clock.ahead = 8 * 86_400
        await sweep(bulk)
        assert not memos_in(bulk.process.commit.store)
        await bulk.restart()
        done = await bulk.ended()

        assert (done["BulkOperationStatus"], done["FailureCode"]) == ("FAILED", "TimedOut")
        await bulk.check_left(left, len(left))

    virtual_hosts.run(main())


def test_memos_go_ten_minutes_after_their_step_was_saved_and_all_after_the_end():
    async def main():
        bulk, left = await interrupted(boats(range(800)))
        clock, saved = bulk.process.clock, (await bulk.shown())["ProcessedItemCount"]
        kept = lambda: len(memos_in(bulk.process.commit.store)) - 1  # One is the share's mark.
        await sweep(bulk)
        assert kept() == len(left)
        clock.ahead += 601
        await sweep(bulk)
        assert kept() == len(left) - saved

        await bulk.restart()
        await bulk.ended()
        await asyncio.sleep(service.ROUND_SECONDS + 1)
        clock.ahead += 601
        await sweep(bulk)
        assert kept() == 0
        clock.ahead += 7 * 86_400
        await sweep(bulk)
        assert not memos_in(bulk.process.commit.store)

    virtual_hosts.run(main())


def test_a_worker_that_has_lost_its_task_writes_nothing_after_the_memos_are_gone(monkeypatch):
    sent, put = [], LocalSink.put
    monkeypatch.setattr(LocalSink, "put", lambda *words: (sent.append(words), put(*words))[1])

    async def main():
        node = Node(clock=JumpingClock(), object_store=memory_store.MemoryStore("files"))
        bulk = await BulkPutting(node).create()
        await bulk.put(boats(range(4)))
        left = await bulk.overrule()
        await asyncio.sleep(service.ROUND_SECONDS + 1)
        node.clock.ahead = 601
        await sweep(bulk)
        assert len(memos_in(node.commit.store)) == 1  # the share's mark alone

        assert len(await put(*sent[0])) == 4
        await bulk.check_left(left, 4)

    virtual_hosts.run(main())


def refuse_write(*_records, **_options):
    raise StoreAway(AWAY)


def test_it_writes_nothing_on_a_plan_that_could_not_be_saved():
    @with_boats
    async def _(bulk):
        jobs = bulk.process.backups.jobs

        async def lose_the_control_store(_verb, _name):
            jobs.save = refuse_write

        bulk.bucket.objects["in/a"] = boats(range(4))
        bulk.bucket.before = lose_the_control_store
        await bulk.start()
        await asyncio.sleep(10)
        assert not await bulk.items()

        bulk.bucket.before = memory_store.at_once
        del jobs.save
        assert counts(await bulk.ended()) == ("COMPLETED", 4, 0)


def test_an_object_whose_end_could_not_be_saved_is_not_left_half_counted(monkeypatch):
    monkeypatch.setattr(Workers, "count", 2)
    monkeypatch.setattr(bulk_run, "SHARE_BYTES_MIN", 1)
    run = Workers.run

    async def run_unless_done(workers, job, task, progress, note):
        assert not progress["is_done"], "the share would loop for ever, and never yield"
        await run(workers, job, task, progress, note)

    monkeypatch.setattr(Workers, "run", run_unless_done)

    @with_boats
    async def _(bulk):
        jobs = bulk.process.backups.jobs
        save_part = jobs.save_part

        def refuse_once(job, name, part):
            if name.startswith("read-"):  # The other share's step ends in the same turn.
                del jobs.save_part
                refuse_write()
            save_part(job, name, part)

        jobs.save_part = refuse_once
        done = await bulk.put({"in/a": boats([1]), "in/b": boats([2])})

        assert counts(done) == ("COMPLETED", 2, 0)
