"""What a large pool costs, and a tenth of it, by simulation: `make bench-large-pool`.

For each storage pod there are 0.3 gateways, 25 tables and 200 partitions. Python's collector is
off, since all simulated processes share one heap.
"""

from __future__ import annotations

import argparse
import gc
import logging
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from pages.performance_page import table
from simulation import refill
from simulation.large_pool import LargePool, Size

PODS = (10, 100)
REST_SECONDS = 25.0  # two plans of the supervisor, and more


def resident_megabytes() -> float:
    return int(Path("/proc/self/statm").read_text().split()[1]) * 4_096 / 1e6


def measure(size: Size, rest_seconds: float) -> dict[str, str]:
    gc.disable()
    logging.disable(logging.WARNING)  # Each process warns of each pod of the lost zone.
    pool = LargePool(size)
    pool.start()
    pool.world.is_timed = True
    rest, before = pool.rest(rest_seconds), resident_megabytes()
    serves_after, of_gateway = pool.add_gateway(), resident_megabytes() - before
    led_after, known_after = pool.lose_zone()
    return {
        "storage pods, gateways": f"{size.pods}, {size.gateways}",
        "tables, partitions": f"{size.tables:,}, {size.tables * size.partitions_each:,}",
        "at rest, the supervisor's part of a core (aim: 50%)": f"{rest.cores['s']:.1%}",
        "the busiest gateway's (5%)": f"{rest.cores['g']:.1%}",
        "the busiest storage pod's (10%)": f"{rest.cores['n']:.1%}",
        "cores of all together": f"{rest.all_cores:.2f}",
        "messages a second of all together": f"{rest.messages:,.0f}",
        "seconds until a new gateway has read an item (5)": f"{serves_after:.2f}",
        "MB that its view of the pool takes": f"{of_gateway:.0f}",
        "seconds until all partitions are led after a zone is lost (10)": f"{led_after:.2f}",
        "until a gateway knows those leaders": f"{known_after:.2f}",
    }


def measure_refill(pods: int) -> dict[str, str]:
    """By the planner alone (`refill.py`). A zone has a tenth of the partitions, to end sooner."""
    gc.disable()
    of_pod = refill.refill(refill.pool(pods, 200 * pods), ["n2"])
    world = refill.pool(pods, 200 * pods)
    refill.replace_pods(world, refill.last_zone(world))
    _, plan_seconds = refill.timed_plan(world)
    speeds = []
    for is_shared in (False, True):
        world = refill.pool(pods, 20 * pods)
        done = refill.refill(world, refill.last_zone(world), is_shared=is_shared)
        speeds.append(f"{done.times_four_moves:.1f}")
    return {
        "storage pods": f"{pods}",
        "pods that send a lost pod's replicas at once": f"{of_pod.senders}",
        "a lost pod's copies, times as fast as by four moves": f"{of_pod.times_four_moves:.1f}",
        "a lost zone's (aim at 100 pods: 25)": speeds[0],
        "the same if one move alone takes all that a pod can send or receive": speeds[1],
        "seconds of processor for a plan while a zone is refilled": f"{plan_seconds:.2f}",
    }


def report(said: list[str], runs: list[tuple]) -> None:
    """A column for each run: a function and its arguments."""
    found = []
    for run in runs:
        with ProcessPoolExecutor(1) as process:  # Its memory goes with it.
            found.append(process.submit(*run).result())
    first, *rows = ([name, *(each[name] for each in found)] for name in found[0])
    lines = [*said, *table(first, rows)]
    print("\n".join(lines))


def main() -> None:
    parser = argparse.ArgumentParser(description="A large pool, by simulation")
    parser.add_argument("--pods", type=int, action="append", help="may be repeated")
    parser.add_argument("--gateways", type=int, help="0.3 for each pod")
    parser.add_argument("--seconds", type=float, default=REST_SECONDS, help="of rest")
    parser.add_argument("--refill", action="store_true", help="only how lost copies are made anew")
    options = parser.parse_args()
    counts = options.pods or PODS
    if not options.refill:
        sizes = [Size(pods, options.gateways or round(0.3 * pods), 25 * pods) for pods in counts]
        said = [
            "Simulated: every process plays its whole role over empty tables, and takes as long as",
            "it took this machine. Real ones also pay for system calls, TLS, RocksDB and their",
            "start.",
        ]
        runs = [(measure, size, options.seconds) for size in sizes]
        report(said, runs)
    said = [
        "The real planner over a model: a copy takes 100 s, a plan is made every 5 s, and each",
        "lost pod is replaced by an empty one. There are 200 partitions for each pod, and 20 where",
        "a zone's refill is timed. Four moves are taken to follow each other without a pause.",
    ]
    runs = [(measure_refill, pods) for pods in counts]
    report(said, runs)


if __name__ == "__main__":
    main()
