"""`make bench-disk`: data larger than memory on a slow volume, and clients beside background work.

    python benchmarks/disk.py [--quick | --large] [--cases NAME ...] [--zones 1|3]
                              [--items N] [--keep FOLDER] [--commit COMMIT | --tree PATH]
                              [--picture FILE]

Items have 1 KB. Warm, a read that misses the block cache goes to the page cache. Cold, table files
are dropped from that, and a miss takes 1 ms more. Latencies are of an open loop. "Others" are cold
strong gets at a fixed rate. With --quick, a p99 can differ tenfold from one run to the next.
--large runs the cases that only read, on ten million items, which take 15 GB of disk. A case that
fails is reported, the others go on, and the exit code is 1.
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

from harness.clusters import ZONES
from harness.commits import tree_of
from harness.comparison import Line
from large_data import disk_background as background
from large_data import disk_cases as cases
from large_data.disk_files import Files
from large_data.disk_run import LARGE, QUICK, WHOLE, DiskRun, Point
from large_data.disk_table import PARTITIONS, Table
from large_data.disk_volume import Volume
from pages.disk_picture import picture
from pages.performance_page import row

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
LARGE_CASES = ("restart", "gets", "bytes")
QUICK_ITEMS, WHOLE_ITEMS, LARGE_ITEMS = 300_000, 4_000_000, 10_000_000
SERVERS = {ZONES: "three zones", 1: "one process"}
COLUMNS = ("case", "ratio", "aim", "measured", "beside")


@dataclass
class Found:
    """What one kind of server came to."""

    points: list[Point] = field(default_factory=list)
    failed: bool = False

    def add(self, *cells: str) -> None:
        print(row(*cells), flush=True)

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
    lengths, items = (QUICK, QUICK_ITEMS) if options.quick else (WHOLE, WHOLE_ITEMS)
    if options.large:
        lengths, items = LARGE, LARGE_ITEMS
        options.cases = options.cases or LARGE_CASES
    items = options.items or items
    tree = options.tree.resolve() if options.tree else tree_of(options.commit)
    chosen = options.cases or CASES
    results = {}
    with tempfile.TemporaryDirectory(prefix="stator-bench-", dir=options.keep) as made:
        files = Files(Table.of(items), Path(made))
        for zones in [options.zones] if options.zones else SERVERS:
            with tempfile.TemporaryDirectory(dir=made) as own:
                scratch = Path(own)
                loaded = (options.keep or scratch) / f"zones-{zones}"
                run = DiskRun(zones, lengths, tree, Volume(scratch), scratch, loaded)
                try:
                    names = [each for each in CASES if each in chosen]
                    results[SERVERS[zones]] = measure(run, files, names)
                finally:
                    run.stop()
    panels = {name: found.points for name, found in results.items() if found.points}
    if panels and options.picture:
        options.picture.write_text(picture(panels), encoding="utf-8")
    sys.exit(any(found.failed for found in results.values()))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Data larger than memory, and background work")
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--quick", action="store_true", help="few items, short")
    size.add_argument("--large", action="store_true", help=f"{LARGE_ITEMS:,} items, few cases")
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


def measure(run: DiskRun, files: Files, names: Sequence[str]) -> Found:
    found = Found(points=run.points)
    print(f"\n{SERVERS[run.zones]}", flush=True)
    with found.attempt("loading", run):
        run.load(files)
        data = (
            f"{run.table.items:,} items, which are {run.data_over_cache():.1f} times a node's "
            f"block cache. It has {run.stored_bytes / run.zones / 1e6:,.0f} MB of table files."
        )
    if found.failed:
        return found
    print(data, row(*COLUMNS), sep="\n", flush=True)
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


if __name__ == "__main__":
    main()
