"""Runs one plan: starts the Regions and the clients, takes the steps, and calls the judge."""

import asyncio
import contextlib
import gc
import io
import itertools
import logging
import math
import os
import random
import re
import sys
import tempfile
import traceback
import warnings
from collections import Counter, defaultdict
from functools import partial
from pathlib import Path
from typing import NamedTuple

from simulation.machines.clocks import NANOSECONDS
from simulation.machines.network import LinkSettings
from simulation.machines.world import SimulationFailed, Simulator
from simulation.product import hardware, limits, moments, workload
from simulation.product.client import ADMINISTRATOR, Client, Refused
from simulation.product.deployment import REGIONS, Region
from simulation.product.judge import judge, revisions
from simulation.product.judge.large_collections import LargeCollections
from simulation.product.judge.questions import ask_after_restart, ask_regularly
from simulation.product.ledger import Fault
from simulation.product.logged_harms import LoggedHarms
from simulation.product.outside import Outside
from simulation.product.plan import REFLEXES, Step
from simulation.product.steps import tables
from simulation.product.steps.disasters import Disasters
from simulation.product.steps.kinds import KINDS, Scene
from simulation.promise import PromiseBroken
from stator_node import machine
from stator_node.interfaces import StorageFailed
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

CLIENTS = 3
REFLEX_TIMES = 5
FAULT_MOMENT_SECONDS = 2.0
STRETCH_SECONDS = 0.05
FIRST_STEPS = {
    "two partitions": "split",
    "index of one key": "split_index",
    "recovery": "switch_recovery",
    "trigger": "change_trigger",
    "vector index": "change_vector_index",
    "replica": "add_replica",
}
LAST_STEPS_SECONDS = 15  # for which clients go on after the last step has begun
AIM_SECONDS = 20.0  # then a step whose moment has not come is left out
# After the last fault, all steps must end within this time, and then all clauses of the judge.
ENDING_SECONDS = 75.0
# With a slow store there is time for so many more requests. A restore may read hundreds of the tiny
# segments one after the other.
ENDING_STORE_REQUESTS = 400
EVENTS_MAX = 3_000_000
IN_MEMORY = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
LOGGER = logging.getLogger("stator_node")


class Outcome(NamedTuple):
    """`failure` is empty if all promises held. Equal runs have the same `fingerprint`."""

    failure: str
    fingerprint: str
    counts: Counter
    journal: list[str]

    @property
    def symptom(self):
        """The failure without its details, by which two failures count as the same."""
        return re.sub(r"\S*\d\S*", "#", self.failure.partition(": ")[0])


class _Chance(random.Random):
    def randrange(self, start, stop):
        """Draw exactly once, whatever the range."""
        return start + int(self.random() * (stop - start))


class QuietWorld(Simulator):
    """Keeps no trace, which would take a tenth of the time.

    No timing depends on a message's length, which varies with the secrets that stay truly random.
    """

    is_traced = False

    def __init__(self, seed):
        super().__init__(seed, links=LinkSettings(bytes_per_second=math.inf))
        self.random = _Chance(seed)

    def record(self, *_):
        pass

    def fail(self, actor, message, error):
        if self._failure is None:
            self._failure = SimulationFailed(
                f"{message}: {error!r} in {actor}" if error else message
            )
            self._failure.__cause__ = error


