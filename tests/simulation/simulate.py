"""Runs many seeds of the simulated cluster on all cores: `make simulate SEEDS=20000`.

    python tests/simulation/simulate.py --seeds 20000 --first 500

Prints progress, each failing seed with its reason, and how to repeat it; exits with 1 if any
failed. Ends early after `--seconds`, and says how many seeds it has run by then.

Each run proves what the whole product's simulation cannot, such as a crash at every step, a restore
that is exact to the timestamp, or service while a link is still cut. They have fixed tables and
small items, and clocks drift 2 % at most. Lease bugs seldom show, so `tests/core/raft` covers them.
"""

from __future__ import annotations

import argparse
import gc
import logging
import multiprocessing
import os
import sys
import time
import warnings
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from simulation import cluster_run, cluster_world, index_run
from simulation.control import control_run
from simulation.features import archive_run, cache_run
from simulation.gray_failures import link_run, witness_run
from simulation.regions import region_run, strong_run
from simulation.transactions import transaction_run

RUNS = {
    "items": cluster_run.run,
    "transactions": transaction_run.run,
    "archive": archive_run.run,
    "indexes": index_run.run,
    "control": control_run.run,
    "regions": region_run.run,
    "strong": strong_run.run,
    "cache": cache_run.run,
    "links": link_run.run,
    "witnesses": witness_run.run,
}
SAY_SECONDS = 10.0
REASON_CHARACTERS = 400


def outcome(runs: list[str], slow_reads: bool, seed: int) -> tuple[int, str]:
    """The seed, and why it failed, empty if it did not."""
    # Coroutines of nodes that died in the simulation are never awaited, and that is right.
    warnings.simplefilter("ignore", RuntimeWarning)
    gc.set_threshold(50_000, 10, 10)  # With the default, collecting takes a fifteenth of a run.
    logging.disable(logging.NOTSET)
    if slow_reads:
        cluster_world.SLOW_READS_EVERY = 1
    try:
        for name in runs:
            RUNS[name](seed)
    except Exception as error:  # noqa: BLE001  # Whatever it is, the seed has failed.
        return seed, f"{type(error).__name__}: {error}"[:REASON_CHARACTERS]
    return seed, ""


def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(description="Run seeds of the simulated cluster.")
    parser.add_argument("--seeds", type=int, default=20_000)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--workers", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--seconds", type=float, default=float("inf"))
    parser.add_argument("--runs", nargs="+", choices=RUNS, default=list(RUNS), help="of each seed")
    parser.add_argument("--slow-reads", action="store_true", help="in all seeds, not every fourth")
    options = parser.parse_args()
    again = "pytest tests/simulation --seed"
    if options.slow_reads:
        again = f"{sys.argv[0]} --slow-reads --runs {' '.join(options.runs)} --seeds 1 --first"
    begin = said = time.monotonic()
    done, failed = 0, []
    with multiprocessing.Pool(options.workers, maxtasksperchild=200) as pool:
        seeds = range(options.first, options.first + options.seeds)
        run = partial(outcome, options.runs, options.slow_reads)
        for seed, reason in pool.imap_unordered(run, seeds, chunksize=4):
            done += 1
            if reason:
                failed.append(seed)
                print(f"seed {seed} failed: {reason}", flush=True)
                print(f"  again: {again} {seed}", flush=True)
            now = time.monotonic()
            if now - said >= SAY_SECONDS:
                said = now
                rate = done / (now - begin)
                print(f"{done} of {options.seeds}, {rate:.1f} a second", flush=True)
            if now - begin > options.seconds:
                pool.terminate()
                break
    print(f"{done} seeds, {len(failed)} failed {sorted(failed)}".rstrip(" []"))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
