"""While messages queue up on their way to a follower, eventual reads are still recent."""

import asyncio

import pytest

from simulation.cluster_run import ending
from simulation.gray_failures.link_run import Run

pytestmark = pytest.mark.long

PACKET_BYTES = 1_400
WRITTEN_BYTES, PAUSE_SECONDS = 4_000, 0.2  # for each key


def throttle(run, target, bytes_per_second):
    """Let each stream from another node to `target` carry only so much, and queue the rest."""
    streams, send = run.network.streams, run.network.streams.send

    def send_slowly(end, piece):
        if piece is None or end.name not in run.nodes or end.peer.name != target:
            send(end, piece)
            return
        for start in range(0, len(piece), PACKET_BYTES):
            packet = piece[start : start + PACKET_BYTES]
            nanoseconds = len(packet) * 10**9 // bytes_per_second
            end.last_arrival = max(end.last_arrival, run.world.now) + nanoseconds
            send(end, packet)

    streams.send = send_slowly


async def write_large_items(run, key):
    while True:
        await run.write("g2", key, padding=run.chance.randbytes(WRITTEN_BYTES // 2).hex())
        await asyncio.sleep(PAUSE_SECONDS)


def test_a_follower_behind_a_congested_link_passes_its_reads_on():
    run = Run(0)
    with ending(run.world):
        run.begin()
        throttle(run, "n1", 10_000)  # It is in the zone of the gateway that reads.
        for key in run.keys:
            run.bank.start("g2", write_large_items(run, key))
        run.bank.start("g1", run.read_on(with_index=False))

        run.cluster.run(9.0)

        assert run.counts["reads"] > 150
        assert run.cluster.gateways["g1"].view.old_reads == 0
