"""`make bench-pages`: writes the pages that show a run's figures. It measures nothing.

    python benchmarks/write_pages.py [--figures FILE] [--into FOLDER]

Of the README and the pages on sizing, the bill and the compiled build, it replaces what is between
`<!-- make bench: NAME -->` and `<!-- end -->`.
"""

from __future__ import annotations

import argparse
import json
import statistics
from pathlib import Path

from bill.sizing import EXAMPLE, sized
from pages import bill_tables, copy_times
from pages.performance_page import (
    Figures,
    builds_table,
    milliseconds,
    origin_of,
    page,
    text_table,
    whole,
)
from pages.shapes_table import shapes_table
from pages.soak_table import soak_table
from pages.speed_picture import picture
from shapes.figures import read as read_shapes
from soak.verdict import results_in

ROOT = Path(__file__).resolve().parents[1]
FIGURES, README, SIZING = "docs/performance.json", "README.md", "docs/production/sizing.md"
BUILDS, BILL = "docs/production/compiled-build.md", "docs/production/bill.md"
SHAPES, SOAKS = "docs/shapes.json", "docs/soak.json"


def main() -> None:
    parser = argparse.ArgumentParser(description="Write the pages from saved figures")
    parser.add_argument("--figures", type=Path, default=ROOT / FIGURES)
    parser.add_argument("--into", type=Path, default=ROOT)
    options = parser.parse_args()
    write(json.loads(options.figures.read_text(encoding="utf-8")), options.into)


def write(figures: Figures, folder: Path) -> None:
    parts = (f"{json.dumps(name)}: {json.dumps(part)}" for name, part in figures.items())
    shapes, soaks = shapes_table(read_shapes(ROOT / SHAPES)), soak_table(results_in(ROOT / SOAKS))
    texts = {
        FIGURES: "{\n" + ",\n".join(parts) + "\n}\n",
        "docs/performance.md": page(figures, shapes, soaks),
        "docs/performance.svg": picture(figures["speed"]["servers"], figures["origin"]["clients"]),
        README: with_blocks(README, {"summary": summary(figures)}),
        SIZING: with_blocks(SIZING, sizing(figures)),
        BILL: with_blocks(BILL, bill(figures)),
        BUILDS: with_blocks(BUILDS, builds(figures)),
    }
    for name, text in texts.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
        print(f"wrote {folder / name}")


def with_blocks(path: str, blocks: dict[str, str]) -> str:
    text = (ROOT / path).read_text(encoding="utf-8")
    for name, block in blocks.items():
        before, start, rest = text.partition(f"<!-- make bench: {name} -->")
        old, end, after = rest.partition("<!-- end -->")
        if not end or "<!-- make bench" in old:
            raise SystemExit(f"{path} lacks a mark of the figures {name!r}")
        text = f"{before}{start}\n\n{block}\n\n{end}{after}"
    return text


def sizing(figures: Figures) -> dict[str, str]:
    pods = sized(figures["bill"][bill_tables.THIS], EXAMPLE).storage.pods
    megabytes = figures["origin"]["megabytes"]
    return bill_tables.of_sizing(figures["bill"]) | {
        "restores": copy_times.restores(figures["restores"], pods),
        "replacement": copy_times.replacement(figures["lost-volume"], megabytes),
    }


def bill(figures: Figures) -> dict[str, str]:
    origin = f"The figures are from {origin_of(figures, 'bill')}."
    return bill_tables.of_method(figures["bill"]) | {"origin": origin}


def builds(figures: Figures) -> dict[str, str]:
    return {
        "compiled": builds_table(figures, "compiled", ("compiled", "0.3.0")),
        "interpreted": builds_table(figures, "interpreted", ("interpreted", "0.3.0")),
        "builds": builds_table(figures, "builds", ("compiled", "interpreted")),
    }


def summary(figures: Figures) -> str:
    origin = figures["origin"]
    columns = "server", "synced writes a second", "strong reads a second", "write, ms", "read, ms"
    rows = [
        [
            name,
            *(whole(each["many"]["rate"]) for each in server.values()),
            *(milliseconds(each["one"]["p50"]) for each in server.values()),
        ]
        for name, server in figures["speed"]["servers"].items()
    ]

    def ratio(part: str, case: str) -> str:
        return f"{figures[part]['lines'][f'three zones, {case}']['ratio']:.2f}"

    spread = ratio("partitions-100", "puts over 100 partitions, compared with one")
    writes = ratio("production-3", "production compared with bare: PutItem")
    reads = ratio("production-3", "production compared with bare: strong GetItem")
    return (
        f"Servers and clients share {origin['cores']} cores ({origin['processor']}), and items "
        f"have 1 KB. Rates are of {origin['clients']} clients,\nand latencies one client's median. "
        "[The measurements](docs/performance.md) have the method and the cost of features.\n\n"
        f"{text_table(columns, rows)}\n\n"
        f"That is one partition. Over 100, three zones serve {spread} times the writes. With a "
        f"user's policy, encryption, recovery and enforced units\nthey serve {writes} times the "
        f"writes and {reads} times the reads. After a leader is killed, writes resume in "
        f"{statistics.median(figures['failover']):.1f} s."
    )


if __name__ == "__main__":
    main()
