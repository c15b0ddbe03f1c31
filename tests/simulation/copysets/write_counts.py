"""Counts what a write takes in a simulated pool. The same seed gives the same counts.

Puts of 1 KB arrive at random times, at random gateways. Each callback keeps its process busy for a
fixed time, so that work queues up and shares frames and syncs, as it does in a real process. Links
are not compressed, so that their frames can be counted.
"""

from __future__ import annotations

from collections import Counter

from simulation.large_pool import LargePool, MeasuredWorld, Placement, Size, loop_of_turn
from simulation.machines.clocks import NANOSECONDS, NodeClock
from simulation.promise import PromiseBroken
from simulation.workloads import execute
from stator_node.engine.transport.frame_format import FRAME_HEADER, LENGTH_BYTES, Kind

CALLBACK_SECONDS = 0.000_1
# These are the least and the mean seconds, for a network volume and for one way between zones.
SYNC_SECONDS = 0.001, 0.002
DELAY_SECONDS = 0.000_3, 0.000_5
PACKET_BYTES = 8_949  # what TCP carries in a jumbo frame
WARM_UP_SECONDS = 1.05  # A pod plans its syncs by the previous second of its clock.


class CountingWorld(MeasuredWorld):
    """Counts for all processes together, periodic work included."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.counts: Counter[str] = Counter()
        self.callback_seconds = 0.0

    def add_node(self, *given, **named):
        """All clocks are right, in place of the time that real processes agree on."""
        node = super().add_node(*given, **named)
        node.clock = NodeClock(lambda: self.now, offset=self.now / NANOSECONDS)
        return node

    def record(self, _actor, what, *_) -> None:
        self.counts["syncs"] += what == "disk sync"

    def record_callback(self, actor, _label) -> None:
        self.nodes[actor].loop.busy(self.callback_seconds)
        if actor.startswith("n"):
            self.counts["busy ms of storage pods"] += 1_000 * self.callback_seconds

    def record_sent(self, piece: bytes) -> None:
        self.counts["packets"] += -(-len(piece) // PACKET_BYTES)
        offset = 0
        while offset < len(piece):
            length, kind = FRAME_HEADER.unpack_from(piece, offset)
            self.counts["frames"] += 1
            self.counts["Raft's frames"] += kind == Kind.RAFT
            offset += LENGTH_BYTES + length

    def at(self, when, action, *args) -> None:
        if loop := loop_of_turn(args):
            self.counts["wake-ups"] += loop._busy_until < self.now
        super().at(when, action, *args)


def counts_for_a_write(
    size: Size, placement: Placement, rate: float, seconds: float, seed: int = 1
) -> dict[str, float]:
    world = CountingWorld(seed)
    pool = LargePool(size, world, placement)
    pool.start()
    links = world.network.settings
    links.delay_seconds_min, links.delay_seconds_mean = DELAY_SECONDS
    for pod in pool.pods:
        pod.disk.settings.sync_seconds_min, pod.disk.settings.sync_seconds_mean = SYNC_SECONDS
    world.callback_seconds = CALLBACK_SECONDS
    world.run(-pool.pods[0].clock.now() % 1)
    _keep_writing(pool, rate)
    world.run(WARM_UP_SECONDS)
    world.counts.clear()
    world.run(seconds)
    world.end()
    writes = world.counts.pop("writes", 0)
    if writes < 0.8 * rate * seconds:
        raise PromiseBroken(f"only {writes} writes were answered: lower the rate")
    return {name: count / writes for name, count in sorted(world.counts.items())}


def _keep_writing(pool: LargePool, rate: float) -> None:
    world = pool.world
    gateway = world.random.choice(list(pool.gateways.values()))
    world.nodes[gateway.name].loop.create_task(_put(pool, gateway))
    world.after(world.random.expovariate(rate), _keep_writing, pool, rate)


async def _put(pool: LargePool, gateway) -> None:
    world, began = pool.world, pool.world.now
    text = world.random.randbytes(480).hex()
    item = {"pk": {"S": text[:16]}, "sk": {"S": "a"}, "text": {"S": text}}
    table = world.random.choice(pool.tables)
    await execute(gateway, "PutItem", {"TableName": table.name, "Item": item})
    world.counts["writes"] += 1
    world.counts["ms until the answer"] += 1_000 * (world.now - began) / NANOSECONDS
