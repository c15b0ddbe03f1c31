"""One zone's wall clocks go wrong, by seconds or years, and no process' time may follow them.

`Faults` runs this beside its other faults, in half of the seeds and by a chance of its own. A wrong
clock outlives its process, so processes also start with it. One process has nobody to ask, and is
spared.
"""

from __future__ import annotations

import random

from simulation.machines.clocks import EPOCH_SECONDS, NANOSECONDS
from simulation.promise import PromiseBroken
from stator_core.clock import milliseconds_of
from stator_core.engine.agreed_time import Certainty

STEPS_SECONDS = (3.0, 20.0, 3_600.0, 2 * 86_400.0, 10 * 365 * 86_400.0)
DRIFTS = (0.01, 0.1, 1.0)  # seconds each second
LOOK_SECONDS = 0.1
MARGIN_SECONDS = 2.0  # for slow answers, and for monotonic clocks that drift


class WrongClocks:
    def __init__(self, world):
        self._world = world
        self._chance = random.Random(f"wrong clocks {world.seed}")
        self._hurt = []
        self._drift = self._least = self._most = 0.0
        self._is_on = False

    def begin(self):
        if self._chance.random() < 0.5 and not self._is_on:
            self._is_on = True
            self._world.after(LOOK_SECONDS, self._choose_zone)  # All processes have started then.

    def _choose_zone(self):
        agreeing = [node for node in self._world.nodes.values() if node.time is not node.clock]
        if agreeing:
            zone = self._chance.choice(agreeing).zone
            self._hurt = [node for node in agreeing if node.zone == zone]
            self._change()
            self._look()

    def end(self):
        self._is_on = False
        for node in self._hurt:
            node.clock.error = 0.0

    def _change(self):
        if not self._is_on:
            return
        chance = self._chance
        sign, kind = chance.choice((1, 1, -1)), chance.choice(("step", "step", "drift", "right"))
        error = sign * chance.choice(STEPS_SECONDS) if kind == "step" else 0.0
        self._drift = sign * chance.choice(DRIFTS) if kind == "drift" else 0.0
        self._world.record("faults", "wrong clocks", self._hurt[0].zone, error, self._drift)
        for node in self._hurt:
            node.clock.error = error
        self._world.after(chance.expovariate(1 / 3), self._change)

    def _look(self):
        if not self._is_on:
            return
        self._world.after(LOOK_SECONDS, self._look)
        for node in self._hurt:
            node.clock.error += self._drift * LOOK_SECONDS
        self._check()

    def _check(self):
        """Times and stamps lie among what the clocks have shown apart from this fault."""
        nodes, true = self._world.nodes.values(), EPOCH_SECONDS + self._world.now / NANOSECONDS
        for node in nodes:
            least, most = node.clock.extremes()
            self._least, self._most = min(self._least, least - true), max(self._most, most - true)
        for node in nodes:
            ahead = {}
            is_awake = node.running and not node.loop.frozen  # A clock that is asked checks itself.
            if is_awake and node.time is not node.clock and node.time.known.is_set():
                ahead["time"] = node.time.now() - true
                if node.time._time.certainty is Certainty.DOUBTED:  # It woke and has heard nobody.
                    ahead["time"] = max(0.0, ahead["time"])
            if node.running and (host := getattr(node.product, "host", None)):
                ahead["last stamp"] = max(0.0, milliseconds_of(host.stamps.last) / 1000 - true)
            for what, seconds in ahead.items():
                if not self._least - MARGIN_SECONDS <= seconds <= self._most + MARGIN_SECONDS:
                    why = f"its {what} is {seconds:+.1f} s off"
                    self._world.fail(node.name, "follows a wrong clock", PromiseBroken(why))
