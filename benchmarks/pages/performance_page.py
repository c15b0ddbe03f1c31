"""The text of docs/performance.md from a run's figures, and the tables that benchmarks print."""

from __future__ import annotations

import math
import statistics
from collections.abc import Collection, Iterable
from pathlib import Path
from string import Template
from typing import Any

Figures = dict[str, Any]

RATIOS = {  # the parts of the run whose lines each table has
    "replication": ("speed", "partitions-100", "transaction"),
    "features": (
        "production-1",
        "production-3",
        "encryption-1",
        "trigger-1",
        "trigger-3",
        "global",
        "cache",
    ),
    "requests": ("release", "cold"),
    "unsynced": ("no-sync",),
}
REQUESTS = {"put": "synced write", "get": "strong read"}
RESTORES = {
    "one": "a restore in one process",
    "zones": "a restore on three zones",
    "encrypted": "the same with encryption",
    "import": "an import of unsorted DynamoDB JSON in gzip",
    "index": "a new global index of all attributes",
    "region": "a new replica in another Region",
}
OVERLOAD_RATES = {
    "maximum throughput, a second": ("greatest_rate",),
    "sent a second": ("sent",),
    "served a second": ("served",),
}
OVERLOAD = {
    "answers: p50; p99 ms": ("answer_p50", "answer_p99"),
    "refusals a second": ("refused",),
    "memory at the start; at the end, MB": ("early_megabytes", "late_megabytes"),
    "boto3's calls; failed after all retries": ("boto3_calls", "boto3_failed"),
    "boto3's p50 ms": ("boto3_p50",),
    "other errors; elections": ("errors", "elections"),
}


def page(figures: Figures, **texts: str) -> str:
    """`texts` are the parts of the template that other modules write."""
    template = Path(__file__).with_name("performance.template").read_text(encoding="utf-8")
    origin, failovers = figures["origin"], figures["failover"]
    return Template(template).substitute(
        origin,
        **{name: ratio_table(figures, parts) for name, parts in RATIOS.items()},
        **texts,
        origins=origins(figures),
        items=whole(origin["items"]),
        speed=speed_table(figures["speed"]["servers"], origin["clients"]),
        ycsb=ycsb_table(figures["ycsb"]),
        overload=overload_table(figures["overload"], with_rates=False),
        own_writes=own_writes_text(figures["own-writes"]),
        large_batches=large_batches_table(figures["large-batches"]),
        kills=len(failovers),
        failover=f"{statistics.median(failovers):.1f}",
        longest_failover=f"{max(failovers):.1f}",
        copies=copies_table(figures),
        fixture=fixture_table(figures["fixture"]),
    )


def origins(figures: Figures) -> str:
    """Say where the figures come from. Parts that were measured again have their own origin."""
    parts: dict[str, list[str]] = {}
    for name in figures.get("origins", {}):
        parts.setdefault(origin_of(figures, name), []).append(f"`{name}`")
    again = [f"It measured {', '.join(names)} again from {it}." for it, names in parts.items()]
    return "\n".join([f"`make bench` wrote this page from {origin_of(figures)}.", *again])


def origin_of(figures: Figures, part: str = "") -> str:
    form = "commit `{commit}` on {date}: {processor}, {cores} cores, Python {python}"
    return form.format_map(figures.get("origins", {}).get(part, figures["origin"]))


def speed_table(servers: Figures, clients: int) -> str:
    rows = []
    for request, shown in REQUESTS.items():
        for name, server in servers.items():
            one, many = server[request]["one"], server[request]["many"]
            rows.append([shown, name, *latencies(one), whole(many["rate"]), *latencies(many)])
    alone = (f"one client: {each}" for each in ("p50 ms", "p99 ms"))
    loaded = (f"{clients} clients: {each}" for each in ("a second", "p50 ms", "p99 ms"))
    return text_table(("request", "server", *alone, *loaded), rows)


