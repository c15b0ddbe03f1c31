"""`make bench-disk`: data larger than memory on a slow volume, and clients beside background work.

    python benchmarks/disk.py [--quick] [--cases NAME ...] [--zones 1|3] [--items N] [--keep FOLDER]
                              [--commit COMMIT | --tree PATH] [--picture FILE]

Prints as it goes. A run of all cases on both kinds of server with this tree's code also writes
docs/performance.md and its picture, unless it is --quick without --page. A case that fails is
reported, the others go on, and the exit code is 1.
"""

from __future__ import annotations

import argparse
import contextlib
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import disk_background as background
import disk_cases as cases
from clusters import ZONES
from commits import tree_of
from comparison import Line
from disk_picture import picture
from disk_run import OTHERS_RATE, QUICK, WHOLE, DiskRun, Point
from disk_table import PARTITIONS
from disk_volume import Volume
from performance_page import PAGE, Section, row, table

# Reads come before writes, which leave items in the write buffers, and the cases after which the
# server is replaced come last.
CASES: dict[str, Callable[[DiskRun], Iterator[Line]]] = {
    "restart": cases.restart,
    "gets": cases.gets,
    "queries": cases.queries,
    "batches": cases.batches,
    "warm-key": cases.warm_key,
    "hang": cases.hanging_read,
    "scan": cases.scan,
    "tail": cases.tail,
    "picture": cases.latency_over_load,
    "bytes": cases.bytes_read,
    "updates": cases.updates,
    "puts": cases.conditional_puts,
    "ycsb": cases.ycsb_workloads,
    "index": background.index_fill,
    "vectors": background.vector_fill,
    "backup": background.backup,
    "export": background.export,
    "expiry": background.expiry,
    "encryption": background.encryption,
    "scrub": background.scrub,
}
NOT_QUICK = {"scrub"}  # It waits for half an hour.
QUICK_ITEMS, WHOLE_ITEMS = 80_000, 4_000_000
QUICK_LIMITS = (
    "This is the quick run. Its small nodes have write buffers of a few MB, so they compact",
    "all the time, and a p99 of a few seconds can differ tenfold from one run to the next.",
    "",
)
SERVERS = {ZONES: "three zones", 1: "one process"}
COLUMNS = ("case", "ratio", "aim", "measured", "beside")
PICTURE = PAGE.with_name("latency-over-load.svg")


