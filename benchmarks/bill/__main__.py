"""`make bench-bill-quick`: prints this tree's bill from short turns, and writes no page."""

from __future__ import annotations

import argparse
import json
from pathlib import Path

from bill import measuring
from harness.commits import COMPILED
from pages import bill_tables


def main() -> None:
    parser = argparse.ArgumentParser("python -m bill", description="A quick look at the bill")
    parser.add_argument("--tree", type=Path, default=COMPILED, help="a build or a working tree")
    parser.add_argument("--saved", action="store_true", help="print the last run's bill again")
    options = parser.parse_args()
    if not options.saved:
        measuring.figures(options.tree.resolve(), measuring.QUICK)
    print(bill_tables.text(json.loads(measuring.SO_FAR.read_text())))


if __name__ == "__main__":
    main()
