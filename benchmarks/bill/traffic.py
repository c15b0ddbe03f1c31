"""The bytes between the zones of a sized pool, from those on the cut-out's links.

A turn has bytes a second for each kind of link, named by its ends: `node-node`, `gateway-node`,
`node-supervisor` and `gateway-supervisor`. `spare-node` are the links of a gateway that serves no
client. They carry only reports and pings, which tells these apart from the requests on the others.
Likewise `median pair` is what two storage pods send each other if they share no busy partition.

The kernel counts each connection's bytes and packets. Reports and pings are measured with one and
with four busy replicas on a pod. They are subtracted from the requests, and scaled to the pool's
pods, gateways and replicas, within the bounds below.
"""

from __future__ import annotations

from typing import NamedTuple

from bill.sizing import PEERS, ZONES, Pool, between, pinged
from pages.performance_page import Figures

CROSSING = (ZONES - 1) / ZONES  # the share of a process's links that leave its zone
FAR_NODES, NODE_PAIRS = 2 * PEERS, 2 * PEERS + PEERS**2  # of the cut-out, across zones
LIGHT_REPLICAS = 4  # busy ones on each peer in the light turn. The other turns have one.
# Upper bounds of what a pool reports.
# A gateway takes four reports a second from each of so many pods, and no more from a larger pool.
POLLED_PODS = 10
REPORTED_REPLICAS = 10  # A pod renews the figures of so many, four times a second.


class Traffic(NamedTuple):
    """In bytes a second."""

    writes: float
    reads: float
    reports: float  # and all else that gateways and supervisors ask periodically
    pings: float


def of_pool(turns: Figures, pool: Pool) -> Traffic:
    load, pods = pool.load, pool.storage.pods
    by_partition_rate = {
        turns["light"]["rate"] / PEERS / LIGHT_REPLICAS: for_a_request(turns, "light"),
        turns["realistic"]["rate"] / PEERS: for_a_request(turns, "realistic"),
    }
    write = between(by_partition_rate, load.writes / load.partitions)
    # Each of a pair pings the other. Only idle pods skip every second ping.
    ping = max(turns["realistic"]["median pair"], 2 * turns["rest"]["median pair"]) / 2

    def reports(link: str, polled: float) -> float:
        one, four = (turns[each][link] / FAR_NODES for each in ("realistic", "light"))
        replicas = min(ZONES * load.partitions, REPORTED_REPLICAS * pods * pods / polled) / pods
        more = max(0, four - one) * (replicas - 1) / (LIGHT_REPLICAS - 1)
        return float(polled * max(0, one - ping + more))

    of_gateway = reports("spare-node", min(pods, POLLED_PODS))
    of_gateway += turns["realistic"].get("gateway-supervisor", 0) / (ZONES - 1)
    askers = pool.gateways.pods + 1  # The supervisor that stands by asks like a gateway.
    return Traffic(
        load.writes * write,
        load.reads * for_a_request(turns, "reads"),
        CROSSING * (askers * of_gateway + reports("node-supervisor", pods)),
        CROSSING * (pods + askers + 1) * pinged(pods) * ping,
    )


def for_a_request(turns: Figures, name: str) -> float:
    """Return a request's own bytes, without the added reports and pings of busy pods."""

    def added(link: str) -> float:
        return float(turns[name][link] - turns["rest"][link])

    # In the light turn, most pairs may share a busy partition.
    pair = min(turns[each]["median pair"] for each in (name, "realistic"))
    periodic = NODE_PAIRS * (pair - turns["rest"]["median pair"]) + ZONES * added("spare-node")
    own = added("node-node") + added("gateway-node") - float(periodic)
    return max(0, own) / float(turns[name]["rate"])
