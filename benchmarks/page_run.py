"""`make bench`: measures all that docs/performance.md shows, and then writes the pages.

    python benchmarks/page_run.py [--smoke] [--again PART ...] [--only PART ...]

Servers run the compiled build, as the image does, unless a part compares the builds.
Each part runs in a process of its own, and saves its figures in a folder below .bench/ that is
named by the commit and the machine. A part that has its file there is not measured again. After
a part fails the others go on, and no page is written. With `--only`, the parts that succeed are
written into the pages, with their own commit, date and CPU.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import os
import platform
import re
import signal
import sys
import time
import zlib
from collections.abc import Callable, Iterable
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import builds
import cluster_events
import fixture
import headline
import headline_cases
import latencies
import moves
import overload
import own_writes
import write_pages
import ycsb
from bill import measuring
from features import large_batches, large_restore, request_costs
from harness.clusters import Etcd
from harness.commits import COMPILED, PACKAGES, git
from harness.comparison import Line, Run
from harness.servers import ROOT
from interfaces import measuring as interfaces
from interfaces.workloads import TABLES
from pages import bill_tables
from pages.performance_page import RATIOS, row

WHOLE = {"clients": 64, "rounds": 5, "seconds": 1.5, "items": 300_000, "megabytes": 500}
SMOKE = {"clients": 64, "rounds": 1, "seconds": 0.1, "items": 2_000, "megabytes": 20}
PART_SECONDS_MAX = 900
WITH_ETCD = {"speed", "partitions-100"}

Part = Callable[[Run], object]


def main() -> None:
    parser, names = argparse.ArgumentParser(description="Measure, and write the pages"), parts_of()
    parser.add_argument("--smoke", action="store_true", help="tiny, and written into .bench/")
    parser.add_argument("--again", nargs="+", default=[], choices=names, help="measure anew")
    parser.add_argument("--only", nargs="+", choices=names, help="keep the other parts' figures")
    options = parser.parse_args()
    wanted = options.only or [*names]
    if WITH_ETCD.intersection(wanted) and (why := Etcd.missing()):
        sys.exit(why)
    os.environ["PYTHONPATH"] = str(COMPILED)  # for the servers
    sizes: dict[str, Any] = SMOKE if options.smoke else WHOLE
    origin = origin_now(options.smoke) | sizes
    folder = ROOT / ".bench" / f"{origin['commit']}-{zlib.crc32(repr(origin).encode()):08x}"
    folder.mkdir(parents=True, exist_ok=True)
    parts, pages = parts_of(sizes), folder / "pages" if options.smoke else ROOT
    files = {name: folder / f"{name}.json" for name in wanted}
    for name, file in files.items():
        if name in options.again:
            file.unlink(missing_ok=True)
        if not file.exists():
            measure_apart(parts[name], sizes, file)
        if origin_now(options.smoke) | sizes != origin:
            file.unlink(missing_ok=True)
            sys.exit("the commit has changed during the run")
    done = {name: file for name, file in files.items() if file.exists()}
    figures = {name: rounded(file.read_text()) for name, file in done.items()}
    if options.only and done:
        kept = json.loads((ROOT / write_pages.FIGURES).read_text(encoding="utf-8"))
        origins = kept.get("origins", {}) | dict.fromkeys(done, dated(origin, done.values()))
        write_pages.write(kept | figures | {"origins": origins}, pages)
    elif done == files:
        write_pages.write({"origin": dated(origin, done.values())} | figures, pages)
    if failed := [name for name in files if name not in done]:
        sys.exit(f"Run this again to measure only what has failed: {', '.join(failed)}")


def measure_apart(part: Part, sizes: dict[str, Any], file: Path) -> None:
    began = time.monotonic()
    process = multiprocessing.get_context("fork").Process(target=measure, args=(part, sizes, file))
    process.start()
    process.join()
    verb = "failed after" if process.exitcode else "took"
    print(f"{file.stem} {verb} {time.monotonic() - began:.0f} s", flush=True)


def dated(origin: dict[str, Any], files: Iterable[Path]) -> dict[str, Any]:
    ended = datetime.fromtimestamp(max(each.stat().st_mtime for each in files), UTC)
    return origin | {"date": f"{ended:%Y-%m-%d}"}


def origin_now(is_smoke: bool) -> dict[str, Any]:
    if not is_smoke and git("status", "--porcelain", *PACKAGES):
        sys.exit("the page names a commit, so commit the changes to core/ and node/ first")
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return {
        "commit": git("rev-parse", "--short=8", "HEAD").decode().strip(),
        "processor": model[1].strip() if model else platform.machine(),
        "cores": len(os.sched_getaffinity(0)),
        "python": platform.python_version(),
        "smoke": is_smoke,
    }


def parts_of(sizes: dict[str, Any] = WHOLE) -> dict[str, Part]:
    megabytes = sizes["megabytes"]
    cases = headline.CASES | {
        "release": request_costs.over_the_release,
        "cold": request_costs.cold_gets,
    }
    shown = [name for names in RATIOS.values() for name in names if name != "speed"]
    return {
        "speed": speed,
        **{name: partial(ratios, cases[name]) for name in shown},
        "builds": partial(ratios, builds.compiled_over_interpreted),
        "bill": lambda _: bill(measuring.SMOKE if sizes is SMOKE else measuring.WHOLE),
        "latencies": latencies.figures,
        "interfaces": partial(interfaces.figures, kinds=["small"] if sizes is SMOKE else [*TABLES]),
        "ycsb": ycsb.figures,
        "overload": lambda run: overload.figures(7 * run.seconds),
        "own-writes": own_writes.figures,
        "large-batches": lambda _: large_batches.figures(3 if sizes is SMOKE else 100),
        "failover": failover,
        "fixture": lambda run: fixture.figures(run.rounds),
        "lost-volume": lambda _: moves.figures(megabytes),
        "restores": lambda _: large_restore.figures(megabytes),
    }


def measure(part: Part, sizes: dict[str, Any], file: Path) -> None:
    signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"not done in {PART_SECONDS_MAX} s"))
    signal.alarm(PART_SECONDS_MAX)
    run = Run(sizes["clients"], sizes["rounds"], sizes["seconds"], sizes["items"], None, None)
    with run.stack:
        file.with_suffix(".new").write_text(json.dumps(part(run)))
    file.with_suffix(".new").rename(file)


def bill(length: measuring.Length) -> dict[str, Any]:
    print(bill_tables.text(found := measuring.figures(COMPILED, length)))
    return found


def speed(run: Run) -> dict[str, Any]:
    servers, lines = headline_cases.speed(run)
    return {"servers": servers} | ratios(lambda _: lines, run)


def ratios(case: Callable[[Run], Iterable[Line]], run: Run) -> dict[str, Any]:
    lines, kept = {}, ("ratio", "spread", "figures", "processor")
    for line in case(run):
        print(row(*line.cells()), flush=True)
        lines[line.case] = {name: getattr(line, name) for name in kept}
    return {"lines": lines}


def failover(run: Run) -> list[float]:
    with TemporaryDirectory(prefix="stator-bench-") as parent:
        return cluster_events.measure_recovery(Path(parent), 2 * run.rounds)


def rounded(saved: str) -> Any:
    """The latency of no requests is NaN, which JSON lacks. It becomes None."""
    return json.loads(
        saved, parse_float=lambda it: round(float(it), 3), parse_constant=lambda _: None
    )


if __name__ == "__main__":
    main()
