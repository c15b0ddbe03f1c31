"""The page of metrics has every metric that the source names in full."""

from __future__ import annotations

import re

from docs.pages import ROOT


def test_every_metric_is_on_the_page():
    page = (ROOT / "docs" / "monitoring" / "metrics.md").read_text(encoding="utf-8")
    sources = [file for package in ("core", "node") for file in (ROOT / package).rglob("*.py")]
    named = {
        name
        for file in sources
        for name in re.findall(r'Family\(\s*"(stator_\w+)"', file.read_text(encoding="utf-8"))
    }

    assert named
    assert {name for name in named if f"`{name}`" not in page} == set()
