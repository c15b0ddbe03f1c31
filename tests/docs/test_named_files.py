"""The pages name only Python files that exist, and ARCHITECTURE.md names every package."""

from __future__ import annotations

import re

import pytest

from docs.pages import ROOT, name_of, pages, table_rows

PACKAGES = ("core/stator_core", "node/stator_node", "operator/stator_operator")


def test_every_python_file_that_a_page_names_exists():
    """A name may leave out folders at its beginning."""
    folders = (*PACKAGES, "tests", "benchmarks", "examples", "compiling", "releasing")
    files = [f"/{name_of(file)}" for folder in folders for file in (ROOT / folder).rglob("*.py")]
    named = [
        (name_of(page), name)
        for page in pages()
        for name in re.findall(r"`(?:python |pytest )?([\w/]+\.py)\b", page.read_text("utf-8"))
    ]

    missing = [
        (page, name) for page, name in named if not any(file.endswith(f"/{name}") for file in files)
    ]

    assert named
    assert missing == []


@pytest.mark.parametrize("package", PACKAGES)
def test_the_architecture_lists_the_folders_of_a_package(package):
    rows = table_rows((ROOT / "ARCHITECTURE.md").read_text("utf-8"), f"`{package}`")
    folders = {f"`{file.parent.name}/`" for file in (ROOT / package).glob("*/__init__.py")}

    assert {row[0] for row in rows} == folders
