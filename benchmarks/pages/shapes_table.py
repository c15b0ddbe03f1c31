"""The table of "Age and shape", from the file that `make bench-shapes` keeps."""

from __future__ import annotations

from collections import defaultdict

from pages.performance_page import Figures, text_table
from shapes.figures import Figure

SERVERS = ("one process", "three zones")


def shapes_table(kept: Figures) -> str:
    """A row for each figure. A cell has the plain setup's value, and the others' in brackets."""
    cells: dict[tuple[str, str], dict[str, str]] = defaultdict(lambda: dict.fromkeys(SERVERS, ""))
    for shape, runs in kept.items():
        for setup, run in sorted(runs.items()):
            server, _, variant = setup.partition(", ")
            figures = [Figure(**members) for members in run["figures"]]
            for figure in [_longest(figures)] if shape.startswith("loop-") else figures:
                text = figure.value_text()
                cells[f"`{shape}`", figure.what][server] += f" ({text})" if variant else text
    rows = [[*head, *map(str.strip, found.values())] for head, found in cells.items()]
    return text_table(("shape", "what is measured", *SERVERS), rows)


def _longest(iterations: list[Figure]) -> Figure:
    what = f"longest loop iteration of {len(iterations)} heavy requests, beyond their JSON"
    return Figure(what, max(each.value for each in iterations), None, "ms")
