"""A gateway that has missed something new serves it, and denies only what the catalog lacks."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.errors import (
    ResourceNotFoundException,
    ServiceUnavailable,
    TrimmedDataAccessException,
)
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream import ShardIterator
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.routing.streams import ClusterStreams
from stator_node.engine.routing.unknown_tables import UnknownTables
from stator_node.interfaces import Caller
from stator_node.pending import answer_to
from stator_node.roles.gateway import ignore_refusal
from support.deleted_tables.kept_tables import DELETION, kept
from support.engine.scripted_links import (
    NODES,
    LoopClock,
    music,
    partition,
    polled_view,
    replica,
    reports,
)
from support.table_bodies import attributes, keys
from support.virtual_hosts import in_virtual_time

TABLE = music(StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
CREATED = reports({each: [replica(TABLE, partition(TABLE))] for each in NODES})
STREAM_ARN = f"{TABLE.arn}/stream/{TABLE.latest_stream_label}"
REQUESTS = {
    "GetItem": {"TableName": "Music"},
    "Query": {"TableName": TABLE.arn},
    "BatchWriteItem": {"RequestItems": {"Music": []}},
    "TransactGetItems": {"TransactItems": [{"Get": {"TableName": "Music"}}]},
    "BatchExecuteStatement": {"Statements": [{"Statement": "SELECT * FROM Music"}]},
    "DescribeStream": {"StreamArn": STREAM_ARN},
}


async def ask(view, operation, body, region="us-east-1", *, records=None, reads=None):
    """The catalog has `records`, or does not answer if they are None. `reads` counts its reads."""

    async def read_catalog():
        if reads is not None:
            reads.append(operation)
        if records is None:
            raise ServiceUnavailable("away")
        view.learn_catalog(CatalogCopy(records, 0))

    inner = SimpleNamespace(operations=(), execute=lambda *_: view.serving("Music").name.encode())
    stage = UnknownTables(view, read_catalog, frozenset({"eu-west-1"}), ignore_refusal, inner)
    return await answer_to(stage.execute(operation, body, Caller("key", "1" * 12, region)))


@pytest.mark.parametrize("operation", REQUESTS)
@in_virtual_time
async def test_a_table_that_only_the_catalog_has_shown_is_served_and_costs_one_read(operation):
    view, reads = await polled_view(), []

    for _ in range(2):
        served = await ask(view, operation, REQUESTS[operation], records=[TABLE], reads=reads)
        assert served == b"Music"
    assert len(reads) == 1


@pytest.mark.parametrize("operation", REQUESTS)
@pytest.mark.parametrize(
    "records, error", [(None, ServiceUnavailable), ([], ResourceNotFoundException)]
)
@in_virtual_time
async def test_a_denial_needs_a_read_even_right_after_a_good_one(operation, records, error):
    view = await polled_view()
    view.learn_catalog(CatalogCopy([], 0))

    with pytest.raises(error):
        await ask(view, operation, REQUESTS[operation], records=records)


@pytest.mark.parametrize("operation", REQUESTS)
@in_virtual_time
async def test_a_known_table_is_served_at_once_without_the_catalog(operation):
    view, reads = await view_of(CREATED), []

    assert await ask(view, operation, REQUESTS[operation], reads=reads) == b"Music"
    assert reads == view.links.asked == []


@pytest.mark.parametrize(
    "asked",
    [
        ("GetItem", {"TableName": "Music"}, "eu-west-1"),
        ("GetItem", {"TableName": []}),
        ("DescribeStream", {}),
        ("GetRecords", {"ShardIterator": "?"}),
        ("GetShardIterator", {"ShardId": "?"}),
        ("CreateTable", {"TableName": "Music"}),
    ],
)
@in_virtual_time
async def test_forwarded_invalid_and_control_requests_cause_no_read(asked):
    view = await polled_view()
    view.learn_catalog(CatalogCopy([], 0))

    with pytest.raises(ResourceNotFoundException):
        await ask(view, *asked)
    assert view.links.asked == []


@in_virtual_time
async def test_a_tables_streams_are_listed_after_a_poll():
    view = await polled_view()
    view.links.answer = CREATED

    assert await ask(view, "ListStreams", {"TableName": "Music"}) == b"Music"


def holding(table, shards=(), nodes=NODES, **more):
    said = replica(table, partition(table)) | {"shards": stream_shards.to_json(shards)} | more
    return reports({each: [said] for each in nodes})


async def view_of(answer):
    view = await polled_view()
    view.links.answer = answer
    await view.poll()
    view.links.asked.clear()
    return view


@pytest.mark.parametrize("operation", ["Query", "Scan", "SearchVectors", "ExecuteStatement"])
@in_virtual_time
async def test_an_index_that_is_newer_than_the_last_poll_costs_one_read(operation):
    index = {"IndexName": "New", "KeySchema": keys("pk"), "Projection": {"ProjectionType": "ALL"}}
    schema = {"KeySchema": keys("pk"), "AttributeDefinitions": attributes(pk="S")}
    view = await view_of(holding(music(**schema)))
    indexed, reads = music(**schema, GlobalSecondaryIndexes=[index]).changed(revision=1), []
    body = {"TableName": "Music", "IndexName": "New"}
    if operation == "ExecuteStatement":
        body = {"Statement": 'SELECT * FROM "Music"."New"'}

    for _ in range(2):
        await ask(view, operation, body, records=[indexed], reads=reads)
    assert view.tables["Music"].index("New") and len(reads) == 1


def rolled_shard(age_seconds, *, is_dated=True):
    """Return a partition's shards before and after a roll, and requests for the new one."""
    now, label = int(LoopClock().now() * 1000), TABLE.latest_stream_label
    before = stream_shards.opened((), 1, label, "KEYS_ONLY", 0, is_dated=is_dated)
    after = stream_shards.rolled(before, 1, stamp_at(now - age_seconds * 1000))
    name = after[-1].shard_id
    iterator = ShardIterator(STREAM_ARN, name, after[-1].start, now, 1, False).encode()
    shard = {"StreamArn": STREAM_ARN, "ShardId": name, "ShardIteratorType": "TRIM_HORIZON"}
    children = {"Type": "CHILD_SHARDS", "ShardId": before[0].shard_id}
    requests = {"GetRecords": {"ShardIterator": iterator}, "GetShardIterator": shard}
    requests["DescribeStream"] = {"StreamArn": STREAM_ARN, "ShardFilter": children}
    return before, after, requests


