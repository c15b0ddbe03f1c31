"""Measures what the bill needs, on a cut-out of a large pool.

Traffic is measured with all zones up. Then a zone is killed. Each round sizes the
example's pool by the figures so far, and measures again at the rates of that pool's pods.
"""

from __future__ import annotations

import contextlib
import json
import math
import os
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from bill import full_objects
from bill.cut_out import LOST, TRIES, CutOut, Disturbed, Meter, Turn, rises_since
from bill.sizing import EXAMPLE, PEERS, READS_PER_WRITE, sized
from bill.tables import NAMES, Table
from features import backups
from harness.pools import Pod
from harness.realistic import random_item
from harness.servers import ROOT
from pages.performance_page import Figures

SO_FAR = ROOT / ".bench" / "bill.json"
PARTITION_WRITES = EXAMPLE.writes / EXAMPLE.partitions
LIGHT_WRITES = 10  # of a partition: few, but enough for nearly every report to have news
READS_STEP, WRITES_STEP = 250, PEERS * PARTITION_WRITES
MIX_STEP = (1 + READS_PER_WRITE) * WRITES_STEP
MACHINE_SHARE_MAX = 0.85  # On a fuller machine requests queue, and look cheaper by sharing rounds.
RANDOM_ITEMS = 240
SETTLING_SECONDS = 25.0  # For that long after a zone is killed, the other pods are busier.
BUNDLE_SECONDS_MAX = 5.0
LAST_TURN_SECONDS = 780  # A slow machine has fewer rounds, because `make bench` ends a part at 900.


class Length(NamedTuple):
    rounds: int
    seconds: float  # of a turn of writes. Ten hold whole intervals of bundles.
    items: int  # of each table


WHOLE, QUICK, SMOKE = Length(3, 10.0, 1_560), Length(2, 5.0, 1_560), Length(1, 1.5, 360)


def figures(tree: Path, length: Length) -> Figures:
    """Return the figures, and keep them in SO_FAR after every turn."""
    found: Figures = {}
    SO_FAR.parent.mkdir(exist_ok=True)
    began = time.monotonic()
    with TemporaryDirectory(prefix="stator-bench-") as made, contextlib.ExitStack() as stack:
        measurement = Measurement(CutOut(tree, Path(made), stack), length, found)
        measurement.with_all_zones()
        for step in measurement.with_a_zone_lost():
            SO_FAR.write_text(json.dumps(found))
            print(f"{time.monotonic() - began:4.0f} s: {step}", flush=True)
            if step.startswith("round") and time.monotonic() - began > LAST_TURN_SECONDS:
                break
    return found


def _machine_milliseconds_max() -> float:
    return 1000 * MACHINE_SHARE_MAX * len(os.sched_getaffinity(0))


