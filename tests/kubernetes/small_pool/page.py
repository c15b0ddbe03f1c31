"""The page of the small production pool: its values, and the sizes that it states."""

from __future__ import annotations

from docs.pages import ROOT, table_rows

PAGE = ROOT / "docs" / "production" / "small-pool.md"
VALUES = ROOT / "examples" / "small-pool" / "values.yaml"
TOTAL = "in all"


def stated_sizes() -> dict[str, tuple[int, dict[str, str]]]:
    """The number of pods and their requests, by component and `TOTAL`."""
    rows = table_rows(PAGE.read_text().replace("**", ""), "pod")
    return {name: (int(pods), {"cpu": cpu, "memory": memory}) for name, pods, cpu, memory in rows}
