"""The performance page, the README and the sizing page show the figures of one `make bench`."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from docs.pages import ROOT, table_rows

SMALL_POOL = "docs/production/small-pool.md"
PAGE, FIGURES, SIZING = "docs/performance.md", "docs/performance.json", "docs/production/sizing.md"
BUILDS, BILL = "docs/production/compiled-build.md", "docs/production/bill.md"


def text_of(name: str, folder: Path = ROOT) -> str:
    return (folder / name).read_text(encoding="utf-8")


def write_pages(figures: Path, folder: Path) -> None:
    """In a process of its own: the benchmarks' module names would hide folders of tests."""
    program = ROOT / "benchmarks" / "write_pages.py"
    subprocess.run([sys.executable, program, "--figures", figures, "--into", folder], check=True)


def test_each_page_has_the_figures_of_the_run(tmp_path: Path) -> None:
    write_pages(ROOT / FIGURES, tmp_path)

    for name in (PAGE, "docs/performance.svg", "README.md", SIZING, BILL, BUILDS, SMALL_POOL):
        assert text_of(name) == text_of(name, tmp_path), f"`make bench-pages` writes {name}"


def test_the_figures_are_not_of_a_smoke_run() -> None:
    figures = json.loads(text_of(FIGURES))

    assert not any(it["smoke"] for it in (figures["origin"], *figures.get("origins", {}).values()))


def test_the_figures_begin_with_those_of_the_sizing_page() -> None:
    sizing, lead = text_of(SIZING), text_of(PAGE).partition("\n## ")[0]
    ((write, read),) = re.findall(r"takes (\S+ ms) in all\..* takes (\S+ ms)\.", sizing)
    rows = {row[0]: row[1:] for row in table_rows(sizing.replace("| |", "| load |"), "load")}
    dollars = [f"${each.strip('*')}" for each in rows["**Stator, $ a month**"]]
    ratios = [float(each) for each in rows["Stator over provisioned"]]
    differences = [f"**{it - 1:.0%} more**" if it > 1 else f"{1 - it:.0%} less" for it in ratios]
    bills = table_rows(lead, "GB of items")

    assert re.findall(r"\*\*(\S+ ms)\*\*", lead) == [write, read]
    assert re.findall(r"\*\*(\S+ ms)\*\*", text_of("README.md")) == [write, read]
    assert f"cost about {dollars[0]} a month" in text_of("README.md")
    assert [row[3] for row in bills] == dollars
    assert [row[4].replace(" %", "%") for row in bills] == differences


@pytest.mark.parametrize("name", ["README.md", PAGE, SIZING, BILL, BUILDS])
def test_no_two_columns_have_one_heading(name: str) -> None:
    heads = re.findall(r"^\|(.*)\|\n\| ---", text_of(name), re.MULTILINE)
    headings = [head.split("|") for head in heads]

    assert headings
    assert [each for each in headings if len(set(each)) < len(each)] == []


def test_only_one_table_gives_a_saturated_servers_rates_and_the_readme_repeats_them() -> None:
    servers = json.loads(text_of(FIGURES))["speed"]["servers"].values()
    rates = [f"{each['many']['rate']:,.0f}" for server in servers for each in server.values()]
    text = "".join(map(text_of, (PAGE, BUILDS)))

    assert all(f"| {rate} |" in text_of("README.md") for rate in rates)
    assert [text.count(rate) for rate in rates] == [1] * 8
    assert not re.search(r"\d/s\b", text)


def test_the_sizing_page_computes_the_times_of_copies(tmp_path: Path) -> None:
    figures = json.loads(text_of(FIGURES))
    figures["origin"]["megabytes"] = 500
    figures["restores"]["zones"]["megabytes_per_processor_second"] = 25
    figures["lost-volume"]["plain"] |= {"seconds": 12, "megabytes_per_processor_second": 10}
    (tmp_path / "figures").write_text(json.dumps(figures))

    write_pages(tmp_path / "figures", tmp_path)

    text = text_of(SIZING, tmp_path)
    pods = int(re.findall(r"\| (\d+) storage pods", text)[0])
    assert "| a restore on three zones | 11 hours |" in text
    assert f"restore should take about {40_000 / 60 / pods:.0f} minutes" in text
    assert "| plain | 40 minutes | 2.8 hours |" in text


