"""Each reason is one undated page with the same four parts."""

from __future__ import annotations

import re

import pytest

from docs.pages import ROOT, name_of, pages

REASONS = [page for page in pages() if page.parent == ROOT / "docs/reasons"]
PARTS = ["Decision", "Why", "Rejected", "How it fails"]
LINES_MAX = 55
WORDS_MAX = 600  # a table's row is one line, however long


@pytest.mark.parametrize("page", REASONS, ids=name_of)
def test_a_reason_is_one_undated_page_of_four_parts(page):
    text = page.read_text(encoding="utf-8")

    assert re.findall(r"^## (.*)", text, re.MULTILINE) == PARTS
    assert len(text.splitlines()) <= LINES_MAX, "split it by topic"
    assert len(text.split()) <= WORDS_MAX, "split it by topic"
    assert re.findall(r"\b20\d\d-?\d\d-?\d\d\b", f"{page.name} {text}") == []
