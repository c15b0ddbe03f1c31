"""The performance page, the README and the sizing page show the figures of one `make bench`."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from docs.pages import ROOT, table_rows

PAGE, FIGURES, SIZING = "docs/performance.md", "docs/performance.json", "docs/production/sizing.md"


def text_of(name: str, folder: Path = ROOT) -> str:
    return (folder / name).read_text(encoding="utf-8")


def write_pages(figures: Path, folder: Path) -> None:
    """In a process of its own: the benchmarks' module names would hide folders of tests."""
    program = ROOT / "benchmarks" / "write_pages.py"
    subprocess.run([sys.executable, program, "--figures", figures, "--into", folder], check=True)


@pytest.mark.parametrize("name", [PAGE, "docs/performance.svg", "README.md", SIZING])
def test_a_page_has_the_figures_of_the_run(name: str, tmp_path: Path) -> None:
    write_pages(ROOT / FIGURES, tmp_path)

    assert text_of(name) == text_of(name, tmp_path), "`make bench-pages` writes it"


def test_the_figures_are_not_of_a_smoke_run() -> None:
    assert not json.loads(text_of(FIGURES))["origin"]["smoke"]


def test_the_readme_has_the_rates_and_latencies_of_the_page() -> None:
    rows = table_rows(text_of(PAGE), "request")
    pairs = zip(rows[:4], rows[4:], strict=True)
    expected = [[write[1], write[4], read[4], write[2], read[2]] for write, read in pairs]

    assert table_rows(text_of("README.md"), "server") == expected
    assert "Stator, three zones" in [row[0] for row in expected]


def test_the_sizing_page_computes_pods_and_times(tmp_path: Path) -> None:
    figures = json.loads(text_of(FIGURES))
    for line in figures["partitions-100"]["lines"].values():
        line["processor"][0] = [400, 300, 300, 400]
    for line in figures["production-3"]["lines"].values():
        line["processor"] = [[100, 200], [100, 100]]
    figures["ycsb"]["C"]["processor"] = [200, 50, 25, 25]
    figures["origin"]["megabytes"] = 500
    figures["restores"]["zones"]["megabytes_per_processor_second"] = 25
    figures["lost-volume"]["plain"] |= {"seconds": 12, "megabytes_per_processor_second": 10}
    (tmp_path / "figures").write_text(json.dumps(figures))

    write_pages(tmp_path / "figures", tmp_path)

    text = text_of(SIZING, tmp_path)
    assert "= 9.0 | 18 |" in text
    assert "= 10.5 | 21, or 7 in a zone | 1 core, 2Gi, 210 GB |" in text
    assert "| a restore on three zones | 11 hours |" in text
    assert "restore should take about 32 minutes" in text
    assert "| plain | 40 minutes | 2.8 hours |" in text


def test_the_page_is_short_and_has_one_date_and_no_aims() -> None:
    text = text_of(PAGE)

    assert len(text.split()) <= 3_200
    assert len(text.splitlines()) <= 300
    assert len(re.findall(r"\b20\d\d-\d\d-\d\d\b", text)) == 1
    assert not re.search(r"\baims?\b", text, re.IGNORECASE)


def test_the_page_says_how_to_run_every_benchmark_that_it_lacks() -> None:
    targets = set(re.findall(r"^bench-([a-z-]+)(?<!quick):", text_of("Makefile"), re.MULTILINE))
    named = set(re.findall(r"`make bench-([a-z-]+)", text_of(PAGE)))

    assert named == targets - {"smoke", "pages", "overload", "fixture"}
