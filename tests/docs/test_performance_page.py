"""Each benchmark replaces its own section of docs/performance.md, and `make bench` runs all."""

from __future__ import annotations

import re
import runpy

import pytest

from docs.pages import ROOT, table_rows

# By its path: the benchmarks' module names would hide folders of tests.
WRITER = runpy.run_path(str(ROOT / "benchmarks" / "performance_page.py"))
Section = WRITER["Section"]
ORIGIN = r"`[^`]+`, 20\d\d-\d\d-\d\d: .+, load \d+\.\d\d( \(busy\))?\."
BEFORE = "# Performance\n\nIntro.\n\n## Backups in one process\n\nkept\n\n"
AFTER = "## Metrics\n\nkept too\n"


@pytest.fixture
def page(tmp_path):
    path = tmp_path / "performance.md"
    path.write_text(f"{BEFORE}## Backups\n\nold\n\n### Part\n\nold\n\n{AFTER}")
    return path


def test_a_section_replaces_itself_with_its_parts_and_nothing_else(page):
    section = Section("Backups", "make bench-backups", load=0.1)

    for _ in range(2):
        section.write(["", "### New", "", r"7 µs \1", ""], page)

    own = f"## Backups\n\n{section.origin}\n\n### New\n\n7 µs \\1\n\n"
    assert page.read_text(encoding="utf-8") == BEFORE + own + AFTER


def test_a_new_section_is_added_at_the_end(page):
    old, section = page.read_text(), Section("Vectors", "make bench-vectors")

    section.write(["new"], page)

    assert page.read_text() == f"{old}\n## Vectors\n\n{section.origin}\n\nnew\n"


def test_a_heading_that_would_outlive_its_section_is_refused(page):
    old = page.read_text()

    with pytest.raises(ValueError, match="###"):
        Section("Backups", "make bench-backups").write(["text", "## Part"], page)

    assert page.read_text() == old


@pytest.mark.parametrize("load,busy", [(0.5, False), (0.51, True)])
def test_a_section_names_its_command_date_and_machine(load, busy):
    origin = Section("Backups", "make bench-backups", load).origin

    assert re.fullmatch(ORIGIN, origin)
    assert origin.startswith("`make bench-backups`")
    assert ("busy" in origin) == busy


def test_tables_are_cut_and_text_is_not():
    lines = ["a | b", "| | x | y |", "| 1 | 2 | 3 |"]

    assert WRITER["first_columns"](lines, 2) == ["a | b", "| | x |", "| 1 | 2 |"]


def test_every_section_of_the_page_is_there_once_with_its_origin():
    text = WRITER["PAGE"].read_text(encoding="utf-8")
    sections = re.findall(r"^## (.*)\n\n(.*)", text, re.MULTILINE)

    assert len(dict(sections)) == len(sections) > 0
    assert [title for title, origin in sections if not re.fullmatch(ORIGIN, origin)] == []


def test_make_bench_runs_every_benchmark():
    makefile = (ROOT / "Makefile").read_text(encoding="utf-8")
    targets = re.findall(r"^bench-([a-z-]+):", makefile, re.MULTILINE)
    (listed,) = re.findall(r"^BENCHMARKS := (.*)", makefile, re.MULTILINE)

    # The quick ones and the comparison with a commit write no section.
    assert listed.split() == [name for name in targets if not name.endswith(("quick", "against"))]


def test_the_readme_has_the_headline_figures():
    """After `make bench-headline`, copy the new figures into the README."""
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    page = WRITER["PAGE"].read_text(encoding="utf-8")
    cases = {row[0]: row[1:] for row in table_rows(page, "case")}

    def rates(servers):
        rows = [
            cases[f"{servers}, production beside bare: {it}"]
            for it in ("PutItem", "strong GetItem")
        ]
        return [servers, *(row[side].removesuffix("/s") for side in (3, 2) for row in rows)]

    assert table_rows(readme, "a second") == [rates("one process"), rates("three zones")]
    beside_etcd = lambda case: f"{float(cases[f'three zones, {case}, beside etcd'][0]):.1f}"
    low, high = sorted(beside_etcd(f"strong GetItem, {count} clients") for count in (16, 64))
    writes = beside_etcd("puts over 100 partitions")
    assert f"{low} to {high} times the linearizable reads, and {writes} times the writes" in readme


def test_the_page_on_encryption_has_its_measured_cost():
    section = WRITER["PAGE"].read_text(encoding="utf-8").partition("## Encryption")[2]
    costs = [round(100 - 100 * float(it)) for it in re.findall(r"\| x ([\d.]+) \|", section)[:3]]
    page = (ROOT / "docs" / "encryption" / "encrypt-at-rest.md").read_text(encoding="utf-8")

    said = "{}% fewer GetItems, {}% fewer PutItems and {}% fewer Queries".format(*costs)
    assert said in " ".join(page.split())
