"""`make docs` notices whatever the site would fetch from a network."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from docs.pages import ROOT

outside_resources = runpy.run_path(str(ROOT / "docs" / "outside_resources.py"))["outside_resources"]
URL = "https://cdn.example/file"


@pytest.mark.parametrize(
    "name,text",
    [
        ("page.html", f'<script defer src="{URL}"></script>'),
        ("page.html", f'<script type="module">\nimport mermaid from "{URL}";\n</script>'),
        ("page.html", f'<link rel="stylesheet" href="{URL}" />'),
        ("page.html", f'<img alt="" src="{URL}">'),
        ("page.html", f"<style>@import '{URL}';</style>"),
        ("theme.css", f"@font-face {{ src: url({URL}) }}"),
    ],
)
def test_an_outside_resource_is_found(tmp_path: Path, name: str, text: str) -> None:
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs" / name).write_text(text)

    assert outside_resources(tmp_path) == [(Path("docs", name), URL)]


def test_links_prose_and_the_sites_own_files_pass(tmp_path: Path) -> None:
    page = f'<script src="../own.js"></script><a href="{URL}">Import from {URL}</a>'
    (tmp_path / "page.html").write_text(page)

    assert outside_resources(tmp_path) == []