def ratio_table(figures: Figures, parts: Iterable[str]) -> str:
    """Each case has servers of its own, whose rates differ by start. So only ratios are shown."""
    rows = [
        [case, ratio_of(line), processor_ratio_of(line)]
        for part in parts
        for case, line in figures[part]["lines"].items()
    ]
    return text_table(("case", "ratio (spread)", "ratio of CPU time"), rows)


def builds_table(lines: Figures) -> str:
    rows = [[case, ratio_of(line)] for case, line in lines.items()]
    return text_table(("", "compiled over interpreted (spread)"), rows)


def ratio_of(line: Figures) -> str:
    spread = " ({:.2f}\N{EN DASH}{:.2f})".format(*line["spread"]) if line["spread"] else ""
    return f"{line['ratio']:.2f}{spread}"


def processor_ratio_of(line: Figures) -> str:
    own, other = line["processor"]
    return f"{sum(own) / sum(other):.2f}" if own and other else ""


def ycsb_table(workloads: Figures) -> str:
    rows = [
        [
            f"{name}, {it['updates']:.0%} updates",
            whole(it["rate"]),
            whole(sum(it["processor"])),
            *latencies(it),
        ]
        for name, it in workloads.items()
    ]
    columns = "workload", "a second", "CPU µs", "at half that rate: p50 ms", "p99 ms"
    return text_table(columns, rows)


def overload_table(servers: Figures, with_rates: bool = True) -> str:
    rates = OVERLOAD_RATES if with_rates else {}
    rows = [
        [name, *("; ".join(whole(each[key]) for key in keys) for each in servers.values())]
        for name, keys in (rates | OVERLOAD).items()
    ]
    shares = (f"{each['served'] / each['greatest_rate']:.2f}" for each in servers.values())
    rows.insert(len(rates), ["served, of the maximum throughput", *shares])
    return text_table(("", *servers), rows)


def own_writes_text(cases: Figures) -> str:
    return " ".join(
        f"With {name}, **{100 * case['missed'] / case['writes']:.1f} %** of "
        f"{whole(case['writes'])} Queries miss their write, and the median one takes "
        f"{milliseconds(case['p50'])} ms."
        for name, case in cases.items()
    )


def large_batches_table(ways: Figures) -> str:
    rows = [
        [name, *(whole(found[key]) for key in ("requested", "peak", "seconds", "refusals"))]
        for name, found in ways.items()
    ]
    return text_table(("", "requested MiB", "peak MiB", "seconds", "refusals"), rows)


def copies_table(figures: Figures) -> str:
    cases = {shown: figures["restores"][name] for name, shown in RESTORES.items()}
    cases |= {f"a lost volume, {name}": each for name, each in figures["lost-volume"].items()}
    rows = [
        [
            name,
            f"{it['seconds']:.1f}",
            f"{it['megabytes_per_processor_second']:.1f}",
            whole(it["memory_megabytes"]),
        ]
        for name, it in cases.items()
    ]
    return text_table(("", "seconds", "MB for a second of CPU time", "memory MB"), rows)


def fixture_table(cases: Figures) -> str:
    rows = [[name, whole(statistics.median(it)), whole(max(it))] for name, it in cases.items()]
    return text_table(("", "median ms", "longest"), rows)


def latencies(found: Figures) -> list[str]:
    return [milliseconds(found["p50"]), milliseconds(found["p99"])]


def milliseconds(value: float) -> str:
    return f"{value:,.{2 if value < 1 else 1}f}"


def whole(value: float | None) -> str:
    return "none" if value is None or math.isnan(value) else f"{value:,.0f}"


def as_sum(values: Iterable[float]) -> str:
    return " + ".join(map(whole, values))


def row(*cells: str) -> str:
    return "|" + "".join(f" {cell} |" if cell else " |" for cell in cells)


def table(columns: Collection[str], rows: Iterable[Iterable[str]]) -> list[str]:
    return ["", row(*columns), row(*["---"] * len(columns)), *(row(*each) for each in rows), ""]


def text_table(columns: Collection[str], rows: Iterable[Iterable[str]]) -> str:
    return "\n".join(table(columns, rows)).strip()