class Run(logging.Handler):
    def __init__(self, plan, directory, is_verbose):
        super().__init__()
        self.plan, self.directory, self.is_verbose = plan, directory, is_verbose
        self.world = QuietWorld(plan.seed)
        self.client, self.moments = Client(self), moments.Moments()
        self.numbers = itertools.count(1)
        self.regions, self.tables = [], []
        self.histories = defaultdict(list)  # by Region
        self.focus = None  # the copy that the last step has chosen
        self.strong_tables = []  # that span three Regions, or are about to
        self.kept = []  # the tables that steps have deleted, whether or not they are still kept
        self.has_clients = True
        self.disasters = Disasters(self)
        self.recoveries = []  # from the loss of two copies
        self.recovering = defaultdict(asyncio.Lock)  # by Region's name: one recovery at a time
        self._limits = {}  # the kinds of the steps under way, by what can end them
        self.faults = []  # the name and the period of each
        self.harms = []  # likewise, of the faults that are only a part of a step
        self.damage = []  # the stored key and the wrong value of each item that a fault has damaged
        self.under_way = []  # the names of steps
        self.counts, self.journal = Counter(), []
        self.large_collections = LargeCollections(self)
        self.statuses = revisions.ShownStatuses()
        self.resources = contextlib.ExitStack()  # the real ones, which end with the run
        self._tasks, self._cuts = {}, Counter()
        self._logged_harms = LoggedHarms(self)
        self._deadline = ENDING_SECONDS
        keys = f"{ADMINISTRATOR.access_key_id} {ADMINISTRATOR.secret_access_key}\n"
        (directory / "access-keys").write_text(keys)
        self.node = self.world.add_node("clients", self._boot)

    # For steps and the judge.

    @property
    def now(self):
        return self.world.now / NANOSECONDS

    def note(self, text):
        self.journal.append(f"{self.now:8.3f} {text}")

    def copies(self, fits=lambda _: True):
        return [it for table in self.tables for it in table.copies if it.serves and fits(it)]

    def new_table_name(self):
        return f"table{next(self.numbers)}"

    def history_key(self, table, key):
        return f"{self.tables.index(table)}/{key}"

    def is_calm_since(self, since, but=()):
        cuts = [each for each in self.harms if each[0] == "cut_regions"]  # Operations have some.
        return all(period.ended < since for name, period in self.faults + cuts if name not in but)

    def begin_harm(self, name, victims=(), table=""):
        """Note a cause of unserved requests, by its name in `judge/availability.py`."""
        self.harms.append((name, period := Fault(self.now, victims=[*victims], table=table)))
        return period

    @contextlib.contextmanager
    def harm(self, name, victims=()):
        period = self.begin_harm(name, victims)
        try:
            yield
        finally:
            period.ended = self.now

    @contextlib.contextmanager
    def cutting(self, pairs, cut):
        """Cut the links between these pairs of processes. Each heals when its last cut ends."""
        links = [(one.name, other.name) for one, other in pairs]
        for each in links:
            cut(*each)
        self._cuts.update(map(frozenset, links))
        try:
            yield
        finally:
            self._cuts.subtract(map(frozenset, links))
            for each in [it for it in links if not self._cuts[frozenset(it)]]:
                self.world.network.heal(*each)

    def start(self, work):
        """Run it beside the rest. A refusal ends it, and any other error ends the run."""

        def ended(task):
            del self._tasks[task]
            if isinstance(error := task.exception(), PromiseBroken):
                self.world.fail("clients", str(error), None)
            elif error and not isinstance(error, Refused):
                self.world.fail("clients", "the simulation has raised an error", error)

        task = self.node.loop.create_task(work, context=self.node.loop.context.copy())
        task.add_done_callback(ended)
        self._tasks[task] = None
        return task

    def begin_step(self, kind, seed):
        return self.start(self._take(Step(kind, seed)))

    def restarted(self, process):
        self.note(f"{process} starts")
        self.moments.announce("restart", process)
        if process.command == "local":  # It is its own supervisor.
            self.begin_harm("new leader", [process]).ended = self.now
        if self.has_clients:
            self.start(ask_after_restart(self, process.region))

    def is_replaced(self, region, name, since):
        """Whether a disaster has taken a table of this name since then, or the whole Region."""
        own = (each for each in self.recoveries if each.pool is region and each.ended > since)
        return region.is_lost or any(name in each.listed for each in own)

    def replace(self, lost, *, by_recovery=False):
        """Start an empty pool with the name, the archive and the keys of a lost one."""
        world = lost.name, lost.size, lost.outside, lost.generation + 1
        region = Region(self, *world, predecessor=lost if by_recovery else None)
        self.regions[self.regions.index(lost)] = region
        for _, period in self.harms:
            if any(each.region is lost for each in period.victims):
                period.ended = min(period.ended, self.now)
        for name, period in self.faults:  # The new pool has the same store, KMS and targets.
            goes_on = name.endswith("_outage") and period.ended > self.now
            if goes_on and any(each.region is lost for each in period.victims):
                period.victims += region.processes()
        self._separate_regions()
        return region

    def interrupt(self, kinds):
        """End the steps of these kinds, as if they were refused. The product's work goes on."""
        for limit, kind in self._limits.items():
            if kind in kinds and not limit.expired():
                limit.reschedule(0)

    def allow_time(self):
        for_store = ENDING_STORE_REQUESTS * self.plan.limits.get("store_seconds", 0)
        self._deadline = self.now + ENDING_SECONDS + for_store

    # The run itself.

    def _boot(self, node):
        machine.STAND_INS.set(hardware.basic_stand_ins(node))
        store_seconds = self.plan.limits.get("store_seconds", 0.01)
        for name, size in zip(REGIONS, self.plan.regions, strict=False):
            outside = Outside(self.directory / name, self.world.random, store_seconds, self.moments)
            self.regions.append(Region(self, name, size, outside))
        self._separate_regions()
        return self.start(self._main())

    def _separate_regions(self):
        seconds = self.plan.limits.get("region_seconds", 0.02)
        for one, other in itertools.permutations(self.regions, 2):
            for source, target in itertools.product(one.processes(), other.processes()):
                link = self.world.network.link(source.name, target.name)
                link.delay_seconds_min, link.delay_seconds_mean = seconds, 1.1 * seconds

    async def _main(self):
        scene = Scene(self, random.Random(self.plan.seed))
        try:
            await tables.create_table(scene)
            for feature, kind in FIRST_STEPS.items():
                if feature in self.plan.features:
                    self.begin_step(kind, self.plan.seed)
                    await asyncio.sleep(0.5)
            await self._take_steps()
            while len(self._tasks) > 1:  # noqa: ASYNC110  # They may start further ones.
                await asyncio.sleep(0.2)
            await judge.pass_judgement(scene)
        except Refused as error:
            raise PromiseBroken(f"a valid request is refused: {error}") from None

    async def _take_steps(self):
        for number in range(CLIENTS):
            self.start(workload.keep_asking(self, random.Random(f"{self.plan.seed} {number}")))
        self.start(ask_regularly(self))
        self.large_collections.watch()
        for name in REFLEXES:
            if name in self.plan.features:
                self.start(self._react(*REFLEXES[name]))
        for step in self.plan.steps:
            await asyncio.sleep(step.pause)
            self.start(self._take(step))
        for _ in range(LAST_STEPS_SECONDS):
            was_idle = not self.under_way
            await asyncio.sleep(1)
            if was_idle and not self.under_way:
                break
        self.moments.end()
        self.has_clients = False

    async def _react(self, kind, aim):
        for number in range(REFLEX_TIMES):
            if self.has_clients:
                await self._take(Step(kind, self.plan.seed + number, aim=aim))

    async def _announce_fault(self, period, process):
        """Repeat it while the fault lasts, so that operations queue behind those that it blocks."""
        while period.ended > self.now:
            self.moments.announce("fault", process)
            await asyncio.sleep(FAULT_MOMENT_SECONDS)

    def stretch(self, target):
        """Delay what storage nodes send to this process, so that its present moment lasts.

        Most moments end with the next round trip, before a client's request could arrive.
        """
        for each in target.region.processes("node"):
            self.world.network.clog(each.name, target.name, STRETCH_SECONDS)

    async def _take(self, step):
        kind, target = KINDS[step.kind], None
        if step.aim and not (target := await self.moments.next(step.aim, step.seed, AIM_SECONDS)):
            return
        if not self.plan.has(kind.needs):  # Shrinking may remove a need.
            return
        self.note(f"{step} begins" + (f" at {target}" if target else ""))
        processes = [each for region in self.regions for each in region.processes()]
        met = [*self.under_way, *(f"({each})" for each in moments.under_way(processes))]
        scene = Scene(self, random.Random(step.seed), target)
        period = Fault(self.now, victims=scene.victims)
        if kind.is_fault:
            self.faults.append((step.kind, period))
            if processes:
                self.start(self._announce_fault(period, target or processes[0]))
        if target and "long moments" in self.plan.features:
            self.stretch(target)
        self.under_way.append(step.kind)
        self.allow_time()
        try:
            await self._act(step.kind, scene)
        except Refused as error:
            self.note(f"{step} is refused: {error}")
            self.counts[f"refused {step.kind}"] += 1
        else:
            self.note(f"{step} has ended")
            self.counts.update([f"step {step.kind}", *((step.kind, each) for each in met)])
        self.under_way.remove(step.kind)
        period.ended = self.now
        if kind.is_fault:
            self.allow_time()

    async def _act(self, kind, scene):
        try:
            async with asyncio.timeout(None) as limit:
                self._limits[limit] = kind
                await KINDS[kind].act(scene)
        except TimeoutError:
            if not limit.expired():
                raise
            raise Refused("what it waits for may be lost") from None
        finally:
            del self._limits[limit]

    def to_the_end(self):
        """Raises SimulationFailed."""
        while self._tasks or self.node.product is None:
            self.world.run(1.0, events_max=EVENTS_MAX - self.world.events)
            if self.now > self._deadline:
                waits = filter(None, map(self.client.waiting.get, self._tasks))
                reasons = dict.fromkeys(why for at, why in waits if at > self.now - 30)
                raise SimulationFailed(f"something never ends, {'; '.join(reasons)}")

    def emit(self, record):
        """The product survives an unexpected error and logs it, but the run does not."""
        loop, error = asyncio._get_running_loop(), record.exc_info and record.exc_info[1]
        actor = loop.node.name if loop else "a thread"
        self.note(f"  {actor}: {record.getMessage()}")
        if loop:
            self._logged_harms.see(loop.node.product, record.getMessage())
        is_rewound = record.getMessage().startswith("VolumeRewound:")
        if is_rewound and not loop.node.product.is_put_back:
            self.world.fail(actor, f"a sound volume is taken for a copy: {actor}", None)
        if error and not isinstance(error, StorageFailed):
            self.world.fail(actor, record.getMessage(), error)
        elif wrong := self.large_collections.fault_of(record.getMessage()):
            self.world.fail(actor, wrong, None)


