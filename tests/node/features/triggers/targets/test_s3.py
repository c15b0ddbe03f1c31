"""A bucket as a target, and the SQL of docs/triggers/object-store.md over what it gets."""

import asyncio
import threading
from contextlib import ExitStack, closing
from dataclasses import replace
from decimal import Decimal

import boto3
import orjson
import pytest

from stator_core.clock import stamp_at
from stator_core.features.triggers import s3
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Definition, Settings
from stator_core.model.feeds.stream import sequence_number
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.settings import beside
from stator_node.engine.object_store.store import OpenStore
from stator_node.features.triggers.targets import binding
from stator_node.features.triggers.targets.calls import TargetCalls
from support import blackbox
from support.backups.memory_store import MemoryStore
from support.blackbox import wait_for
from support.triggers import lake

EVENT = Event([Record(stamp_at(1000), "shard", "1", "id", b"{}")])


def call(store, url="s3://lake/orders", event=EVENT, confirm=None):
    definition = Definition("uuid", "f", Settings(), binding.of_flag(url, None))
    return asyncio.run(TargetCalls(store).call(definition, event, confirm))


def test_without_a_store_or_a_bucket_records_wait_and_it_says_what_to_do(tmp_path):
    no_store, no_bucket = call(None), call(OpenStore(beside(tmp_path)))

    assert no_store.is_away and "--archive" in no_store.problem
    assert no_bucket.is_away and f"make {tmp_path}/buckets/lake" in no_bucket.problem


def test_the_archives_prefix_is_refused_before_any_request(tmp_path):
    nowhere = f"http://127.0.0.1:{blackbox.free_port()}"
    settings = replace(beside(tmp_path), archive="s3://lake/a", endpoint=nowhere)
    outcome = call(OpenStore(replace(settings, credentials=tmp_path)), "s3://lake/a/orders")
    assert not outcome.done and "is the archive's" in outcome.problem


def test_neither_a_deposed_leader_nor_an_alarm_writes():
    async def deposed():
        raise NotLeading

    store = MemoryStore("lake")
    with pytest.raises(NotLeading):
        call(store, confirm=deposed)
    assert call(store, event=EVENT._replace(is_bare=True)).problem
    assert not store.bucket("lake").objects


def test_a_thread_compresses(monkeypatch):
    monkeypatch.setattr(s3, "object_of", lambda *_: (threading.current_thread().name, b""))
    store = MemoryStore("lake")
    assert call(store).done == 1
    assert threading.current_thread().name not in store.bucket("lake").objects


def test_credentials_of_its_own_are_refused(tmp_path):
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        (tmp_path / name).write_text("hidden")
    for rest in ("id:hidden@lake", f"lake?credentials={tmp_path}", f"lake?ca={tmp_path}/none"):
        with pytest.raises(ValueError, match="takes no"):
            binding.of_flag(f"s3://{rest}", None)
    assert binding.of_flag("s3://lake", tmp_path).headers == {}


@pytest.mark.long
def test_an_existing_item_with_a_stamp_of_a_faster_region_hides_no_later_change(tmp_path):
    def record(stamp, total):
        told = {"Keys": {"id": {"S": "a"}}, "NewImage": {"total": {"N": total}}}
        told["SequenceNumber"] = sequence_number(stamp)
        line = {"eventID": total, "eventName": "INSERT", "dynamodb": told}
        return Record(stamp, "shard", "", "", orjson.dumps(line))

    records = s3.read_at(record(900, "1"), 100), record(101, "2")
    lake.save(tmp_path, dict([s3.object_of(f"{lake.PREFIX}/", records, 0)]))
    assert lake.table_now(tmp_path) == [{"total": {"N": "2"}}]


@pytest.mark.long
def test_the_pages_sql_gives_the_history_the_table_and_an_export(tmp_path):
    def put(name, customer, total):
        order = {"id": {"S": name}, "customer": {"S": customer}, "total": {"N": total}}
        client.put_item(TableName="Orders", Item=order)

    def events():
        if not any((bucket / lake.PREFIX).rglob("*.gz")):
            return 0
        with lake.database(tmp_path) as database:
            return database.execute("SELECT count(*) FROM changes").fetchone()[0]

    (bucket := tmp_path / "data" / "buckets" / lake.BUCKET).mkdir(parents=True)
    with ExitStack() as stack:
        server = blackbox.Stator(tmp_path, "--function=lake=s3://lake/orders?seconds=0").start()
        stack.callback(server.kill)
        client = stack.enter_context(closing(blackbox.boto3_client(server.url)))
        table = client.create_table(
            TableName="Orders",
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            BillingMode="PAY_PER_REQUEST",
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        )["TableDescription"]
        put("A100", "Lena", "1")
        put("../\n'\"", "Ünal\n", "7")
        session = boto3.Session(blackbox.ACCESS_KEY, blackbox.SECRET, region_name=blackbox.REGION)
        with closing(session.client("lambda", endpoint_url=server.url)) as mappings:
            stream = {"EventSourceArn": table["LatestStreamArn"], "FunctionName": "lake"}
            mappings.create_event_source_mapping(**stream, StartingPosition="EXISTING_ITEMS")
        wait_for(lambda: events() == 2 or None, "the existing items")
        put("A100", "Lena", "2")
        client.delete_item(TableName="Orders", Key={"id": {"S": "A100"}})
        put("A100", "Lena", "1.5")
        put("A200", "Lena", "10")
        put("A300", "Omar", "3")
        client.delete_item(TableName="Orders", Key={"id": {"S": "A300"}})
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        client.update_continuous_backups(TableName="Orders", **recovery)
        client.export_table_to_point_in_time(
            TableArn=table["TableArn"], S3Bucket=lake.BUCKET, S3Prefix="nightly"
        )
        wait_for(lambda: next(bucket.rglob("manifest-summary.json"), None), "the export")
        wait_for(lambda: events() == 8 or None, "the changes")

    for each in [*(bucket / lake.PREFIX).rglob("*.gz")]:
        each.with_name(f"again-{each.name}").write_bytes(each.read_bytes())
    with lake.database(tmp_path) as database:
        history = [each[1:] for each in database.execute(lake.HISTORY).fetchall()]
        now, exported = (database.execute(each).fetchall() for each in (lake.NOW, lake.EXPORT))
    assert history == [("EXISTING", "1"), ("MODIFY", "2"), ("REMOVE", None), ("INSERT", "1.5")]
    assert now == exported == [("Lena", Decimal("11.5")), ("Ünal\n", 7)]