@pytest.mark.parametrize("operation", ["GetRecords", "GetShardIterator", "DescribeStream"])
@in_virtual_time
async def test_a_shard_that_another_gateway_has_shown_is_found_by_a_poll(operation):
    before, after, requests = rolled_shard(0)
    view = await view_of(holding(TABLE, before))
    view.links.answer = holding(TABLE, after, applied=1)

    await ask(view, operation, requests[operation])
    assert view.feeds[1].shards == after
    await ask(view, "GetRecords", requests["GetRecords"])
    assert len(view.links.asked) == len(NODES)


def read_stream(view, operation, body):
    operations = StreamOperations(ClusterStreams(view, None, view), LoopClock()).operations()
    return operations[operation](body, None)


@pytest.mark.parametrize("is_dated", [False, True])
@pytest.mark.parametrize(
    "operation, denial",
    [("GetRecords", TrimmedDataAccessException), ("GetShardIterator", ResourceNotFoundException)],
)
@in_virtual_time
async def test_a_shard_is_denied_only_by_leaders_that_had_time_for_it(operation, denial, is_dated):
    for age, leads, error in (
        (60, True, denial),
        (60, False, ServiceUnavailable),
        (1, True, ServiceUnavailable),
    ):
        before, _, requests = rolled_shard(age, is_dated=is_dated)
        view = await view_of(holding(TABLE, before))
        view.links.answer = holding(TABLE, before, NODES[:1], leads=leads)
        await view.poll()

        with pytest.raises(error):
            read_stream(view, operation, requests[operation])


@pytest.mark.parametrize(
    "records, error",
    [
        (None, ServiceUnavailable),
        ([kept(TABLE)], ServiceUnavailable),
        ([], ResourceNotFoundException),
    ],
)
@in_virtual_time
async def test_a_stream_is_denied_only_by_the_catalog(records, error):
    view = await polled_view()
    if records is not None:
        now = replace(DELETION, time=LoopClock().now())
        view.learn_catalog(CatalogCopy([each.changed(deletion=now) for each in records], 9))

    with pytest.raises(error):
        read_stream(view, "DescribeStream", REQUESTS["DescribeStream"])


@pytest.mark.parametrize("operation", ["GetRecords", "GetShardIterator", "DescribeStream"])
@in_virtual_time
async def test_the_stream_of_a_deleted_table_is_read_without_a_poll(operation):
    _, shards, requests = rolled_shard(0)
    view = await view_of(holding(kept(TABLE), shards))
    view.learn_catalog(CatalogCopy([kept(TABLE)], 9))

    with pytest.raises(ResourceNotFoundException):  # The stand-in behind the stage wants the table.
        await ask(view, operation, (requests | REQUESTS)[operation])
    assert view.links.asked == []
