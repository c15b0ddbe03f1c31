"""An upgrade that a pool's field finalizes is recorded once, however often the operator asks."""

import asyncio
import json

import pytest

from stator_node.features.operator_api.audit import OperatorAudit
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.features.operator_api.requests import OperatorRequests
from support.engine.upgraded_cluster import old_gateway, upgraded
from support.one_node import CALLER
from support.small_cluster import CLUSTER
from support.virtual_hosts import in_virtual_time

QUERY = {"audit": "table:trail", "object": "StoragePool/default"}
FINALIZE = OperatorRequest("PUT", ("format-level",), QUERY, {"level": 5})


@in_virtual_time
async def test_finalizing_leaves_one_intent_and_one_outcome(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        audit = OperatorAudit(lambda: cluster.router, cluster.catalog, CALLER, cluster.clock)
        parts = CLUSTER, cluster.view, cluster.supervisor, cluster.clock, None
        requests = OperatorRequests(*parts, audit=audit)
        await cluster.until(lambda: len(cluster.view.fresh()) == 3)
        with old_gateway(cluster.pods[0]) as links:
            await cluster.until(lambda: links.is_up(cluster.pods[0].node_id))
            with pytest.raises(Refused, match="old-gateway"):
                await requests.answer(FINALIZE)
        await asyncio.sleep(1)
        for _ in range(2):
            assert await requests.answer(FINALIZE) == {"format_level": 5}
        await audit.stop()
        found = await cluster.execute("Scan", TableName="trail", ConsistentRead=True)

    events = [json.loads(each["event"]["S"]) for each in found["Items"]]
    assert sorted(each["eventType"] for each in events) == ["AwsApiCall", "StatorIntent"]
    for each in events:
        assert (each["eventName"], each["userAgent"]) == ("StatorFinalizeUpgrade", QUERY["object"])
        assert each["requestParameters"] == {"formatLevel": 5}