def test_the_interfaces_have_their_ratios_and_a_missed_aim_is_marked(tmp_path: Path) -> None:
    figures = json.loads(text_of(FIGURES))
    aims, server, python = (figures["interfaces"][it] for it in ("aims", "server", "python"))
    aims["stream"] = {"get": [0.5, 0.6, 3.0], "put": [0.9, 1.1, 1.2]}
    aims["page"] = {"": [1.2, 1.3, 1.9]}
    aims["rate"] = {"async": [9.0], "blocking": [4.9]}
    aims["shares"] = {"unary": [0.1, 0.35, 0.4]}
    for interface, microseconds in (("http", 2_000), ("unary", 9_000), ("stream", 1_500)):
        server["Scan"]["nested"][interface]["microseconds"] = microseconds
    for times, kinds in enumerate(python.values(), start=1):
        kinds["large"] = {
            "boto3": {"rate": 2},
            "async": {"rate": 2 * times},
            "blocking": {"rate": 1},
        }
    (tmp_path / "figures").write_text(json.dumps(figures))

    write_pages(tmp_path / "figures", tmp_path)

    text = text_of(PAGE, tmp_path).replace("\N{EN DASH}", "-")
    assert "| get 0.60 (0.50-3.00); put 1.10 (0.90-1.20) | at most 1.0: **missed** |" in text
    assert "| 1.30 (1.20-1.90) | at most 1.3 |" in text
    assert "blocking 4.90 (4.90-4.90) | at least 5: **missed** |" in text
    assert "| unary 0.35 (0.10-0.40) | at least 0.35 |" in text
    costs = {row[0]: row[1:] for row in table_rows(text, "operation")}
    assert costs["Scan"][3:6] == ["2,000", "4.5", "0.75"]
    assert [row[3] for row in table_rows(text, "client")] == ["7.5 (1.0-14.0)", "0.5 (0.5-0.5)"]


def test_the_page_is_short_and_dates_only_its_runs_and_has_aims_only_for_interfaces() -> None:
    text = text_of(PAGE)
    sections = [it for it in text.split("\n## ") if re.search(r"\baims?\b", it, re.IGNORECASE)]

    assert len(text.splitlines()) <= 300
    assert len(re.findall(r"\b20\d\d-\d\d-\d\d\b", text)) == text.count("from commit `")
    assert [it.partition("\n")[0] for it in sections] == ["HTTP, gRPC and the Python client"]


def test_each_ratio_is_the_quotient_of_its_figures_and_within_its_spread() -> None:
    parts = [each for each in json.loads(text_of(FIGURES)).values() if "lines" in each]
    lines = [line for part in parts for line in part["lines"].values()]

    assert len(lines) > 30
    for line in lines:
        own, other = (float(re.sub(r"[^\d.]", "", each)) for each in line["figures"])
        least, most = line["spread"] or (line["ratio"],) * 2
        assert line["ratio"] == pytest.approx(own / other, rel=0.02), line
        assert least <= line["ratio"] <= most, line


def test_the_page_says_how_to_run_every_benchmark_that_it_lacks() -> None:
    rules = text_of("benchmarks/benchmarks.mk")
    targets = set(re.findall(r"^bench-([a-z-]+)(?<!quick):", rules, re.MULTILINE))
    named = set(re.findall(r"`make bench-([a-z-]+)", text_of(PAGE)))

    assert named == targets - {
        "all",
        "list",
        "smoke",
        "parts",
        "pages",
        "overload",
        "large-batches",
        "fixture",
    }
