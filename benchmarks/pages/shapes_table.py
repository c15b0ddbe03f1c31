"""The table of "Age and shape", from the file that `make bench-shapes` keeps."""

from __future__ import annotations

from collections import defaultdict

from pages.performance_page import Figures, text_table
from shapes.figures import Figure


def shapes_table(kept: Figures) -> str:
    """A row for each figure, and a column for each setup that was measured."""
    cells: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
    commits = set()
    for shape, runs in kept.items():
        for setup, run in runs.items():
            commits.add(f"`{run['commit']}`")
            for figure in (Figure(**members) for members in run["figures"]):
                cells[f"`{shape}`", figure.what][setup] = figure.value_text()
    setups = sorted({setup for runs in kept.values() for setup in runs})
    rows = [[*head, *(found.get(each, "") for each in setups)] for head, found in cells.items()]
    table = text_table(("shape", "what is measured", *setups), rows)
    return f"{table}\n\nMeasured at {', '.join(sorted(commits))}."
