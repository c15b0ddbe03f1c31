"""Runs one soak: so many periods, each of rounds, each of steps.

Sped up, a period is a day and a round two hours. At each step the clock moves, and applications
take their turns: a single write on a quiet server, and all their requests on a busy one. Sizes
are read after each round. Requests are timed after each period, while the clock is not moved.

The server is never restarted, because that would hide a leak. Each period leaves a copy of the
data instead, and the copies are started at the end.
"""

from __future__ import annotations

import contextlib
import itertools
import random
import shutil
import statistics
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from soak import measurements
from soak.administration import Administrator, TemporaryTables
from soak.applications import APPLICATIONS, Load
from soak.deployment import Deployment
from soak.measurements import Figures
from soak.verdict import CLIENT, CPU, DAY_SECONDS, Result

ROUNDS = 12  # in a period
LIFETIME_ROUNDS = 3
SCRAPE_ROUNDS = 6
TIMED_REQUESTS = 19  # of each kind, in a period
REST_SAMPLES, SAMPLES_A_SECOND = 10, 4
STEP_SECONDS_MIN = 0.08  # of real time, or the clock would outrun maintenance that waits for a disk


@dataclass(frozen=True, slots=True)
class Plan:
    """Which soak to run."""

    zones: int
    is_busy: bool
    is_sped_up: bool
    seconds: float
    every_minute: bool = False

    @property
    def name(self) -> str:
        server = "one process" if self.zones == 1 else "three zones"
        return f"{server}, {'busy' if self.is_busy else 'quiet'}"

    @property
    def period_seconds(self) -> int:
        return DAY_SECONDS if self.is_sped_up else 600

    @property
    def periods(self) -> int:
        return round(self.seconds / self.period_seconds)

    @property
    def round_seconds(self) -> int:
        return self.period_seconds // ROUNDS

    @property
    def step_seconds(self) -> int:
        """Requests come together every fifth minute, because each step has a cost of its own.

        Trims and CloudWatch's minutes follow from requests, so none is due between the steps.
        """
        if not self.is_sped_up:
            return 2 if self.is_busy else self.round_seconds
        return 60 if self.every_minute else 300

    @property
    def turns(self) -> int:
        """How many applications act at each step: one a minute, or fewer on three zones."""
        if self.step_seconds <= 60:
            return 1
        return self.step_seconds // 60 if self.zones == 1 else 2 if self.is_busy else 1


