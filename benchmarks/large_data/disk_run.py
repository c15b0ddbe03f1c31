"""How `disk.py` measures: a server on a copy of the loaded folder, and loads that repeat no key.

Cases share one server, since a start takes seconds. After a case that has failed, or that has left
work behind, the next one gets a new copy. Table files never change, so a copy links them.
"""

from __future__ import annotations

import bisect
import contextlib
import multiprocessing
import random
import shutil
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from cluster_events import Zones
from harness.clusters import NO_HOT_SPLITS, stator_single, stator_zones
from harness.comparison import on_generator_core
from harness.load import Connections, Outcome
from harness.partitions import split_evenly
from harness.processor_time import of_tree
from harness.servers import SIGNER, Server
from harness.workloads import SEED, Request
from large_data import disk_files, disk_table
from large_data.disk_table import Table
from large_data.disk_volume import Volume
from stator_node.engine.disk_reads.waiting import COLD_SECONDS
from stator_node.engine.storage.memory_budget import MIB, MemoryBudget

CLIENTS = 64
OPEN_CONNECTIONS = 256
OTHERS_RATE = 200  # gets a second, of the clients that other work must not delay
DATA_OVER_CACHE = 10
FIRST_GUESS_RATE = 6_000.0  # for how many requests are signed before anything is measured
MEMORY_MIB_MAX = 1 << 20
REST_LOOK_SECONDS = 0.3
ACCEPT_SECONDS = 0.0003  # for each new connection, so that no latency includes its acceptance
HEAD_START_SECONDS = 0.15
LOOK_SECONDS = 0.1
COUNT_SECONDS_MAX = 3_600.0
COUNTED_SECONDS = 7.0  # of rest, after which a node has begun all counts, and stored their results

# Python runs these at the start of each of the server's processes. No flag sets such things.
# `--memory` makes a cache small, but also the write buffers, which are then flushed all the time.
USUAL_WRITE_BUFFERS = """
from stator_node.engine.storage.memory_budget import DEFAULT_BYTES, MemoryBudget
of, usual = MemoryBudget.of, MemoryBudget.of(DEFAULT_BYTES).write_buffers_bytes
MemoryBudget.of = lambda it: MemoryBudget(of(it).cache_bytes, usual)
"""
COUNTING_AT_ONCE = """
from stator_node.engine.storage.worker import worker_walks
from stator_node.engine.tables import quiet_start
quiet_start.QUIET_SECONDS = 0
quiet_start.FIRST_WALKS_BYTES_PER_SECOND = worker_walks.BYTES_MIN = float("inf")
"""

Maker = Callable[[random.Random], Request]


class Lengths(NamedTuple):
    """How long a run measures. Times are seconds."""

    rounds: int
    turn: float  # of a closed loop, and of a point of the picture
    latencies: float  # of an open loop
    restart: float  # in which reads are counted after a restart
    patience: float  # with work that a case must wait for


QUICK = Lengths(rounds=3, turn=0.6, latencies=4.0, restart=15.0, patience=15.0)
LARGE = Lengths(rounds=3, turn=1.5, latencies=8.0, restart=60.0, patience=120.0)
WHOLE = Lengths(rounds=5, turn=3.0, latencies=20.0, restart=60.0, patience=3_600.0)


class Point(NamedTuple):
    """Of the picture."""

    is_cold: bool
    rate: float
    p50_ms: float
    p99_ms: float


