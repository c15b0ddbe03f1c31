"""The parts of `make bench` that compare with the latest release, and cold gets with warm."""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import against
from harness.clusters import ZONES
from harness.commits import COMPILED, RELEASE, compiled_of
from harness.comparison import Line, Run, of_pairs
from large_data.disk_files import Files
from large_data.disk_run import QUICK, DiskRun
from large_data.disk_table import Table
from large_data.disk_volume import Volume

# Gets come first, because the archive goes on working after puts.
REQUESTS = {"strong-get": "strong GetItem", "put": "PutItem"}
TURNS_OF_A_ROUND = 5  # in lengths of another part's turn


def over_the_release(run: Run) -> Iterator[Line]:
    """Each pair is all the CPU time of one start. Each side is the older process once."""
    trees = COMPILED, compiled_of(RELEASE)
    pairs: dict[str, list[tuple[float, float]]] = {name: [] for name in REQUESTS}
    for step in (1, -1):
        with run.stack:
            case = against.CASES["production-3"]
            started = [against.start(run, tree, sys.executable, *case) for tree in trees[::step]]
            for name, found in pairs.items():
                requests = against.REQUESTS[name]
                sides = [against.Side(server, requests(signer)) for server, signer in started]
                rounds = against.compare(sides[::step], TURNS_OF_A_ROUND * run.seconds)
                found += [measured.in_all for measured in rounds]
    for name, shown in REQUESTS.items():
        case_name = f"CPU time of a {shown}, over the latest release's"
        yield of_pairs(case_name, "", pairs[name], "{:,.1f} µs")


def cold_gets(run: Run) -> Iterator[Line]:
    """Warm and cold turns alternate, because a machine's speed drifts."""
    lengths = QUICK._replace(rounds=1, turn=run.seconds)
    scratch = Path(run.stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
    (files := scratch / "files").mkdir()
    disk = DiskRun(ZONES, lengths, COMPILED, Volume(scratch), scratch, scratch / "loaded")
    run.stack.callback(disk.stop)
    disk.load(Files(Table.of(run.items), files))
    rounds = (disk.greatest_rates(disk.table.strong_get) for _ in range(run.rounds))
    pairs = [(cold, warm) for (warm,), (cold,) in rounds]
    yield of_pairs("strong gets from the disk, compared with warm ones", "", pairs, "{:,.0f}/s")