class Soak:
    def __init__(self, servers: Deployment, plan: Plan) -> None:
        self._servers, self._plan = servers, plan
        lifetime = LIFETIME_ROUNDS * plan.round_seconds
        load = Load(24, 100_000, lifetime) if plan.is_busy else Load(1, 10_000, lifetime)
        applications = [kind(servers, load) for kind in APPLICATIONS]
        self._administrator = Administrator(servers, load)
        # A stream outlives its table by a day, so in two hours they could only become more.
        self._temporary = TemporaryTables(servers, load, with_streams=plan.is_sped_up)
        self._requests: dict[str, Callable[[], object]] = {}
        for each in (*applications, self._administrator):
            each.set_up()
            self._requests |= each.requests
        requests = [[*each.requests.values()] for each in applications]
        self._turns = itertools.cycle(each if plan.is_busy else each[:1] for each in requests)
        self._step_at = time.monotonic()

    def period(self) -> Figures:
        servers = self._servers
        times: defaultdict[str, list[float]] = defaultdict(list)
        levels: defaultdict[str, list[float]] = defaultdict(list)
        began = servers.cpu_seconds()
        for number in range(ROUNDS):
            self._temporary.step()
            for _ in range(self._plan.round_seconds // self._plan.step_seconds):
                self._step()
            figures = measurements.of_processes(servers)
            if number % SCRAPE_ROUNDS == 0:
                figures |= measurements.of_metrics_and_archive(servers)
            for name, value in figures.items():
                levels[name].append(value)
        figures = {f"{CPU}everything, s": servers.cpu_seconds() - began}
        resting = self._time_rest()
        for _ in range(TIMED_REQUESTS if self._plan.is_sped_up else 2 * TIMED_REQUESTS):
            for name, milliseconds in self._time_requests().items():
                times[name].append(milliseconds)
        figures[f"{CPU}a second at rest, ms"] = min(resting, self._time_rest())
        self._administrator.end_day()
        # Background work can only add to a request's time, so the lowest decile is the steadiest.
        figures |= {name: statistics.quantiles(each, n=10)[0] for name, each in times.items()}
        return figures | {name: statistics.fmean(each) for name, each in levels.items()}

    def _step(self) -> None:
        time.sleep(max(0.0, self._step_at - time.monotonic()))
        if self._plan.is_sped_up:
            self._step_at = time.monotonic() + STEP_SECONDS_MIN
            self._servers.advance_clock(self._plan.step_seconds)
        else:
            self._step_at += self._plan.step_seconds
        for request in itertools.chain(*itertools.islice(self._turns, self._plan.turns)):
            request()
        self._servers.wait_until_idle(with_nodes=False)

    def _time_requests(self) -> Figures:
        servers, figures = self._servers, {CLIENT: 0.0}
        servers.wait_until_idle()
        for name, request in self._requests.items():
            began, client_began = servers.cpu_seconds(), time.thread_time()
            request()
            figures[CLIENT] += 1000 * (time.thread_time() - client_began)
            servers.wait_until_idle()
            figures[f"{CPU}{name}, ms"] = 1000 * (servers.cpu_seconds() - began)
        return figures

    def _time_rest(self) -> float:
        """Return the milliseconds of the quietest second. In others, the day's work may go on.

        The frequent timers run once a second. A shorter time would only show how they are spread.
        """
        times = [self._servers.cpu_seconds()]
        for _ in range(REST_SAMPLES if self._plan.is_sped_up else 2 * REST_SAMPLES):
            time.sleep(1 / SAMPLES_A_SECOND)
            times.append(self._servers.cpu_seconds())
        seconds = zip(times, times[SAMPLES_A_SECOND:], strict=False)
        return 1000 * min(after - before for before, after in seconds)


def run(folder: Path, plan: Plan) -> Result:
    name, zones, periods = plan.name, plan.zones, plan.periods
    began, rows, ahead = time.monotonic(), [], []
    with contextlib.ExitStack() as stack:
        servers = Deployment(stack, folder, zones, is_sped_up=plan.is_sped_up)
        soak = Soak(servers, plan)
        for number in range(periods):
            rows.append(row := soak.period())
            servers.copy_to(folder / f"copy-{number}")
            ahead.append(servers.ahead_seconds)
            shown = "; ".join(f"{each} {value:.4g}" for each, value in row.items())
            with (folder / "figures.log").open("a") as log:
                print(shown, file=log)
            seconds = time.monotonic() - began
            print(f"{name}: {number + 1} of {periods} after {seconds:.0f} s", flush=True)
        series = servers.metrics()
        errors = [line for line in servers.log.read_text().splitlines() if " ERROR " in line]
        servers.stop()
        tables = [each.table for each in APPLICATIONS]
        # In a mixed order, so that a machine that slows down does not look like age.
        for number in random.Random(0).sample(range(periods), periods):
            copy, row = folder / f"copy-{number}", rows[number]
            row["restart, CPU s"] = servers.restart_cpu_seconds(copy, ahead[number], tables)
            row |= measurements.of_copy(copy / "data")
            row["disk over live bytes"] = row["disk, MB"] / row["live, MB"]
            shutil.rmtree(copy)
    return Result(
        name=name,
        zones=zones,
        period_seconds=plan.period_seconds,
        step_seconds=plan.step_seconds,
        turn_seconds=plan.step_seconds * len(APPLICATIONS) / plan.turns,
        real_seconds=round(time.monotonic() - began),
        figures={each: [round(row[each], 3) for row in rows] for each in rows[0]},
        maintenance=dict(measurements.totals(series, "stator_maintenance_total", "work")),
        errors=errors,
    )
