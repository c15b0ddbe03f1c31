"""How many pods a load needs, from what one pod used at a few rates with a zone lost.

A request costs less in a busier pod. So the pool is the least whose pods, at the cost of their own
rates, stay within the headroom.
"""

from __future__ import annotations

import itertools
import math
import statistics
from collections.abc import Iterable
from functools import partial
from typing import NamedTuple

from harness.realistic import BILLED_BYTES
from pages.performance_page import Figures
from stator_core.features.backups.archive import schedule
from stator_core.features.backups.archive.schedule import DAY_SECONDS, STORED_PER_BILLED_BYTE

ZONES = 3
PEERS = 4  # of the measured pod, in each other zone
MILLISECONDS_MAX = 750  # of a pod's CPU time in a second, with a zone lost
TABLES = 4
PARTITION_GIGABYTES, PARTITION_READS = 10.7, 3_000  # at which it splits; a write counts as three
SCRUB_SECONDS = 3_600
WINDOW_DAYS = 35
OPERATION_BYTES = 256 << 10  # gp3 counts a sequential read in such pieces.
PINGS_PER_SWEEP = 25  # A process with more links pings them in turns.


class Load(NamedTuple):
    gigabytes: float
    writes: float  # a second
    reads: float  # eventually consistent

    @property
    def partitions(self) -> int:
        by_size = self.gigabytes * STORED_PER_BILLED_BYTE / PARTITION_GIGABYTES
        by_rate = (self.reads + 3 * self.writes) / PARTITION_READS
        of_table = max(by_size, by_rate, TABLES) / TABLES
        return TABLES << math.ceil(math.log2(of_table))

    @property
    def items(self) -> float:
        return self.gigabytes * 1e9 / BILLED_BYTES

    @property
    def scrubbed_items(self) -> float:
        """In a second, by all pods."""
        return ZONES * self.items / SCRUB_SECONDS

    def times(self, factor: float) -> Load:
        return Load(*(factor * each for each in self))


EXAMPLE = Load(1_000, 5_000, 20_000)
READS_PER_WRITE = 2  # at one of the example's storage pods with a zone lost, when two store a write


class Tier(NamedTuple):
    """The gateways or the storage pods. Rates and milliseconds are one pod's, with a zone lost."""

    pods: int
    writes: float  # A storage pod leads half of these, and follows the others.
    reads: float
    write_milliseconds: float
    read_milliseconds: float
    rest_milliseconds: float  # in a second
    scrub_milliseconds: float  # likewise, with counts of items
    archive_milliseconds: float  # likewise, for segments and bases

    @property
    def milliseconds(self) -> float:
        busy = self.writes * self.write_milliseconds + self.reads * self.read_milliseconds
        return self.rest_milliseconds + self.scrub_milliseconds + self.archive_milliseconds + busy


class Pool(NamedTuple):
    load: Load
    storage: Tier
    gateways: Tier


def sized(measured: Figures, load: Load) -> Pool:
    def least(tiers: Iterable[Tier]) -> Tier:
        return next(each for each in tiers if each.milliseconds <= MILLISECONDS_MAX)

    counts = range(ZONES, 10_000, ZONES)
    storage = least(_tier(measured, "storage", load, pods, pods) for pods in counts)
    gateways = least(_tier(measured, "gateway", load, pods, storage.pods) for pods in counts)
    return Pool(load, storage, gateways)


def _tier(measured: Figures, role: str, load: Load, pods: int, storage_pods: int) -> Tier:
    left = pods * (ZONES - 1) / ZONES
    copies = ZONES - 1 if role == "storage" else 1
    writes, reads = copies * load.writes / left, load.reads / left
    # As if all that a pod does at rest grew with the links that it pings.
    more_links = max(0, pinged(storage_pods) / (1 + 2 * PEERS) - 1)
    share = share_when_mixed(measured, writes) if role == "storage" else 1
    return Tier(
        pods,
        writes,
        reads,
        share * for_a_request(measured, f"{role} writes", role, writes),
        share * for_a_request(measured, f"{role} reads", role, reads),
        measured["rest"][role] + more_links * measured["rest, all zones"][role],
        _scrub_milliseconds(measured, load) / pods if role == "storage" else 0,
        _archive_milliseconds(measured, load) / left if role == "storage" else 0,
    )


