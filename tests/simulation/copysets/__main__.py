"""Compares the planner's placements with copysets, by simulation.

    PYTHONPATH=tests:benchmarks .venv/bin/python -m simulation.copysets

With copysets, all partitions lie on a few fixed sets of three pods, so that more messages can share
a frame. This counts frames, packets, syncs and wake-ups for a write, and the time to repair a lost
volume. It takes three minutes.

The planner does without them: they save only 3 % of the packets, and a repair takes twice as long.
"""

from __future__ import annotations

import argparse
import copy
import gc
import logging
from functools import partial
from statistics import fmean

from simulation import refill
from simulation.copysets import placements
from simulation.copysets.write_counts import counts_for_a_write
from simulation.large_pool import ZONES, Size
from simulation.measure import report
from support.engine.placement_world import PlannedCluster

PLACEMENTS = {
    "restored": placements.restored,
    "grown": placements.grown,
    "one-copyset": placements.in_copysets,
    "two-copysets": partial(placements.in_copysets, sets_of_a_pod=2),
}
LOST_PODS = 6


def measure(name: str, pods: int, rate: float, seconds: float) -> dict[str, str]:
    gc.disable()
    logging.disable()  # Gateways complain while they start. A write that fails ends the run.
    world = PLACEMENTS[name](pods)
    placement = placements.placement_of(world)
    size = Size(pods, round(0.4 * pods), placements.TABLES, placements.PARTITIONS_EACH)
    counts = counts_for_a_write(size, placement, rate, seconds)
    return {
        "placement": name,
        "peers of a pod": f"{placements.mean_peers(placement):.1f}",
        **{f"for a write: {what}": f"{count:.2f}" for what, count in counts.items()},
        "seconds to repair a lost volume": f"{repair_seconds(world, is_shared=False):.0f}",
        "if a pod's copies share its speed": f"{repair_seconds(world, is_shared=True):.0f}",
    }


def repair_seconds(world: PlannedCluster, *, is_shared: bool) -> float:
    """Any pod of the zone may receive a copy. A repair that kept the copysets would be slower."""
    names = list(world.machines)
    return fmean(
        refill.refill(copy.deepcopy(world), [lost], is_shared=is_shared).seconds
        for lost in names[:: max(1, len(names) // LOST_PODS)]
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pods-per-zone", type=int, default=10)
    parser.add_argument("--rate", type=float, default=5_000, help="writes a second")
    parser.add_argument("--seconds", type=float, default=0.5, help="of virtual time")
    parser.add_argument("--placement", choices=PLACEMENTS, action="append", help="may be repeated")
    options = parser.parse_args()
    pods = len(ZONES) * options.pods_per_zone
    said = [
        f"Simulated: {pods} storage pods and {options.rate:,.0f} writes a second. Repairs are the",
        f"real planner's, in a model where a copy takes {refill.COPY_SECONDS:.0f} s.",
    ]
    names = options.placement or PLACEMENTS
    report(said, [(measure, name, pods, options.rate, options.seconds) for name in names])


if __name__ == "__main__":
    main()
