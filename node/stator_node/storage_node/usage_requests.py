"""Registers the requests by which the supervisor fetches meters' deltas and shares out units."""

from __future__ import annotations

from functools import partial

from stator_node.cluster.operation_codes import OperationCode
from stator_node.insights import tallies
from stator_node.partitions.host import PartitionHost
from stator_node.storage_node.node_requests import NodeRequests
from stator_node.usage import carrying, sharing
from stator_node.usage.news import Sources


def dock(host: PartitionHost, requests: NodeRequests) -> Sources:
    """Returns the node's sources of deltas."""

    def held() -> set[int]:
        return {each.state.table.identifier for each in host.partitions.values() if each.state}

    sources, holdings = Sources(), host.meters.holdings
    sources.add_samples(lambda: host.meters.samples(held()))
    tallies.attach(host.meters, sources)
    requests.dock(
        {
            OperationCode.USAGE: partial(carrying.answer, sources),
            OperationCode.CLAIM_UNITS: partial(sharing.claim, holdings, host.clock),
            OperationCode.SHARE_UNITS: partial(sharing.take, holdings, host.clock),
        }
    )
    requests.reserve(OperationCode.TRACE)  # `traced_requests.py` takes it, where it is on.
    requests.reported[carrying.COUNTS] = lambda: True
    return sources
