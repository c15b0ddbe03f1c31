"""Runs the commands of `stator migrate` between two models of DynamoDB, in virtual time.

Whenever a command says that it is safe to switch, the world checks that both sides are equal.
"""

from __future__ import annotations

import itertools
import random
from base64 import b64decode
from contextlib import contextmanager
from dataclasses import dataclass
from functools import lru_cache, partial
from types import SimpleNamespace

import pytest

from simulation.migration.hard_service import EPOCH, TABLE, Service, key_of
from simulation.migration.hard_stream import KEYS, Liberties
from stator_core.features.migration import progress
from stator_core.features.migration.comparison import KeySums
from stator_core.features.migration.exports import DataFile, Export
from stator_core.features.migration.progress import Part, State
from stator_node.cli.migration import actions
from stator_node.features.migration import (
    comparing,
    endpoint,
    following,
    items,
    listing,
    progress_table,
    running,
    table_migration,
    tables,
)
from stator_node.features.migration.settings import Address, MigrateSettings, Names
from support.migration.virtual_threads import Process, Threads

_WITH_THREADS_OR_TIME = (
    *(actions, comparing, endpoint, following, items, listing),
    *(progress_table, running, table_migration, tables),
)


@lru_cache(maxsize=1)
def _decoded(stored):
    """Those who wait look at the progress far more often than it is saved."""
    return progress.decode(b64decode(stored))


class UnsafeSwitch(AssertionError):
    """A command has called a switch safe while the sides differ."""


@dataclass
class Command:
    process: Process
    code: int | None = None

    def kill(self):
        self.process.is_killed = True


class _Stop:
    def __init__(self, threads):
        self._threads, self._is_set = threads, False

    def set(self):
        self._is_set = True

    def sleep(self, seconds):
        self._threads.sleep(0 if self._is_set else seconds)
        if self._is_set:
            raise endpoint.Stopped


class SimulatedMigration:
    """`said` has the lines of all commands."""

    def __init__(self, seed=0, source=None, target=None):
        self.chance, self.threads, self.said = random.Random(seed), Threads(), []
        self.source = Service("old", self.threads, self.chance, source or Liberties())
        self.target = Service("new", self.threads, self.chance, target or Liberties(latency=0.01))
        self.source.has_table = True
        self.sleep = self.threads.sleep
        self._versions, self._export = itertools.count(), None

    def play(self, story):
        """Runs `story()`, which may sleep and start commands. A failure prints the last lines."""
        with self._in_virtual_time():
            try:
                return self.threads.run(story)
            except BaseException:
                print(*self.said[-30:], sep="\n")
                raise

    def start(self, action, **flags):
        sides = Address(self.source.name), Address(self.target.name)
        settings = MigrateSettings(action, (Names(TABLE, TABLE),), *sides, **flags)
        command = Command(self.threads.process())

        def perform():
            command.code = actions.perform(settings, _Stop(self.threads))

        self.threads.start(perform, command.process)
        return command

    def perform(self, action, **flags):
        """Returns the exit code."""
        command = self.start(action, **flags)
        self.wait_for(lambda: command.code is not None, f"the end of {action}")
        return command.code

    def wait_for(self, condition, what, seconds=3600):
        until = self.threads.now + seconds
        while not condition():
            assert self.threads.now < until, f"waited in vain for {what}"
            self.sleep(1)

    def wait_until_ready(self):
        self.wait_for(lambda: (saved := self.progress) and saved.state is State.READY, "ready")

    @property
    def progress(self):
        stored = self.target.progress.get("progress")
        return stored and _decoded(stored["B"])

    def has_said(self, text):
        return any(text in each for each in self.said)

    def put(self, number, **members):
        """A new version of an item at the source. Returns its entry of the stream."""
        item = key_of(number) | {"version": {"N": str(next(self._versions))}} | members
        return self.source.write(number, item)

    def fill(self, count):
        numbers = [n * KEYS // count for n in range(count)]
        for each in numbers:
            self.put(each)
        return numbers

    def export(self):
        """Takes what `--export` will copy. The real files have tests of their own."""
        taken, name = list(self.source.items.values()), self.source.name
        arn = f"arn:aws:dynamodb:us-east-1:{name}:table/{TABLE}"
        export = Export("export", arn, name, self.source.now(), "", [DataFile("", len(taken))])

        def copy(parts, _table, writer, number):
            if not parts[number].is_done:
                writer.put(taken)
                parts[number] = Part(len(taken), is_done=True)

        self._export = SimpleNamespace(export=export, copy=copy)

    def check_equal(self):
        one, other = self.source.living_items(), self.target.living_items()
        if differing := [n for n in one | other if one.get(n) != other.get(n)]:
            raise UnsafeSwitch(f"safe to switch, but these keys differ: {differing}")

    def _say(self, line):
        self.said.append(f"{self.threads.now:.1f} {line}")
        if line == actions.SAFE:
            self.check_equal()

    @contextmanager
    def _in_virtual_time(self):
        threads, services = self.threads, {each.name: each for each in (self.source, self.target)}
        clock = SimpleNamespace(monotonic=threads.monotonic, now=lambda: EPOCH + threads.now)
        replacements = {
            "time": clock,
            "SystemClock": clock,
            "threading": SimpleNamespace(Lock=threads.lock),
            "ThreadPoolExecutor": threads.pool,
            "wait": threads.wait,
            "random": self.chance,
            "KeySums": partial(KeySums, 16),
            "ExportFiles": lambda *_: self._export,
            "announce": self._say,
            "_complain": self._say,
        }

        def connect(made, address, _connections):
            made._tables = made._streams = services[address.endpoint_url]

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(endpoint.Endpoint, "_connect", connect)
            for module, name in itertools.product(_WITH_THREADS_OR_TIME, replacements):
                if hasattr(module, name):
                    patch.setattr(module, name, replacements[name])
            yield