@dataclass
class Found:
    """What one kind of server came to."""

    data: str = ""  # a sentence on what it held
    rows: list[list[str]] = field(default_factory=list)
    points: list[Point] = field(default_factory=list)
    failed: bool = False

    def add(self, *cells: str) -> None:
        print(row(*cells), flush=True)
        self.rows.append([*cells])

    @contextlib.contextmanager
    def attempt(self, name: str, run: DiskRun) -> Iterator[None]:
        """A failure becomes a row, and what follows gets a new server."""
        began = time.monotonic()
        try:
            yield
        except (Exception, SystemExit) as error:  # noqa: BLE001 - no failure may end the run
            traceback.print_exc()
            self.failed = True
            self.add(f"**{name} failed** with {type(error).__name__}", "", "", "", "")
            run.stop()
        print(f"{name} took {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)


def main() -> None:
    options = parse()
    more = f" ITEMS={options.items}" if options.items else ""
    command = "make bench-disk-quick OPTIONS=--page" if options.quick else "make bench-disk"
    section = Section("Data larger than memory", command + more)
    tree = options.tree.resolve() if options.tree else tree_of(options.commit)
    chosen = options.cases or CASES.keys() - (NOT_QUICK if options.quick else set())
    results = {}
    for zones in [options.zones] if options.zones else SERVERS:
        with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=options.keep) as made:
            scratch, lengths = Path(made), QUICK if options.quick else WHOLE
            loaded = (options.keep or scratch) / f"zones-{zones}"
            run = DiskRun(zones, lengths, tree, Volume(scratch), scratch, loaded)
            try:
                items = options.items or (QUICK_ITEMS if options.quick else WHOLE_ITEMS)
                results[SERVERS[zones]] = measure(run, items, [it for it in CASES if it in chosen])
            finally:
                run.stop()
    is_partial = options.cases or options.zones or options.commit or options.tree
    is_partial = is_partial or (options.quick and not options.page)
    panels = {name: found.points for name, found in results.items() if found.points}
    if panels and (target := options.picture or (None if is_partial else PICTURE)):
        target.write_text(picture(panels), encoding="utf-8")
    if not is_partial:
        lines = page(results, has_picture=bool(panels) and not options.picture)
        section.write([*QUICK_LIMITS, *lines] if options.quick else lines)
    sys.exit(any(found.failed for found in results.values()))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Data larger than memory, and background work")
    parser.add_argument("--quick", action="store_true", help="few items, short, printed only")
    parser.add_argument("--page", action="store_true", help="write the page also with --quick")
    parser.add_argument("--cases", nargs="+", choices=CASES, metavar="NAME", help=", ".join(CASES))
    parser.add_argument("--zones", type=int, choices=SERVERS, help="both unless said")
    parser.add_argument("--items", type=int, help=f"{WHOLE_ITEMS:,}, or quick {QUICK_ITEMS:,}")
    parser.add_argument(
        "--keep",
        type=lambda text: Path(text).resolve(),
        metavar="FOLDER",
        help="work there, and leave what is loaded; a later run takes that, whatever --items says",
    )
    code = parser.add_mutually_exclusive_group()
    code.add_argument("--commit", help="run Stator of this commit")
    code.add_argument("--tree", type=Path, help="run Stator from this working tree")
    parser.add_argument("--picture", type=Path, metavar="FILE", help="draw the picture there")
    options = parser.parse_args()
    if options.keep:
        options.keep.mkdir(parents=True, exist_ok=True)
    return options


def measure(run: DiskRun, items: int, names: Sequence[str]) -> Found:
    found = Found(points=run.points)
    print(f"\n{SERVERS[run.zones]}", flush=True)
    with found.attempt("loading", run):
        run.load(items)
        found.data = (
            f"{run.table.items:,} items, which are {run.data_over_cache():.1f} times a node's "
            f"block cache. It has {run.stored_bytes / run.zones / 1e6:,.0f} MB of table files."
        )
    if found.failed:
        return found
    print(found.data, row(*COLUMNS), sep="\n", flush=True)
    for name in names:
        with found.attempt(name, run):
            for line in CASES[name](run):
                found.add(line.case, f"{line.ratio:.3g}", line.aim, *line.figures)
            if (count := run.partitions()) not in (None, PARTITIONS):
                found.add(f"after {name} there were {count} partitions", "", "", "", "")
                run.stop()
    for is_cold, rate, p50, p99 in run.points:
        print(f"{cases.TEMPERATURES[is_cold]} {rate:6,.0f}/s: p50 {p50:.1f} ms, p99 {p99:.1f} ms")
    return found


def page(results: dict[str, Found], has_picture: bool) -> list[str]:
    lines = [
        f"Items of 1 KB, in {PARTITIONS} partitions on three zones. *Warm*, a read that misses the",
        "block cache goes to the page cache, as far as the machine's memory holds the files.",
        "*Cold*, table files are dropped from it, and a miss takes 1 ms more. Keys are drawn",
        "evenly, and YCSB's are zipfian. Latencies are of an open loop, and count from when a",
        f"request was due. *Others* are {OTHERS_RATE} cold strong gets a second.",
        "",
    ]
    if has_picture:
        lines += [f"![Latency over load, warm and cold]({PICTURE.name})", ""]
    for name, found in results.items():
        lines += [f"### {name.capitalize()} on a slow volume", "", found.data]
        lines += table(COLUMNS, found.rows)
    return lines


if __name__ == "__main__":
    main()