@dataclass
class DiskRun:
    """One process or three zones, with their loaded folder."""

    zones: int
    lengths: Lengths
    tree: Path  # whose code runs
    volume: Volume
    scratch: Path
    loaded: Path
    table: Table = field(init=False)
    points: list[Point] = field(default_factory=list)
    chance: random.Random = field(default_factory=lambda: random.Random(SEED))
    get_rates: dict[bool, float] = field(default_factory=dict)  # greatest, by whether it is cold
    _server: Server | None = None

    def load(self, files: disk_files.Files) -> None:
        """Load the folder, unless it is kept from an earlier run. That takes the usual memory."""
        if (table := disk_table.kept(self.loaded)) is None:
            table, server = files.table, self._start([], None)
            disk_table.create(server, self.zones)
            partitions = self._partitions_of(server)
            server.end()
            assert server.folder is not None
            written = (server.folder / "data").rename(self.scratch / "written")
            self.stop()
            files.put_into(written, partitions)
            server = self._start([], written, COUNTING_AT_ONCE)
            shutil.rmtree(written)
            if self.zones > 1:  # Else leaders would move under the writes.
                split_evenly(Zones(server), disk_table.PARTITIONS)
            # A node that has run for a while knows its sizes, and need not count after a restart.
            wait("the count", lambda: self.wait_for_rest(COUNTED_SECONDS), COUNT_SECONDS_MAX)
            disk_table.write_some(server, table)
            server.end()
            assert server.folder is not None
            disk_table.keep(table, server.folder / "data", self.loaded)
            self.stop()
        self.table = table

    def _partitions_of(self, server: Server) -> disk_files.Partitions:
        if self.zones == 1:
            return [(0, disk_files.IDENTIFIER)]
        partitions = Zones(server).partitions()
        return sorted((int(each["range"][0], 16), each["partition_id"]) for each in partitions)

    @property
    def stored_bytes(self) -> int:
        """Of the table files of all nodes."""
        return sum(each.stat().st_size for each in self.loaded.rglob("*.sst"))

    def data_over_cache(self, wanted: float = DATA_OVER_CACHE) -> float:
        """How many times a node's block cache the items are. It is less if no cache is so small."""
        cache = _cache_bytes(self._memory_for(self.table.size_bytes / wanted))
        return self.table.size_bytes / cache

    @property
    def server(self) -> Server:
        """The one that runs, or else a new one that has come to rest."""
        if self._server is None:
            self.prepare(self.restart())
        assert self._server is not None
        return self._server

    def restart(
        self, *flags: str, data_over_cache: float = DATA_OVER_CACHE, first: str = ""
    ) -> Server:
        """Start on a new copy of the loaded folder. Each process runs the code `first`."""
        self.stop()
        memory = self._memory_for(self.table.size_bytes / data_over_cache)
        all_flags = [f"--memory={memory * self.zones}Mi", *flags]
        return self._start(all_flags, self.loaded / "data", USUAL_WRITE_BUFFERS + first)

    def prepare(self, server: Server) -> None:
        """Bring one that has just started to rest, with its leaders evenly spread."""
        if self.zones > 1:
            disk_table.switch_stream(server, on=False)
            split_evenly(Zones(server), disk_table.PARTITIONS)
        self.table.check(server)
        self.wait_for_rest()

    def stop(self) -> None:
        if self._server is not None:
            self._server.stop()
        self._server = None

    def partitions(self) -> int | None:
        """How many the running server has, if it has any."""
        if self._server is None or self.zones == 1:
            return None
        return len(Zones(self._server).partitions())

    def wait_for_rest(self, seconds: float = REST_LOOK_SECONDS) -> bool:
        """Wait until no table file is read for so long, and return whether that came in time."""
        deadline, before = time.monotonic() + self.lengths.patience, -1
        while (latest := self.volume.bytes_read) != before:
            before = latest
            if time.monotonic() > deadline:
                return False
            time.sleep(seconds)
        return True

    def traffic(self, maker: Maker) -> Traffic:
        return Traffic(self.server.port, lambda: SIGNER.request(*maker(self.chance)))

    def warm_or_cold(self, is_cold: bool) -> contextlib.AbstractContextManager[None]:
        if is_cold:
            return self.volume.cold()
        self.volume.warm()
        # With a request, a node notices its last read of the disk. It then expects more for a time.
        self.table.check(self.server)
        time.sleep(COLD_SECONDS)
        return contextlib.nullcontext()

    def warm_and_cold(self, measure: Callable[[], float]) -> tuple[list[float], list[float]]:
        """The figures of warm and of cold turns. They do not alternate: warming takes long."""
        found: tuple[list[float], list[float]] = [], []
        for is_cold in (False, True):
            with self.warm_or_cold(is_cold):
                found[is_cold].extend(measure() for _ in range(self.lengths.rounds))
        return found

    def greatest_rates(self, maker: Maker) -> tuple[list[float], list[float]]:
        """Warm and cold. A server may need a moment to notice a change, and each turn gives one."""
        traffic, seconds = self.traffic(maker), self.lengths.turn

        def measure() -> float:
            traffic.closed(seconds / 4)
            return traffic.closed(seconds).operations_per_second

        return self.warm_and_cold(measure)

    def greatest_get_rate(self, is_cold: bool) -> float:
        """Of strong gets. It is measured once."""
        if not self.get_rates:
            self.note_get_rates(*self.greatest_rates(self.table.strong_get))
        return self.get_rates[is_cold]

    def note_get_rates(self, warm: list[float], cold: list[float]) -> None:
        self.get_rates = {False: statistics.median(warm), True: statistics.median(cold)}

    def _start(self, flags: list[str], data: Path | None, first: str = "") -> Server:
        plain = stator_single() if self.zones == 1 else stator_zones()
        flags = [*flags, "--test-clock", *([NO_HOT_SPLITS] if self.zones > 1 else [])]
        server = of_tree(replace(plain, words=[*plain.words, *flags]), plain.name, self.tree)
        (site := self.scratch / "site").mkdir(exist_ok=True)
        (site / "sitecustomize.py").write_text(first)
        words = (f"{it}:{site}" if it.startswith("PYTHONPATH=") else it for it in server.words)
        server.words = ["env", *self.volume.variables, *words]
        self._server = server
        server.start(self.scratch, data)
        if data is not None and self.zones > 1:
            Zones(server).wait("all partitions", Zones(server).is_whole)
        return server

    @staticmethod
    def _memory_for(cache_bytes: float) -> int:
        """The most MiB for a process that make its cache no larger, or than the least one."""
        limit = max(cache_bytes, _cache_bytes(0))
        return bisect.bisect_right(range(MEMORY_MIB_MAX), limit, key=_cache_bytes) - 1


