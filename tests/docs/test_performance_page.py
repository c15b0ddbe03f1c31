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
BUILDS = "docs/production/compiled-build.md"


def text_of(name: str, folder: Path = ROOT) -> str:
    return (folder / name).read_text(encoding="utf-8")


def write_pages(figures: Path, folder: Path) -> None:
    """In a process of its own: the benchmarks' module names would hide folders of tests."""
    program = ROOT / "benchmarks" / "write_pages.py"
    subprocess.run([sys.executable, program, "--figures", figures, "--into", folder], check=True)


@pytest.mark.parametrize("name", [PAGE, "docs/performance.svg", "README.md", SIZING, BUILDS])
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


def test_the_sizing_page_computes_pods_prices_and_times(tmp_path: Path) -> None:
    figures = json.loads(text_of(FIGURES))
    figures["pool"]["requests"]["write"] |= {"gateway": 0.6, "storage": 1.5, "between_zones": 6_000}
    read = {"gateway": 0.3, "storage": 0.15, "between_zones": -7}
    figures["pool"]["requests"]["eventual read"] |= read
    figures["origin"]["megabytes"] = 500
    figures["restores"]["zones"]["megabytes_per_processor_second"] = 25
    figures["lost-volume"]["plain"] |= {"seconds": 12, "megabytes_per_processor_second": 10}
    (tmp_path / "figures").write_text(json.dumps(figures))

    write_pages(tmp_path / "figures", tmp_path)

    text = text_of(SIZING, tmp_path)
    assert "= 9.0 | 18 |" in text
    assert "= 10.5 | 21, or 7 in a zone | 1 core, 2Gi, 210 GB |" in text
    assert "| 42 pods | 30,660 core hours | 0.045 | 1,380 |" in text
    assert "| traffic between zones | 78,840 GB | 0.02 | 1,577 |" in text
    assert "| **DynamoDB, provisioned** | | | **5,195** |" in text
    assert "| **DynamoDB, on demand** | | | **11,947** |" in text
    assert "| a restore on three zones | 11 hours |" in text
    assert "restore should take about 32 minutes" in text
    assert "| plain | 40 minutes | 2.8 hours |" in text


def test_the_page_is_short_and_has_one_date_and_no_aims() -> None:
    text = text_of(PAGE)

    assert len(text.splitlines()) <= 300
    assert len(re.findall(r"\b20\d\d-\d\d-\d\d\b", text)) == 1
    assert not re.search(r"\baims?\b", text, re.IGNORECASE)


def test_each_ratio_is_the_quotient_of_its_figures_and_within_its_spread() -> None:
    parts = [each for each in json.loads(text_of(FIGURES)).values() if "lines" in each]
    lines = [line for part in parts for line in part["lines"].values()]

    assert len(lines) > 50
    for line in lines:
        own, other = (float(re.sub(r"[^\d.]", "", each)) for each in line["figures"])
        least, most = line["spread"] or (line["ratio"],) * 2
        assert line["ratio"] == pytest.approx(own / other, rel=0.02), line
        assert least <= line["ratio"] <= most, line


def test_the_page_says_how_to_run_every_benchmark_that_it_lacks() -> None:
    rules = text_of("benchmarks/benchmarks.mk")
    targets = set(re.findall(r"^bench-([a-z-]+)(?<!quick):", rules, re.MULTILINE))
    named = set(re.findall(r"`make bench-([a-z-]+)", text_of(PAGE)))

    assert named == targets - {"all", "list", "smoke", "pages", "overload", "fixture"}
