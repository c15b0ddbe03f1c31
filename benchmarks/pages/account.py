"""The account of speed and cost, with which the README's figures and the performance page begin."""

from __future__ import annotations

import re
from pathlib import Path
from string import Template

from bill.charges import of_stator, total
from bill.sizing import EXAMPLE, sized
from harness.commits import RELEASE_NAME
from pages.bill_tables import DYNAMODB, LOADS, THIS, break_even, request_milliseconds, versions_of
from pages.performance_page import Figures, milliseconds, text_table, whole

SATURATED = "three zones, PutItem, {clients} clients, compared with etcd"
REQUESTS = {"write": "PutItem", "read": "strong GetItem"}


def account(figures: Figures) -> str:
    """Return the text, with links that are relative to the manual's directory."""
    template = Path(__file__).with_name("account.template").read_text(encoding="utf-8")
    origin, versions = figures["origin"], versions_of(figures["bill"])
    write, read = request_milliseconds(sized(versions[THIS].measured, EXAMPLE))
    saturated, _ = figures["speed"]["lines"][SATURATED.format_map(origin)]["processor"]
    own, released = (total(of_stator(versions[name], EXAMPLE)) for name in (THIS, RELEASE_NAME))
    return Template(template.strip()).substitute(
        origin,
        **_latencies_and_losses(figures["release"]["lines"]),
        write_cpu=milliseconds(write),
        read_cpu=milliseconds(read),
        saturated_share=f"{sum(saturated) / 1000 / write * 100:.0f} %",
        bills=_bills(figures),
        break_even=break_even(versions[THIS], "the first row's"),
        release=RELEASE_NAME,
        bill_ratio=f"{own / released:.2f}",
    )


def _latencies_and_losses(lines: Figures) -> dict[str, str]:
    """The comparison with the last release is the run that has production's latencies."""
    texts: dict[str, str] = {}
    ratios: list[float] = []
    for name, request in REQUESTS.items():
        alone = lines[f"one client's {request}, p50"]
        texts[f"{name}_rate"], loaded = _line(lines, rf"{request} at ([\d,]+) a second, p99")
        texts[f"{name}_p50"] = milliseconds(_own_milliseconds(alone))
        texts[f"{name}_p99"] = whole(_own_milliseconds(loaded))
        ratios += alone["ratio"], loaded["ratio"]
    _, repair = _line(lines, r"a lost volume of (\d+) MB is repaired")
    losses = {"least_loss": min(ratios), "most_loss": max(ratios), "repair_loss": repair["ratio"]}
    return texts | {name: f"{ratio:.2f}" for name, ratio in losses.items()}


def _line(lines: Figures, pattern: str) -> tuple[str, Figures]:
    """Return the number in the name of the one case that matches, and its line."""
    (found,) = filter(None, (re.fullmatch(pattern, case) for case in lines))
    return found[1], lines[found[0]]


def _own_milliseconds(line: Figures) -> float:
    return float(line["figures"][0].removesuffix(" µs").replace(",", "")) / 1000


def _bills(figures: Figures) -> str:
    version, rows = versions_of(figures["bill"])[THIS], []
    for load in LOADS.values():
        dollars = total(of_stator(version, load))
        differences = (_difference(dollars / total(of(load))) for of in DYNAMODB.values())
        rows.append([*map(whole, load), f"${whole(dollars)}", *differences])
    against = (f"against {name}" for name in DYNAMODB)
    columns = "GB of items", "writes a second", "reads a second", "Stator, a month", *against
    return text_table(columns, rows)


def _difference(ratio: float) -> str:
    percent = f"{abs(ratio - 1) * 100:.0f} %"
    return f"**{percent} more**" if ratio > 1 else f"{percent} less"