@contextlib.contextmanager
def undisturbed():
    """Take the product's output, and stop the garbage collector, whose moments would vary.

    It runs at the end, where the cleanups of killed processes fail for lack of an event loop. A run
    that a test still holds then is never collected, or those failures would hit a later test.
    """
    before = LOGGER.handlers, LOGGER.propagate, sys.unraisablehook, LOGGER.level
    LOGGER.propagate, sys.unraisablehook = False, lambda _: None
    LOGGER.setLevel(logging.INFO)
    gc.disable()
    try:
        with contextlib.redirect_stdout(io.StringIO()), warnings.catch_warnings(action="ignore"):
            yield
            LOGGER.handlers = [logging.NullHandler()]
            SLOW_REQUESTS.configure(0)  # It refers to the process that has started last.
            gc.collect()
            gc.freeze()
    finally:
        gc.enable()
        LOGGER.handlers, LOGGER.propagate, sys.unraisablehook, level = before
        LOGGER.setLevel(level)


def outcome_of(run):
    LOGGER.handlers, failure = [run], ""
    try:
        fail = partial(run.world.fail, "a catalog", error=None)
        with revisions.saves_are_current(fail), revisions.catalog_commits_first(fail):
            run.to_the_end()
    except SimulationFailed as error:
        failure = str(error)
        if error.__cause__:
            run.note("".join(traceback.format_exception(error.__cause__)))
    fingerprint = f"{run.now:.0f} s, {run.world.events} events, {run.world.random.random()}"
    outcome = Outcome(failure, fingerprint, run.counts, list(run.journal))
    run.world.end()
    run.resources.close()
    return outcome


def simulate(plan, *, is_verbose=False, kind=Run):
    """With `is_verbose` the journal also has every request and its answer."""
    with (
        tempfile.TemporaryDirectory(prefix="stator-", dir=IN_MEMORY) as directory,
        limits.in_force(plan.limits),
        undisturbed(),
    ):
        return outcome_of(kind(plan, Path(directory), is_verbose))