def _cache_bytes(memory_mebibytes: int) -> int:
    return MemoryBudget.of(memory_mebibytes * MIB).cache_bytes


class Traffic:
    """Requests of one kind. Each is sent once, since its block is in the cache afterwards.

    They are signed before a loop begins. Both loops raise RuntimeError for an error.
    """

    def __init__(self, port: int, signed: Callable[[], bytes]) -> None:
        self._port = port
        self._signed = signed
        self._unsent: list[bytes] = []
        self._rate = 0.0  # the greatest so far

    def closed(self, seconds: float, clients: int = CLIENTS, guess: float = 0.0) -> Outcome:
        """It ends early if the server is much faster than it was, or than the guess."""
        rate = 1.5 * self._rate or guess or FIRST_GUESS_RATE
        self.sign(clients + int(seconds * rate))
        with self._connections(clients) as opened:
            outcome = opened.run(self._unsent, seconds, len(self._unsent))
        self._rate = max(self._rate, outcome.operations_per_second)
        return self._sent(outcome)

    def open(self, seconds: float, rate: float) -> Outcome:
        count = max(1, int(seconds * rate))
        self.sign(count + 1)
        with self._connections(min(count, OPEN_CONNECTIONS)) as opened:
            return self._sent(opened.run_at(self._unsent, (count + 0.5) / rate, rate))

    def sign(self, count: int) -> None:
        """Have so many ready."""
        self._unsent += [self._signed() for _ in range(count - len(self._unsent))]

    @contextlib.contextmanager
    def _connections(self, count: int) -> Iterator[Connections]:
        with on_generator_core(), contextlib.closing(Connections(self._port, count)) as opened:
            time.sleep(count * ACCEPT_SECONDS)
            yield opened

    def _sent(self, outcome: Outcome) -> Outcome:
        if outcome.errors:
            raise RuntimeError(f"{outcome.errors} errors, the first: {outcome.first_error!r}")
        del self._unsent[: len(outcome.latencies)]
        return outcome


@contextlib.contextmanager
def meanwhile(send: Callable[[], Outcome]) -> Iterator[list[Outcome]]:
    """Send in a process of its own, so that the caller's latencies do not wait for the interpreter.

    The list has the outcome after the block, which waits for it.
    """
    forking, found = multiprocessing.get_context("fork"), list[Outcome]()
    receiver, sender = forking.Pipe(duplex=False)
    process = forking.Process(target=lambda: sender.send(send()))
    process.start()
    sender.close()
    try:
        time.sleep(HEAD_START_SECONDS)
        yield found
        found.append(receiver.recv())  # EOFError if it has failed; it has then printed why.
    finally:
        process.kill()
        process.join()
        receiver.close()


def wait(what: str, has_come: Callable[[], bool], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while not has_come():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {seconds:g} s for {what}")
        time.sleep(LOOK_SECONDS)


def together(outcomes: Sequence[Outcome]) -> Outcome:
    latencies = sorted(latency for each in outcomes for latency in each.latencies)
    return Outcome(sum(each.seconds for each in outcomes), latencies, 0, None)