class Measurement:
    def __init__(self, cut_out: CutOut, length: Length, found: Figures) -> None:
        self.cut_out, self._length, self._found = cut_out, length, found
        self._tables = [Table(name, length.items) for name in cut_out.names]
        self._written_at = 0.0

    def with_all_zones(self) -> None:
        cut, tables, seconds = self.cut_out, self._tables, self._length.seconds
        cut.fill(tables)
        for step in (backups.switch_on, backups.catch_up):
            self._for_tables(partial(step, cut.pool.gateway), NAMES)
        self._found |= full_objects.figures(cut.python)
        self._found["stored item"] = cut.stored_item()
        cut.place_leaders()
        for _ in range(3):
            self._rest("rest, all zones", lambda: cut.work() | cut.traffic())
        gateways = cut.own_gateway, cut.other_gateway, cut.lost_gateway
        writes = Turn(Table.write, tables[:PEERS], gateways, PEERS * PARTITION_WRITES)
        compressed = self._found["compressed traffic"] = self._traffic(writes)
        cut.fill(others := [Table(name, RANDOM_ITEMS, random_item) for name in cut.names[:PEERS]])
        of_others = writes._replace(tables=others)
        # A stream needs up to 140 frames to replace the dictionary of the other items.
        cut.run(of_others._replace(rate=3 * writes.rate), cut.traffic, 1, seconds / 2)
        compressed["random"] = cut.run(of_others, cut.traffic, 0.2 * seconds, seconds / 2)
        cut.guard_tables(tables)
        self._found["traffic"] = self._traffic(writes)

    def _traffic(self, writes: Turn) -> Figures:
        """The warm-ups fill the histories of compressed links, and train their dictionaries."""
        cut, tables, seconds = self.cut_out, self._tables, self._length.seconds
        light = writes._replace(tables=tables, rate=len(tables) * LIGHT_WRITES)
        return {
            "rest": self._found["rest, all zones"],
            "reads": cut.run(Turn(Table.read, tables, writes.gateways, 1_000), cut.traffic, 0.5, 2),
            "realistic": cut.run(writes, cut.traffic, 0.5 * seconds, seconds),
            "light": cut.run(light, cut.traffic, 0.6 * seconds, 0.5 * seconds),
        }

    def with_a_zone_lost(self) -> Iterator[str]:
        cut, tables = self.cut_out, self._tables
        cut.pool.kill(LOST)
        settled = time.monotonic() + SETTLING_SECONDS
        yield "traffic, the archive and the volume"
        time.sleep(max(0, settled - time.monotonic()))
        yield "a zone is lost"
        self._rest("rest", cut.work)
        near, far = [cut.own_gateway, cut.spare_gateway], [cut.other_gateway]
        light = Turn(Table.write, tables[: 2 * PEERS], far, 2 * PEERS * LIGHT_WRITES)
        self._measure("storage writes", light, 0.5)
        self._found["gateway writes"] = [*self._found["storage writes"]]
        self._measure("storage reads", Turn(Table.read, tables, near, 2 * READS_STEP), 0.2)
        self._measure("gateway reads", Turn(Table.read, tables, far, 4 * READS_STEP), 0.2)
        mixed = Turn(Table.write_or_read, tables[: 2 * PEERS], near, 2 * MIX_STEP)
        self._measure("storage mix", mixed, 0.5)
        yield "a light load, with a zone lost"
        scrubs = []
        for number in range(self._length.rounds):
            scrubs.append(cut.stored_item()["scrub_microseconds"])
            self._found["stored item"]["scrub_microseconds"] = statistics.median(scrubs)
            self._rest("rest", cut.work)
            yield f"round {number + 1}, a scrub"
            _, storage, gateways = sized(self._found, EXAMPLE)
            for name, wanted, through, share in (
                ("storage writes", storage.writes, near + far, 1.0),
                ("storage mix", storage.writes + storage.reads, near, 1.0),
                ("storage reads", storage.reads, near, 0.3),
                ("gateway writes", gateways.writes, far, 0.3),
                ("gateway reads", gateways.reads, far, 0.2),
            ):
                with contextlib.suppress(Disturbed):  # The other rounds' turns remain.
                    self._measure(name, self._turn_near(name, wanted, through), share)
                yield f"round {number + 1}, {name}"

    def _turn_near(self, name: str, wanted: float, gateways: list[Pod]) -> Turn:
        """Return a turn at or just above this rate, or at the most that the machine has room for.

        Partitions are added in fours, of which the measured pod leads two. Only for a gateway may
        they get more writes than the example's.
        """
        last, rest = self._found[name][-1], self._found["rest"]["machine"]
        room = _machine_milliseconds_max() - rest
        most = last["rate"] * room / max(1, last["machine"] - rest)
        kind = name.split()[1]
        step = {"reads": READS_STEP, "writes": WRITES_STEP, "mix": MIX_STEP}[kind]
        steps = max(1, min(math.ceil(wanted / step), round(most / step)))
        if kind == "reads":
            return Turn(Table.read, self._tables, gateways, steps * step)
        busy = self._tables[: PEERS * steps]
        rate = step * (steps if name == "gateway writes" else len(busy) // PEERS)
        return Turn(Table.write_or_read if kind == "mix" else Table.write, busy, gateways, rate)

    def _measure(self, name: str, turn: Turn, share: float) -> None:
        """A pod archives a write seconds later, so writes warm up and die down for that long."""
        seconds, cut = self._length.seconds, self.cut_out
        archived = min(seconds, BUNDLE_SECONDS_MAX)
        if name == "storage reads":
            time.sleep(max(0, self._written_at + archived - time.monotonic()))
        warm_ups = {"storage writes": archived, "storage mix": archived, "gateway writes": 1.5}
        rises = cut.run(turn, cut.work, warm_ups.get(name, 0.5), share * seconds)
        rises["is crowded"] = rises["machine"] > _machine_milliseconds_max()
        self._found.setdefault(name, []).append(rises | {"due": turn.rate})
        if turn.request is not Table.read:
            self._written_at = time.monotonic()

    def _rest(self, name: str, meter: Meter) -> None:
        """Keep the least of all looks, because it is subtracted from what requests cost."""
        before, began = meter(), time.monotonic()
        time.sleep(0.4 * self._length.seconds)
        least = self._found.setdefault(name, {})
        for count, rise in rises_since(before, meter(), began).items():
            least[count] = min(rise, least.get(count, rise))

    @staticmethod
    def _for_tables(step: Callable[[str], None], names: list[str]) -> None:
        def with_retries(name: str) -> None:
            for _ in range(TRIES):
                with contextlib.suppress(RuntimeError):  # A busy pool answers 503.
                    return step(name)
                time.sleep(1)
            return step(name)

        with ThreadPoolExecutor(2 * PEERS) as threads:
            list(threads.map(with_retries, names))
