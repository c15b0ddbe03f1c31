"""A ScheduledExport with a real supervisor, its storage nodes and its archive behind."""

import asyncio
import gzip
import json
import random
from datetime import UTC, datetime

import pytest

from model.objects import lose, restore, rewind, snapshot
from real_supervisor import NAMESPACE, POOL, play
from samples.sample_backups import body_of
from stator_core.times import time_text
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.work_queue import Key
from support.backups.memory_store import MemoryBucket
from support.engine.scripted_links import LoopClock

pytestmark = pytest.mark.long

KIND, HOUR = "ScheduledExport", 3_600
WEEK = {"enabled": True, "recoveryPeriodInDays": 7}


class Lake:
    """The table Music, an hourly schedule, and a reader of its bucket."""

    def __init__(self, monkeypatch):
        self.skipped, usual = 0, LoopClock.now
        monkeypatch.setattr(LoopClock, "now", lambda clock: usual(clock) + self.skipped)
        self.bucket, self.chance = MemoryBucket(), random.Random(1)

    async def begin(self, kept, **spec):
        self.kept = kept
        kept.cluster.object_store.buckets["lake"] = self.bucket
        pool = kept.server.objects["storagepools", NAMESPACE, POOL]
        pool["spec"]["allowedTargets"] = ["s3://lake"]
        await self.recovery(WEEK)
        kept.server.put(body_of(KIND, schedule="0 * * * *", **spec))

    async def recovery(self, wanted):
        self.kept.put_table(pointInTimeRecovery=wanted)
        await self.kept.until_rest()

    async def write(self):
        for _ in range(8):
            key = {"Artist": {"S": self.chance.choice("abcdef")}}
            if number := self.chance.randrange(3):
                item = key | {"n": {"N": str(number)}}
                await self.kept.cluster.execute("PutItem", TableName="Music", Item=item)
            else:
                await self.kept.cluster.execute("DeleteItem", TableName="Music", Key=key)

    async def look(self):
        await asyncio.sleep(0.3)
        self.kept.now = datetime.fromtimestamp(self.kept.cluster.clock.now(), UTC)
        return await self.kept.look(KIND)

    async def run_after(self, hours):
        """Until the run is exported. Every other status is lost, as if the operator was killed."""
        self.skipped += hours * HOUR
        run = time_text(self.kept.cluster.clock.now() // HOUR * HOUR)
        for _ in range(30):
            before = await self.kept.api.get(KIND, NAMESPACE, "one")
            await self.look()
            self.kept.server.put(before)
            body = await self.look()
            if body["status"].get("chain", {}).get("exportedUntil") == run:
                return body
        raise AssertionError(body["status"])

    def summaries(self):
        objects = self.bucket.objects
        return [json.loads(objects[name]) for name in objects if name.endswith("summary.json")]

    async def check(self, body):
        """The chain's exports, applied in order, equal the table. Returns their number."""
        objects, chain, items = self.bucket.objects, body["status"]["chain"], {}
        following = {each.get("exportFromTime"): each for each in self.summaries()}
        summary, count = json.loads(objects[chain["fullExportManifest"]]), 0
        end = datetime.fromisoformat(summary["exportTime"]).timestamp() + 0.001
        end = time_text(round(end)).replace("Z", ".000Z")
        while summary is not None:
            for entry in map(json.loads, objects[summary["manifestFilesS3Key"]].splitlines()):
                lines = gzip.decompress(objects[entry["dataFileS3Key"]]).splitlines()
                for line in map(json.loads, lines):
                    key = (line.get("Keys") or line["Item"])["Artist"]["S"]
                    assert items.get(key) == line.get("OldImage")
                    items[key] = line.get("Item") or line.get("NewImage")
            end, count = summary.get("exportToTime", end), count + 1
            summary = following.get(end)
        found = (await self.kept.cluster.execute("Scan", TableName="Music"))["Items"]
        exported = {key: item for key, item in items.items() if item}
        assert found and exported == {item["Artist"]["S"]: item for item in found}
        return count

    def events(self, reason):
        return [each["note"] for each in self.kept.server.of("Event") if each["reason"] == reason]


@pytest.fixture
def lake(monkeypatch):
    return Lake(monkeypatch)


def test_the_exports_in_order_equal_the_table_and_none_is_made_twice(lake):
    async def scene(kept):
        await lake.begin(kept)
        for hours in (1, 1, 49):
            await lake.write()
            body = await lake.run_after(hours)
            await lake.check(body)
        assert await lake.check(body) == len(lake.summaries()) == 5

        await lake.write()
        lake.skipped += HOUR
        before = await kept.api.get(KIND, NAMESPACE, "one")
        await lake.look()
        kept.server.put(before)
        await kept.cluster.until(lambda: len(lake.summaries()) == 6)
        await kept.cluster.until(lambda: not kept.cluster.backups.jobs.running())
        # By then DynamoDB's ClientToken has expired.
        assert await lake.check(await lake.run_after(9)) == len(lake.summaries()) == 7
        assert lake.events("ChainBroken") == []

    play(scene, archive=True)


def test_a_missing_bucket_and_a_pause_of_recovery_are_told_and_overcome(lake):
    async def scene(kept):
        await lake.begin(kept)
        await lake.run_after(1)
        await lake.write()
        buckets, lake.skipped = kept.cluster.object_store.buckets, lake.skipped + HOUR
        del buckets["lake"]
        for _ in range(3):
            await lake.look()
        assert "there is no bucket lake" in lake.events("ExportFailed")[0]
        buckets["lake"] = lake.bucket
        assert await lake.check(await lake.run_after(1)) == 2

        await lake.recovery(WEEK | {"enabled": False})
        await lake.write()
        await lake.look()
        assert "spec.pointInTimeRecovery" in lake.events("RecoveryOff")[0]
        await lake.recovery(WEEK)
        body = await lake.run_after(1)
        assert await lake.check(body) == 1
        assert condition_of(body, "Continuous")["status"] == "False"
        (note,) = lake.events("ChainBroken")
        assert "recovery reaches back only to" in note

    play(scene, archive=True)


def test_each_export_is_in_the_pools_audit(lake):
    async def scene(kept):
        kept.server.objects["storagepools", NAMESPACE, POOL]["spec"]["audit"] = {"table": "Music"}
        await lake.begin(kept)
        lake.skipped += HOUR
        refused = condition_of(await lake.look(), "Accepted")  # Music has other keys.
        assert "cannot be put on record" in refused["message"]
        assert not kept.cluster.backups.jobs.any()

        kept.server.objects["storagepools", NAMESPACE, POOL]["spec"]["audit"] = {"table": "trail"}
        await lake.run_after(0)
        items = (await kept.cluster.execute("Scan", TableName="trail"))["Items"]
        records = [json.loads(each["event"]["S"]) for each in items]
        assert sorted((it["eventType"], it["eventName"], it["userAgent"]) for it in records) == [
            (type_, "ExportTableToPointInTime", "ScheduledExport/one")
            for type_ in ("AwsApiCall", "StatorIntent")
        ]

    play(scene, archive=True)


def test_a_table_of_another_namespace_is_refused(lake):
    async def scene(kept):
        await lake.begin(kept)
        kept.put_pool(namespace="other")
        body = body_of(KIND)
        kept.server.put(body | {"metadata": body["metadata"] | {"namespace": "other"}})
        await kept.backups(Key(KIND, "other", "one"))
        foreign = await kept.api.get(KIND, "other", "one")
        assert condition_of(foreign, "Accepted")["reason"] == "TableUnknown"

    play(scene, archive=True)


def test_the_chain_goes_on_after_a_restore_of_the_object_and_of_etcd(lake):
    async def scene(kept):
        await lake.begin(kept)
        await lake.run_after(1)
        saved = snapshot(kept.server)
        restore(kept.server, lose(kept.server, KIND))
        await lake.write()
        await lake.run_after(1)
        rewind(kept.server, saved)
        await lake.write()
        assert await lake.check(await lake.run_after(1)) == len(lake.summaries()) == 3

    play(scene, archive=True)
