"""Without a supervisor a gateway describes tables by the catalog, or else by safe copies."""

import orjson
import pytest

from stator_core.errors import ResourceNotFoundException, ServiceUnavailable
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy
from stator_node.engine.routing.own_reads import OwnReads
from support.engine.scripted_links import (
    NODES,
    LoopClock,
    music,
    partition,
    polled_view,
    replica,
    reports,
)
from support.small_cluster import CALLER
from support.virtual_hosts import in_virtual_time

TABLE = music()


async def answer(operation, copy, records):
    """The pods hold `copy`. The catalog has `records`, or does not answer if they are None."""
    view = await polled_view()
    held = [replica(copy, partition(copy)) | {"item_count": 7}] if copy else []
    view.links.answer = reports(dict.fromkeys(NODES, held))

    async def read_catalog():
        if records is None:
            raise ServiceUnavailable("away")
        view.learn_catalog(CatalogCopy(records, 9))

    reads = OwnReads(view, read_catalog, view.statistics, LoopClock(), CALLER.account)
    answered = await reads.answer(operation, {"TableName": "Music"}, CALLER)
    return answered and orjson.loads(answered)


@in_virtual_time
async def test_the_record_gives_the_status_though_the_copy_serves_already():
    copy, record = TABLE.changed(is_provisional=True), TABLE.changed(status="CREATING")

    assert (await answer("DescribeTable", copy, [record]))["Table"]["TableStatus"] == "CREATING"


@in_virtual_time
async def test_only_the_catalog_says_that_a_table_does_not_exist():
    with pytest.raises(ResourceNotFoundException):
        await answer("DescribeTable", TABLE, [])
    assert await answer("ListTables", None, [TABLE]) == {"TableNames": ["Music"]}

    for operation in ("DescribeTable", "DescribeTimeToLive", "ListTables"):
        assert await answer(operation, None, None) is None


@pytest.mark.parametrize("records", [None, [TABLE]])
@in_virtual_time
async def test_a_known_table_is_described_with_counts_that_are_fetched_for_it(records):
    described = (await answer("DescribeTable", TABLE, records))["Table"]

    assert (described["TableStatus"], described["ItemCount"]) == ("ACTIVE", 7)


@pytest.mark.parametrize("changes", [{"is_provisional": True}, {"status": "CREATING"}])
@in_virtual_time
async def test_a_copy_that_its_record_may_contradict_is_not_shown(changes):
    assert await answer("DescribeTable", TABLE.changed(**changes), None) is None
