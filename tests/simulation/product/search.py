"""Runs seeds of the whole product on all cores, and shrinks those that fail: `make search`.

Exits with 1 if a seed has failed.
"""

import argparse
import contextlib
import gc
import itertools
import math
import multiprocessing
import os
import re
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import FIRST_COMPLETED, ProcessPoolExecutor, wait
from functools import partial

from simulation.product import reach
from simulation.product.novelty import favouring_new_pairs
from simulation.product.plan import plans_having
from simulation.product.run import simulate
from simulation.product.shrinking import shrink
from stator_node import build

FAILURE_CHARACTERS = 1_000
CHOICES = 16


def _options():
    parser = argparse.ArgumentParser(description="Search seeds of the whole product.")
    add = parser.add_argument
    add("--first", type=int, default=0, help="the first seed (0)")
    add("--seeds", type=int, help="run at most so many")
    add("--minutes", type=float, help="begin no seed after this time (10, without --seeds)")
    add("--failures", type=int, default=10, help="begin no seed after so many have failed (10)")
    add("--workers", type=int, default=os.cpu_count(), help="processes (one for each core)")
    add("--compiled", metavar="DIRECTORY", help="every other worker runs the build that is there")
    add("--having", nargs="+", default=(), help="skip plans without these steps or features")
    add("--choices", type=int, help=f"run one in so many seeds ({CHOICES}; with --seeds, 1)")
    add("--symptom", default="", metavar="REGEX", help="ignore failures that do not match")
    add("--shrink", type=int, default=60, metavar="RUNS", help="spend so many on a failure (60)")
    add("--journal", choices=("log", "requests"), help="print what happens in each run")
    add("--pairs", action="store_true", help="report which operations have met which faults")
    add("--branches", action="store_true", help="report the engine's branches that no seed took")
    options = parser.parse_args()
    if options.compiled and options.branches:
        parser.error("--branches cannot see into compiled code")
    return options


def _shrunk(simulate, plan, symptom, runs_max):
    runs = itertools.count()
    return shrink(plan, lambda it: next(runs) < runs_max and simulate(it).symptom == symptom)


def _try(simulate, options, directory, plan):
    """Return the run's counts, and what to print."""
    run = partial(simulate, plan, is_verbose=options.journal == "requests")
    if options.branches:
        with (measuring := reach.measuring(directory)).collect():
            outcome = run()
        measuring.save()
    else:
        outcome = run()
    lines = [repr(plan), *outcome.journal, outcome.fingerprint] if options.journal else []
    if has_failed := bool(outcome.failure and re.search(options.symptom, outcome.failure)):
        lines.append(f"seed {plan.seed} fails: {outcome.failure[:FAILURE_CHARACTERS]}")
        lines.append(f"  in the {build.name()} build")
        if options.shrink:
            lines.append(f"  shrunk: {_shrunk(simulate, plan, outcome.symptom, options.shrink)}")
    return outcome.counts + Counter({build.name(): 1}, seeds=1, failures=int(has_failed)), lines


def _worker(directory):
    """Start a pool of one process, which looks for the product in this directory first."""
    pool, usual = ProcessPoolExecutor(1, multiprocessing.get_context("spawn")), sys.path
    sys.path = [directory, *usual] if directory else usual  # A new process takes it over.
    pool.submit(gc.freeze)  # This starts it, and spares its first collection the modules.
    sys.path = usual
    return pool


def _search(plans_having, simulate, options, directory):
    minutes = options.minutes or (math.inf if options.seeds else 10)
    counts, running, until = Counter(), {}, time.monotonic() + 60 * minutes
    choices = options.choices or (1 if options.seeds else CHOICES)
    plans = favouring_new_pairs(plans_having(options.having, options.first), counts, choices)
    plans = itertools.islice(plans, options.seeds)
    builds = itertools.islice(itertools.cycle((options.compiled, None)), options.workers)
    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(_worker(each)) for each in builds]
        while True:
            if time.monotonic() < until and counts["failures"] < options.failures:
                idle = [each for each in workers if each not in running.values()]
                for worker, plan in zip(idle, plans, strict=False):
                    running[worker.submit(_try, simulate, options, directory, plan)] = worker
            if not running:
                return counts
            for each in wait(running, return_when=FIRST_COMPLETED).done:
                del running[each]
                of_seed, lines = each.result()
                counts.update(of_seed)
                if counts["seeds"] % 50 == 0:
                    lines.append(f"{counts['seeds']} seeds so far")
                print("".join(f"{line}\n" for line in lines), end="", flush=True)


def main(plans_having=plans_having, simulate=simulate):
    options = _options()
    with tempfile.TemporaryDirectory() as directory:
        counts = _search(plans_having, simulate, options, directory)
        if options.branches:
            print(reach.branches_report(directory))
    if options.pairs:
        print(reach.pairs_report(counts))
    minutes = sum(os.times()[:4]) / 60
    seeds = f"{counts['seeds']} seeds ({counts['compiled']} compiled)"
    print(f"{seeds} in {minutes:.1f} CPU-minutes, {counts['failures']} failed")
    return 1 if counts["failures"] else 0


if __name__ == "__main__":
    sys.exit(main())
