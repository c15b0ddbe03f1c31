"""The figures of docs/production/sizing.md, computed from those of a run."""

from __future__ import annotations

import math
from typing import NamedTuple

from pages import bill
from pages.bill import READS, WRITES, Pool
from pages.performance_page import RESTORES, Figures, text_table, whole

TERABYTE, POD_MEGABYTES = 1_000_000, 100_000
ZONES, PODS_FOR_A_CORE = 3, 2
VOLUME_FOR_A_BYTE = 1.1 / 0.75
REQUESTS = {
    "write": "a write",
    "eventual read": "an eventually consistent read",
    "strong read": "a strongly consistent read",
}


class Cost(NamedTuple):
    """Of one request. The milliseconds are rounded as shown, so that the example adds up."""

    gateway: float
    storage: float
    between_zones: int  # bytes

    @staticmethod
    def of(measured: Figures) -> Cost:
        crossing = max(0, round(measured["between_zones"] / 10) * 10)  # Noise may exceed none.
        return Cost(round(measured["gateway"], 2), round(measured["storage"], 2), crossing)


def blocks(figures: Figures) -> dict[str, str]:
    measured = figures["pool"]["requests"]
    text, pool = example(Cost.of(measured["write"]), Cost.of(measured["eventual read"]))
    return {
        "requests": requests(figures["pool"]),
        "restores": restores(figures["restores"], pool.storage_pods),
        "example": text,
        "bill": bill.text(pool),
        "replacement": replacement(figures["lost-volume"], figures["origin"]["megabytes"]),
    }


def requests(pool: Figures) -> str:
    rows = []
    for name, shown in REQUESTS.items():
        cost, rate = Cost.of(measured := pool["requests"][name]), whole(measured["rate"])
        times = f"{cost.gateway} ms", f"{cost.storage} ms"
        rows.append([shown, *times, whole(cost.between_zones), rate])
    percent = pool["at_rest"]["storage"] / pool["nodes"] / 10
    kilobytes = pool["at_rest"]["between_zones"] / 1000
    columns = "one request", "CPU time at the gateway", "at all storage pods together"
    return (
        f"{text_table((*columns, 'bytes between zones', 'measured at, a second'), rows)}\n\n"
        f"That is above what this pool uses at rest: {percent:.1f} % of a core for each storage "
        f"pod, and {kilobytes:,.0f} KB a second between zones in all."
    )


def example(write: Cost, read: Cost) -> tuple[str, Pool]:
    def pods_for(of_write: float, of_read: float) -> tuple[str, int]:
        terms = (WRITES, of_write), (READS, of_read)
        cores = round(sum(map(math.prod, terms)) / 1000, 1)
        said = " + ".join("{:,} \N{MULTIPLICATION SIGN} {} ms".format(*each) for each in terms)
        return f"{said} = {cores}", math.ceil(PODS_FOR_A_CORE * cores)

    gateway_cores, gateways = pods_for(write.gateway, read.gateway)
    storage_cores, pods = pods_for(write.storage, read.storage)
    in_zone = math.ceil(pods / ZONES)
    pods, volume = ZONES * in_zone, math.ceil(1000 * VOLUME_FOR_A_BYTE / in_zone)
    rows = [
        ["gateways", gateway_cores, str(gateways), "1 core, 512Mi"],
        ["storage", storage_cores, f"{pods}, or {in_zone} in a zone", f"1 core, 2Gi, {volume} GB"],
    ]
    text = (
        f"One terabyte of items, {WRITES:,} writes and {READS:,} eventually consistent reads a "
        f"second:\n\n{text_table(('', 'cores', 'pods', 'each'), rows)}"
    )
    crossing = WRITES * write.between_zones + READS * read.between_zones
    return text, Pool(gateways, pods, pods * volume, crossing)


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
    return text_table(("directories", "a pod with 100 GB", "CPU time, over all pods"), rows)


def duration(seconds: float) -> str:
    minutes, hours = seconds / 60, seconds / 3600
    return f"{minutes:.0f} minutes" if minutes < 100 else f"{hours:.{int(hours < 10)}f} hours"
