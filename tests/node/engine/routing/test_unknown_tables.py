"""A gateway that has missed something new serves it, and denies only what a fresh poll lacks."""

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
from stator_node.engine.cluster_client.fresh_polls import FreshPolls
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.routing.streams import ClusterStreams
from stator_node.engine.routing.unknown_tables import UnknownTables
from stator_node.interfaces import Caller
from stator_node.pending import answer_to
from support.deleted_tables.kept_tables import kept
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


async def ask(view, operation, body, region="us-east-1"):
    inner = SimpleNamespace(operations=(), execute=lambda *_: view.serving("Music").name.encode())
    stage = UnknownTables(view, FreshPolls(view).next, frozenset({"eu-west-1"}), inner)
    return await answer_to(stage.execute(operation, body, Caller("key", "1" * 12, region)))


@pytest.mark.parametrize("operation", REQUESTS)
@in_virtual_time
async def test_a_table_that_is_newer_than_the_last_poll_is_served_and_costs_one_poll(operation):
    view = await polled_view()
    view.links.answer = CREATED

    for _ in range(2):
        assert await ask(view, operation, REQUESTS[operation]) == b"Music"
    assert len(view.links.asked) == len(NODES)


@pytest.mark.parametrize(
    "answering, error",
    [(0, ServiceUnavailable), (1, ServiceUnavailable), (2, ResourceNotFoundException)],
)
@in_virtual_time
async def test_a_denial_needs_two_zones_even_right_after_a_good_poll(answering, error):
    view = await polled_view()
    view.links.answer = reports({each: [] for each in NODES[:answering]})

    with pytest.raises(error):
        await ask(view, "GetItem", REQUESTS["GetItem"])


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
async def test_forwarded_invalid_and_control_requests_cause_no_poll(asked):
    view = await polled_view()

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


@pytest.mark.parametrize("operation", ["Query", "Scan", "SearchVectors"])
@in_virtual_time
async def test_an_index_that_is_newer_than_the_last_poll_costs_one_poll(operation):
    index = {"IndexName": "New", "KeySchema": keys("pk"), "Projection": {"ProjectionType": "ALL"}}
    schema = {"KeySchema": keys("pk"), "AttributeDefinitions": attributes(pk="S")}
    view = await view_of(holding(music(**schema)))
    indexed = music(**schema, GlobalSecondaryIndexes=[index])
    view.links.answer = holding(indexed, description_epoch=2)

    for _ in range(2):
        await ask(view, operation, {"TableName": "Music", "IndexName": "New"})
    assert view.tables["Music"].index("New") and len(view.links.asked) == len(NODES)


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
async def test_a_shard_is_denied_only_by_two_zones_that_had_time_for_it(
    operation, denial, is_dated
):
    for age, zones, error in (
        (60, 2, denial),
        (60, 1, ServiceUnavailable),
        (1, 3, ServiceUnavailable),
    ):
        before, _, requests = rolled_shard(age, is_dated=is_dated)
        view = await view_of(holding(TABLE, before))
        view.links.answer = holding(TABLE, before, NODES[:zones])
        await view.poll()

        with pytest.raises(error):
            read_stream(view, operation, requests[operation])


@pytest.mark.parametrize("zones, error", [(1, ServiceUnavailable), (2, ResourceNotFoundException)])
@in_virtual_time
async def test_a_stream_is_denied_only_by_two_zones(zones, error):
    view = await view_of(reports({each: [] for each in NODES[:zones]}))

    with pytest.raises(error):
        read_stream(view, "DescribeStream", REQUESTS["DescribeStream"])


@pytest.mark.parametrize("operation", ["GetRecords", "GetShardIterator", "DescribeStream"])
@in_virtual_time
async def test_the_stream_of_a_deleted_table_is_read_without_a_poll(operation):
    _, shards, requests = rolled_shard(0)
    view = await view_of(holding(kept(TABLE), shards))

    with pytest.raises(ResourceNotFoundException):  # The stand-in behind the stage wants the table.
        await ask(view, operation, (requests | REQUESTS)[operation])
    assert view.links.asked == []
