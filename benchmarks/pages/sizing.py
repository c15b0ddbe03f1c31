"""The figures of docs/production/sizing.md, computed from those of a run."""

from __future__ import annotations

import math
from typing import NamedTuple

from pages.performance_page import RESTORES, Figures, text_table

WRITES, READS = 5_000, 20_000  # a second, in the example
TERABYTE, POD_MEGABYTES = 1_000_000, 100_000
ZONES, PODS_FOR_A_CORE = 3, 2
VOLUME_FOR_A_BYTE = 1.1 / 0.75


class Cost(NamedTuple):
    """Milliseconds of processor for a request, rounded as shown, so that the example adds up."""

    gateway: float
    storage: float
    factor: float  # in production


def blocks(figures: Figures) -> dict[str, str]:
    puts = figures["partitions-100"]["lines"]["three zones, puts over 100 partitions, beside one"]
    write = cost_of(figures, puts["processor"][0], "PutItem")
    read = cost_of(figures, figures["ycsb"]["C"]["processor"], "strong GetItem")
    columns = "one request", "at the gateway", "at all storage pods together"
    rows = [
        [name, f"{it.gateway} ms", f"{it.storage} ms", f"{it.factor} times that"]
        for name, it in (("a write", write), ("a read, as in YCSB's workload C", read))
    ]
    features = "with policies, encryption, recovery and enforced units"
    text, pods = example(write, read)
    return {
        "requests": text_table((*columns, features), rows),
        "restores": restores(figures["restores"], pods),
        "example": text,
        "replacement": replacement(figures["lost-volume"], figures["origin"]["megabytes"]),
    }


def cost_of(figures: Figures, microseconds: list[float], request: str) -> Cost:
    line = figures["production-3"]["lines"][f"three zones, production beside bare: {request}"]
    full, bare = map(sum, line["processor"])
    gateway, *storage = (each / 1000 for each in microseconds)
    return Cost(round(gateway, 3), round(sum(storage), 3), round(full / bare, 2))


def example(write: Cost, read: Cost) -> tuple[str, int]:
    """Its text, and its storage pods."""

    def pods_for(of_write: float, of_read: float) -> tuple[str, int]:
        terms = (WRITES, of_write, write.factor), (READS, of_read, read.factor)
        cores = round(sum(map(math.prod, terms)) / 1000, 1)
        said = " + ".join("{:,} x {} ms x {}".format(*each) for each in terms)
        said = said.replace("x", "\N{MULTIPLICATION SIGN}")
        return f"{said} = {cores}", math.ceil(PODS_FOR_A_CORE * cores)

    gateway_cores, gateways = pods_for(write.gateway, read.gateway)
    storage_cores, pods = pods_for(write.storage, read.storage)
    in_zone = math.ceil(pods / ZONES)
    pods, volume = ZONES * in_zone, math.ceil(1000 * VOLUME_FOR_A_BYTE / in_zone)
    rows = [
        ["gateways", gateway_cores, str(gateways), "1 core, 512Mi"],
        ["storage", storage_cores, f"{pods}, or {in_zone} in a zone", f"1 core, 2Gi, {volume} GB"],
    ]
    return (
        f"One terabyte of items, {WRITES:,} writes and {READS:,} reads a second, with those four "
        f"features:\n\n{text_table(('', 'cores', 'pods', 'each'), rows)}"
    ), pods


def restores(cases: Figures, pods: int) -> str:
    seconds = {name: TERABYTE / it["megabytes_per_processor_second"] for name, it in cases.items()}
    rows = [[shown, duration(seconds[name])] for name, shown in RESTORES.items()]
    plain, encrypted = (duration(seconds[name] / pods) for name in ("zones", "encrypted"))
    return (
        f"{text_table(('', 'a terabyte, on one core'), rows)}\n\n"
        f"Storage pods share that work. With {pods} pods of one core and no clients, a terabyte's "
        f"restore should take about {plain},\nor {encrypted} with encryption."
    )


def replacement(cases: Figures, megabytes: int) -> str:
    rows = [
        [
            name,
            duration(it["seconds"] * POD_MEGABYTES / megabytes),
            duration(POD_MEGABYTES / it["megabytes_per_processor_second"]),
        ]
        for name, it in cases.items()
    ]
    return text_table(("folders", "a pod with 100 GB", "processor time, over all pods"), rows)


def duration(seconds: float) -> str:
    minutes, hours = seconds / 60, seconds / 3600
    return f"{minutes:.0f} minutes" if minutes < 100 else f"{hours:.{int(hours < 10)}f} hours"
