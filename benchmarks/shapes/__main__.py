"""Measure what aged servers and uneven data cost. Exits with 1 if a figure misses its aim."""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path

from harness.commits import RELEASE
from shapes import (
    caches,
    checks,
    crowds,
    deletions,
    indexes,
    large_items,
    long_iterations,
    quiet,
    quiet_day,
)
from shapes.figures import Figure
from shapes.subjects import Run

SHAPES: dict[str, Callable[[Run], Iterator[Figure]]] = {
    "quiet-day": quiet_day.quiet_day,
    "quiet-tables": quiet.quiet_tables,
    "newest-first": deletions.newest_first,
    "queue": deletions.queue,
    "sparse-index": deletions.sparse_index,
    "large-query": large_items.large_query,
    "idle-https": large_items.idle_https,
    "large-counter": large_items.large_counter,
    "deleted-table": deletions.deleted_table,
    "expired-items": deletions.expired_items,
    "trimmed-stream": deletions.trimmed_stream,
    "unchanged-indexes": indexes.unchanged_indexes,
    "local-index-scan": indexes.local_index_scan,
    "few-keys": indexes.few_keys,
    "checked-table": checks.checked_table,
    "large-writes": large_items.large_writes,
    "many-tables": crowds.many_tables,
    "shared-item": crowds.shared_item,
    "temporary-keys": caches.temporary_keys,
    "stream-records": caches.stream_records,
    "restart": large_items.restart,
    "loop-pages": long_iterations.pages,
    "loop-large-reads": long_iterations.large_reads,
    "loop-writes": long_iterations.writes,
    "loop-others": long_iterations.other_operations,
    "at-rest": quiet.at_rest,
}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="shapes", description=__doc__)
    add = parser.add_argument
    add("shapes", nargs="*", metavar="SHAPE", help=f"any of {', '.join(SHAPES)} (all)")
    add("--zones", nargs="+", type=int, choices=(1, 3), default=[1, 3])
    add("--encrypted", action="store_true", help="with encryption at rest")
    add("--released", action="store_true", help=f"release {RELEASE} writes the data first")
    add("--commit", help="measure this commit instead of the working tree")
    add("--scale", type=float, default=1.0, help="multiply the sizes by this, such as 0.1")
    add("--folder", type=Path, help="where data directories are made; not on a tmpfs")
    options = parser.parse_args()
    if unknown := [name for name in options.shapes if name not in SHAPES]:
        parser.error(f"no shape is named {unknown[0]}; choose from {', '.join(SHAPES)}")
    if options.scale <= 0:
        parser.error("--scale must be above 0")
    return options


def print_row(shape: str, zones: str, value: str, aim: str, verdict: str, what: str) -> None:
    print(f"{shape:<18}{zones:<5}{value:>10}  {aim:<11}{verdict:<9}{what}", flush=True)


def measure(name: str, zones: int, options: argparse.Namespace) -> bool:
    """Print the figures of one shape. Returns whether all reached their aims."""
    found = []
    with contextlib.ExitStack() as stack:
        scratch = tempfile.TemporaryDirectory(prefix="stator-shapes-", dir=options.folder)
        directory = Path(stack.enter_context(scratch)).resolve()
        variant = options.encrypted, options.released, options.commit, options.scale
        run = Run(stack, directory, zones, *variant)
        try:
            for each in SHAPES[name](run):
                verdict = "" if each.aim is None else "NO" if each.is_missed else "yes"
                print_row(name, str(zones), each.value_text(), each.aim_text(), verdict, each.what)
                found.append(each)
        except Exception as error:  # noqa: BLE001 - The other shapes are still worth measuring.
            traceback.print_exc()
            for log in directory.glob("*/log"):
                print(log.read_text(errors="replace")[-2000:], file=sys.stderr)
            print_row(name, str(zones), "", "", "FAILED", repr(error))
            return False
    return not any(each.is_missed for each in found)


def main() -> None:
    options = parse()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    print_row("shape", "zones", "figure", "aim", "reached", "what is measured")
    names = options.shapes or SHAPES
    reached = [measure(name, zones, options) for name in names for zones in options.zones]
    print(f"\nThis run took {sum(os.times()[:4]):.0f} s of CPU time.")
    sys.exit(not all(reached))


if __name__ == "__main__":
    main()
