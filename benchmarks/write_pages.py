"""`make bench-pages`: writes the pages that show a run's figures. It measures nothing.

    python benchmarks/write_pages.py [--figures FILE] [--into FOLDER]

Of the README and the pages on sizing, the bill and the compiled build, it replaces what is between
`<!-- make bench: NAME -->` and `<!-- end -->`.
"""

from __future__ import annotations

import argparse
import json
from pathlib import Path

from bill.sizing import EXAMPLE, sized
from pages import bill_tables, copy_times, interface_tables
from pages.account import account, headlines
from pages.performance_page import Figures, builds_table, origin_of, page
from pages.speed_picture import picture

ROOT = Path(__file__).resolve().parents[1]
FIGURES, README, SIZING = "docs/performance.json", "README.md", "docs/production/sizing.md"
BUILDS, BILL = "docs/production/compiled-build.md", "docs/production/bill.md"
SMALL_POOL = "docs/production/small-pool.md"


def main() -> None:
    parser = argparse.ArgumentParser(description="Write the pages from saved figures")
    parser.add_argument("--figures", type=Path, default=ROOT / FIGURES)
    parser.add_argument("--into", type=Path, default=ROOT)
    options = parser.parse_args()
    write(json.loads(options.figures.read_text(encoding="utf-8")), options.into)


def write(figures: Figures, folder: Path) -> None:
    parts = (f"{json.dumps(name)}: {json.dumps(part)}" for name, part in figures.items())
    interfaces = interface_tables.of_page(figures["interfaces"])
    texts = {
        FIGURES: "{\n" + ",\n".join(parts) + "\n}\n",
        "docs/performance.md": page(figures, account=account(figures), **interfaces),
        "docs/performance.svg": picture(figures["speed"]["servers"], figures["origin"]["clients"]),
        README: with_blocks(README, {"headlines": headlines(figures)}),
        SIZING: with_blocks(SIZING, sizing(figures)),
        BILL: with_blocks(BILL, bill(figures)),
        SMALL_POOL: with_blocks(SMALL_POOL, bill_tables.of_small_pool(figures["bill"])),
        BUILDS: with_blocks(BUILDS, {"builds": builds_table(figures["builds"]["lines"])}),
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
    pods = sized(figures["bill"], EXAMPLE).storage.pods
    megabytes = figures["origin"]["megabytes"]
    return bill_tables.of_sizing(figures["bill"]) | {
        "restores": copy_times.restores(figures["restores"], pods),
        "replacement": copy_times.replacement(figures["lost-volume"], megabytes),
    }


def bill(figures: Figures) -> dict[str, str]:
    origin = f"The figures are from {origin_of(figures, 'bill')}."
    return bill_tables.of_method(figures["bill"]) | {"origin": origin}


if __name__ == "__main__":
    main()
