"""The table of the soaks, from the file that `make soak` keeps."""

from __future__ import annotations

from collections.abc import Iterable

from pages.performance_page import text_table
from soak.verdict import CPU, Result, growths

SHOWN = (f"{CPU}everything, s", "memory, MB", "disk over live bytes", "restart, CPU s")


def soak_table(results: Iterable[Result]) -> str:
    rows = []
    for result in results:
        ratios = {name: each.ratio for name, each in growths(result).items()}
        most = max(ratios, key=ratios.__getitem__)
        shown = (f"{ratios[name]:.2f}" for name in SHOWN)
        highest = f"{ratios[most]:.2f} ({most.removesuffix(', ms')})"
        rows.append([result.name, *shown, highest, f"{result.real_seconds / 60:.0f}"])
    columns = "CPU time of a day", "memory", "disk over live bytes", "restart", "highest of all"
    return text_table(("soak", *columns, "minutes that it took"), rows)
