"""Every link between pages leads somewhere, and every page can be found from the first one."""

from __future__ import annotations

import functools
import re
from pathlib import Path

import pytest

from docs.pages import LINK, ROOT, name_of, pages


def targets(page: Path) -> list[Path]:
    links = LINK.findall(page.read_text(encoding="utf-8"))
    local = [link.partition("#")[0] for link in links if "://" not in link]
    return [(page.parent / link).resolve() for link in local if link]


@pytest.mark.parametrize("page", pages(), ids=name_of)
def test_links_lead_somewhere(page: Path) -> None:
    assert [target for target in targets(page) if not target.exists()] == []


@functools.cache
def anchors(page: Path) -> set[str]:
    """Of its headings, as forges make them."""
    text = re.sub(r"(?ms)^```.*?^```", "", page.read_text(encoding="utf-8"))
    headings = re.findall(r"^#+ (.*)", text, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", each.lower()).replace(" ", "-") for each in headings}


@pytest.mark.parametrize("page", pages(), ids=name_of)
def test_links_name_headings_that_exist(page: Path) -> None:
    links = [link.partition("#") for link in LINK.findall(page.read_text(encoding="utf-8"))]
    missing = [
        f"{path}#{anchor}"
        for path, _, anchor in links
        if anchor and "://" not in path and anchor not in anchors(page.parent / (path or page.name))
    ]

    assert missing == []


def test_every_page_is_linked_from_the_index() -> None:
    index = ROOT / "docs" / "index.md"
    linked = {index, *targets(index)}

    assert [name_of(page) for page in ROOT.glob("docs/**/*.md") if page not in linked] == []
