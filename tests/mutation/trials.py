"""Runs collected tests against mutants, each time in a fork of the process that collected them.

mutmut's own runner cannot be used. It derives a module's name from its path, which fails for
`core/stator_core`; it leaves properties out; and it collects the tests again for each mutant.
"""

from __future__ import annotations

import ast
import builtins
import collections
import contextlib
import functools
import itertools
import json
import os
import signal
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

import pytest

from mutation.sites import LoadedSource

HANG_SECONDS = 60  # A test that takes longer is taken to wait for ever.
LOOP_FACTOR = 5  # So is one that takes this many times its usual processor time, and a second.

Place = tuple[str, int]  # A module's path, and the number of a site in it.


@dataclass(frozen=True)
class Reach:
    """A test that passes without mutants: its processor time, and the sites that it runs."""

    test: pytest.Item
    seconds: float
    places: frozenset[Place]


class Trials:
    """A plugin of pytest, which `mutate.py` registers once the tests are collected."""

    def __init__(self, source: LoadedSource) -> None:
        self._source = source
        self._on_failure: Callable[[], None] = lambda: None

    def reaches(self, tests: list[pytest.Item], places: Iterable[Place]) -> list[Reach]:
        """Run the tests as they are, and note which of these sites each runs."""

        def work(tell: Callable[[object], None]) -> None:
            reached, failures = set(), []
            builtins.note_reached_site = reached.add
            self._on_failure = lambda: failures.append(True)
            probes = collections.defaultdict(dict)
            for path, number in places:
                probes[path][number] = functools.partial(_with_probe, (path, number))
            for path, changes in probes.items():
                self._source.change(path, changes)
            for test, following in itertools.pairwise([*tests, None]):
                began = time.process_time()
                signal.alarm(HANG_SECONDS)
                test.ihook.pytest_runtest_protocol(item=test, nextitem=following)
                tell([bool(failures), time.process_time() - began, list(reached)])
                reached.clear()
                failures.clear()

        found = []
        for test, (failed, seconds, reached) in zip(tests, _in_fork(work), strict=True):
            if failed:
                print(f"left out, because it fails without a mutant: {test.nodeid}")
            elif reached:
                found.append(Reach(test, seconds, frozenset(map(tuple, reached))))
        return found

    def killer(self, place: Place, text: str, reaches: list[Reach]) -> str | None:
        """The first of the tests that fails, loops or hangs when the site has this text."""

        def work(tell: Callable[[object], None]) -> None:
            self._on_failure = lambda: os._exit(0)
            self._source.change(place[0], {place[1]: functools.partial(_parsed, text)})
            for reach, following in itertools.pairwise([*reaches, None]):
                tell(reach.test.nodeid)
                signal.setitimer(signal.ITIMER_PROF, 1 + LOOP_FACTOR * reach.seconds)
                signal.alarm(HANG_SECONDS)
                reach.test.ihook.pytest_runtest_protocol(
                    item=reach.test, nextitem=following and following.test
                )
            tell(None)

        if not reaches:
            return None
        *_, last = _in_fork(work)
        return last

    @pytest.hookimpl(tryfirst=True)  # before pytest spends time on the traceback
    def pytest_runtest_makereport(self, call: pytest.CallInfo) -> None:
        if call.excinfo and not call.excinfo.errisinstance(pytest.skip.Exception):
            self._on_failure()

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self) -> tuple[str, str, str]:
        return "", "", ""  # no dots


def _with_probe(place: Place, node: ast.AST) -> ast.AST:
    probe = ast.Call(ast.Name("note_reached_site", ast.Load()), [ast.Constant(place)], [])
    if isinstance(node, ast.expr):
        return ast.BoolOp(ast.Or(), [probe, node])
    return ast.If(ast.UnaryOp(ast.Not(), probe), [node], [])


def _parsed(text: str, node: ast.AST) -> ast.AST:
    statement = ast.parse(text).body[0]
    return statement.value if isinstance(node, ast.expr) else statement


def _in_fork(work: Callable[[Callable[[object], None]], None]) -> Iterator:
    """What `work` tells before it ends or dies. Processes that it leaves behind are killed."""
    with tempfile.TemporaryFile("w+") as told:
        if (child := os.fork()) == 0:
            try:
                os.setpgid(0, 0)
                work(lambda value: print(json.dumps(value), file=told, flush=True))
            except Exception:  # noqa: BLE001 (the fork must not return into its parent's loop)
                traceback.print_exc()
            finally:
                os._exit(0)
        try:
            os.waitpid(child, 0)
        finally:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(child, signal.SIGKILL)
        told.seek(0)
        return map(json.loads, told.readlines())
