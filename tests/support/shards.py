"""Runs pytest in several processes, each on its own part of the files: `shards.py 3 ARGUMENTS`.

With xdist, every worker collects all tests and sends each report to a controller. For many thousand
tests of a few milliseconds, that takes a sixth of the time. Slower tests use xdist, which balances.

Rewriting all `assert` statements would take a fifteenth of a first run. So a failure shows its
local variables, and is then run again with rewriting. It stays a failure whatever that run says.
"""

import faulthandler
import json
import os
import subprocess
import sys
import tempfile
import time
import zlib
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

TESTS_FAILED, NO_TESTS = 1, 5  # pytest's exit codes
OUTCOMES = "failed", "error", "passed", "skipped"
FIRST = ["--assert=plain", "--showlocals", "--hang-seconds=300"]
AGAIN = ["--last-failed", "--last-failed-no-failures=none", "--maxfail=3", "-rfEp"]


class Watchdog:
    """Ends a shard that hangs, and prints its stack. An event loop can swallow pytest-timeout.

    pytest's `faulthandler_timeout` starts a thread for each test, which takes 4 % of the run.
    """

    def __init__(self, seconds, errors):
        self._seconds, self._errors = seconds, errors
        self._renew_at = 0.0

    def pytest_runtest_logstart(self):
        if (now := time.monotonic()) >= self._renew_at:
            faulthandler.dump_traceback_later(self._seconds, file=self._errors, exit=True)
            self._renew_at = now + self._seconds / 100

    def pytest_exception_interact(self):
        self._renew_at = 0.0  # At a failure, pytest cancels the timer.

    def pytest_unconfigure(self):
        faulthandler.cancel_dump_traceback_later()
        os.close(self._errors)


def pytest_addoption(parser):
    parser.addoption("--shard", metavar="K/N", help="collect only part K of N of the test files")
    parser.addoption("--counts", type=Path, help="write the numbers of outcomes to this file")
    parser.addoption("--hang-seconds", type=float, help="end the run if one test takes so long")


def pytest_configure(config):
    if (seconds := config.getoption("--hang-seconds")) is not None:
        # A copy, because a test's standard error is captured.
        config.pluginmanager.register(Watchdog(seconds, os.dup(sys.stderr.fileno())))


def pytest_terminal_summary(terminalreporter, config):
    if (path := config.getoption("--counts")) is not None:
        found = terminalreporter.stats
        path.write_text(json.dumps({each: len(found.get(each, ())) for each in OUTCOMES}))


def pytest_ignore_collect(collection_path, config):
    if (shard := config.getoption("--shard")) is None or not collection_path.match("test_*.py"):
        return None
    number, count = map(int, shard.split("/"))
    name = collection_path.relative_to(config.rootpath).as_posix()
    return zlib.crc32(name.encode()) % count != number or None


def run(count, arguments):
    """Return the exit code. The first shard shows its progress, and the others print after it."""
    pytest = [sys.executable, "-m", "pytest", "-p", "support.shards", *arguments]
    began, totals = time.monotonic(), Counter()
    with ExitStack() as stack:
        caches = stack.enter_context(tempfile.TemporaryDirectory())  # for `--last-failed`
        commands = [
            [*pytest, f"--shard={number}/{count}", "-o", f"cache_dir={caches}/{number}"]
            for number in range(count)
        ]
        firsts = [[*it, *FIRST, f"--counts={caches}/{at}.json"] for at, it in enumerate(commands)]
        others = []
        for command in firsts[1:]:
            output = stack.enter_context(tempfile.TemporaryFile())
            others.append((subprocess.Popen(command, stdout=output, stderr=output), output))
        codes = [subprocess.call(firsts[0])]
        for process, output in others:
            codes.append(process.wait())
            output.seek(0)
            print(output.read().decode(errors="replace"), end="", flush=True)
        for command, code in zip(commands, codes, strict=True):
            if code == TESTS_FAILED:
                print("The failures again, with the values in their assertions:", flush=True)
                subprocess.call(command + AGAIN)
        for path in Path(caches).glob("*.json"):
            totals.update(json.loads(path.read_text()))
    counts = ", ".join(f"{totals[each]:,} {each}" for each in OUTCOMES if totals[each])
    print(f"In all: {counts or 'no tests'} in {time.monotonic() - began:.0f} s")
    if failed := [code for code in codes if code not in (0, NO_TESTS)]:
        print(f"{len(failed)} of {count} shards FAILED: see above")
        return 1
    return 0 if 0 in codes else NO_TESTS


if __name__ == "__main__":
    sys.exit(run(int(sys.argv[1]), sys.argv[2:]))