def share_when_mixed(measured: Figures, writes: float) -> float:
    """Return a storage pod's time for writes and reads together, over the sum of each alone.

    They share wake-ups, and do so less the fewer writes there are.
    """
    if not (turns := sound_turns(measured, "storage mix")):
        return 1.0
    cost, requests = partial(for_a_request, measured, count="storage"), 1 + READS_PER_WRITE
    rate = max(writes, min(each["due"] for each in turns) / requests)
    apart = cost("storage writes", rate=rate)
    apart += READS_PER_WRITE * cost("storage reads", rate=READS_PER_WRITE * rate)
    together = requests * cost("storage mix", rate=requests * rate)
    return between({0: 1, rate: together / apart}, writes)


def _scrub_milliseconds(measured: Figures, load: Load) -> float:
    each: float = measured["stored item"]["scrub_microseconds"]
    return load.scrubbed_items * each / 1000


def _archive_milliseconds(measured: Figures, load: Load) -> float:
    items = load.items / days_between_bases(measured, load) / DAY_SECONDS
    of_bases: float = items * measured["archived item"]["microseconds"]
    of_segments: float = load.writes * measured["archived change"]["microseconds"]
    return (of_bases + of_segments) / 1000


def days_between_bases(measured: Figures, load: Load) -> float:
    base = load.gigabytes * 1e9 / TABLES
    daily: float = load.writes / TABLES * DAY_SECONDS * measured["archived change"]["raw"]
    return schedule.days_between_bases(base, daily, WINDOW_DAYS)


def pinged(storage_pods: int) -> float:
    return storage_pods / math.ceil(storage_pods / PINGS_PER_SWEEP)


def for_a_request(measured: Figures, turns: str, count: str, rate: float) -> float:
    """Return what one request adds to a count at this rate. Turns of one rate are averaged."""
    rest, by_rate = measured["rest"][count], dict[float, list[float]]()
    for turn in sound_turns(measured, turns) or measured[turns]:
        by_rate.setdefault(turn["due"], []).append(max(0, turn[count] - rest) / turn["rate"])
    return between({due: statistics.mean(each) for due, each in by_rate.items()}, rate)


def sound_turns(measured: Figures, turns: str) -> list[Figures]:
    """Leave out those that fell behind or lacked a CPU, because queued requests share work."""
    kept_up = (each for each in measured.get(turns, ()) if each["rate"] >= 0.9 * each["due"])
    return [each for each in kept_up if not each.get("is crowded")]


def between(points: dict[float, float], at: float) -> float:
    """Interpolate. Outside the points the nearest holds, so no unmeasured gain is assumed."""
    for low, high in itertools.pairwise(sorted(points)):
        if low <= at <= high:
            return points[low] + (points[high] - points[low]) * (at - low) / (high - low)
    return points[min(points, key=lambda each: abs(each - at))]


def disk_operations(measured: Figures, pool: Pool) -> tuple[float, float]:
    """Return a volume's reads and writes in a second. The peers made half of the disk's writes."""

    def of(turns: str, count: str, rate: float) -> float:
        return rate * for_a_request(measured, turns, count, rate)

    load, storage, _ = pool
    reads = load.scrubbed_items / storage.pods * measured["stored item"]["bytes"] / OPERATION_BYTES
    reads += max(storage.reads, of("storage reads", "disk_reads", storage.reads))
    reads += of("storage writes", "disk_reads", storage.writes)
    return reads, of("storage writes", "disk_writes", storage.writes) / 2
