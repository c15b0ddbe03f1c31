"""Each decision in docs/design is short and undated."""

from __future__ import annotations

import re

import pytest

from docs.pages import ROOT

DECISIONS = {
    f"{page.name}: {part.splitlines()[0]}": part
    for page in sorted((ROOT / "docs" / "design").glob("*.md"))
    if page.name != "complaints.md"
    for part in page.read_text(encoding="utf-8").split("\n## ")[1:]
}
LINES_MAX = 60


@pytest.mark.parametrize("name", DECISIONS)
def test_a_decision_is_short_and_undated(name):
    text = DECISIONS[name]

    assert len(text.splitlines()) <= LINES_MAX, "split it by topic"
    assert re.findall(r"\b20\d\d-?\d\d-?\d\d\b", f"{name} {text}") == []
