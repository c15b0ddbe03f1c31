"""A seed draws a plan, which is plain data: it can be printed, shrunk, and kept as a test.

Each seed switches most features, limits and kinds of steps off (swarm testing), so that those which
remain meet each other often.

A step may have an *aim*: an event that it waits for. Most such moments end with the next round
trip, before a client's request could arrive. So half of the plans prolong them, by delaying the
process's messages. A quarter of the plans have only a few steps, because later steps often repair
or delete what an earlier one has damaged.
"""

import hashlib
import itertools
import random
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from simulation.product.items import LARGE
from simulation.product.limits import LIMITS
from simulation.product.steps import (  # noqa: F401  # They register their kinds.
    access,
    backups,
    cluster,
    deleted,
    faults,
    kept,
    lost_regions,
    moves,
    quorum,
    races,
    regions,
    services,
    strong_tables,
    tables,
)
from simulation.product.steps.kinds import KINDS
from simulation.product.workload import READS, WRITES

# Features that take a kind of step at each of the first few times that a moment comes.
REFLEXES = {
    "bursts amid changes": ("burst", "description"),
    "bursts amid splits": ("burst", "split"),
    "crashes amid snapshots": ("crash", "snapshot"),
    "outages amid deliveries": ("function_outage", "delivery"),
    "denials amid faults": ("deny", "fault"),
    "indexes amid faults": ("change_index", "fault"),
}
# The share of seeds that have each.
FEATURES = {
    "encryption": 0.3,
    "kms": 0.4,
    "cache": 0.3,
    "audit": 0.25,
    "capacity": 0.15,
    "deduplication": 0.3,
    "second gateway": 0.4,
    "second supervisor": 0.3,
    "plain links": 0.15,
    "some plain links": 0.25,
    "slow reads": 0.2,
    "rocksdb": 0.2,
    "invariants": 0.4,
    "edges": 0.4,
    "consumed capacity": 0.3,
    "vector index": 0.15,
    "expiring items": 0.4,
    "recovery": 0.4,
    "index": 0.3,
    "index of one key": 0.25,
    "trigger": 0.25,
    "replica": 0.4,
    "two partitions": 0.3,
    "long moments": 0.5,
    "few steps": 0.25,  # Later steps often repair or delete what an earlier one has damaged.
    "services": 0.12,  # Alarms and scaling policies take minutes.
    "teardown": 0.5,
    "damaged survivor": 0.25,
    "copied volumes": 0.2,
    **dict.fromkeys(quorum.MISSED, 0.25),
    **dict.fromkeys(LARGE, 0.4),
    **dict.fromkeys(tables.VIEWS, 0.2),
    **dict.fromkeys(REFLEXES, 0.3),
    **dict.fromkeys(WRITES[1:] + READS, 0.6),
}
# The storage nodes of each Region, where 1 is a single process. Large worlds are expensive.
SHAPES = {
    (1,): 2,
    (3,): 6,
    (4,): 2,
    (5,): 1,
    (6,): 0.7,
    (7,): 0.3,
    (1, 1): 5,
    (3, 1): 3,
    (3, 3): 0.5,
    (1, 1, 1): 3,
    (3, 1, 1): 1,
    (4, 3, 3): 0.1,
}
# All that a seed switches on or off, with the share of seeds that have it on.
SWITCHES = {
    **FEATURES,
    **{next(iter(line)): 0.4 for line in LIMITS},
    **{f"step {name}": 0.25 + kind.weight / 7 for name, kind in KINDS.items()},
}
ANY_TIME = ("prepare", "commit", "record")
OF_ONE_PROCESS = ("fill", "restart", "record", "upload", "delivery", "joining", "leaving")
OF_ONE_PROCESS += ("undeletion", "return", "purge")


class Step(NamedTuple):
    """It begins `pause` seconds after the previous one began, or then waits for its `aim`."""

    kind: str
    seed: int
    pause: float = 0.0
    aim: str = ""


@dataclass(frozen=True)
class Plan:
    """A run begins with one table, which `seed` decides together with all timing."""

    seed: int
    regions: tuple[int, ...]
    features: tuple[str, ...] = ()
    limits: dict[str, float] = field(default_factory=dict)
    steps: tuple[Step, ...] = ()

    def traits(self):
        """Return the names of its features, limits and steps, and what its world is like.

        A step is named KIND, KIND@AIM, or with the one before it KIND>KIND@AIM. The first
        is also named >KIND, and a limit LIMIT=VALUE.
        """
        world = {"pool": max(self.regions) > 1, "regions": len(self.regions) > 1}
        world |= {"three regions": len(self.regions) > 2, "one process": max(self.regions) == 1}
        world["spare nodes"] = max(self.regions) > 3
        own = {*self.features, *self.limits, *(f"{it}={self.limits[it]}" for it in self.limits)}
        own |= {name for it in self.steps for name in (it.kind, f"{it.kind}@{it.aim}")}
        own |= {f"{one.kind}>{it.kind}@{it.aim}" for one, it in itertools.pairwise(self.steps)}
        own |= {f">{it.kind}" for it in self.steps[:1]}
        return own | {name for name, is_so in world.items() if is_so}

    def has(self, names):
        """Whether it has all these traits, and none of those that follow `no `."""
        return _has_all(self.traits(), names)


def _has_all(traits, names):
    return all((it.removeprefix("no ") in traits) != it.startswith("no ") for it in names)


def _is_on(seed, switch):
    return hashlib.sha256(f"{seed} {switch}".encode()).digest()[0] < 256 * SWITCHES[switch]


def plans_having(traits, first=0):
    """Yield the plans of seeds that have these traits. Most others are skipped without a draw."""
    wanted = {it.removeprefix("no "): not it.startswith("no ") for it in traits}
    wanted |= {f"step {kind}": True for it in traits for kind in it.partition("@")[0].split(">")}
    wanted.pop("step burst", None)  # Any plan may have bursts.
    switches = [each for each in wanted.items() if each[0] in SWITCHES]
    for seed in itertools.count(first):
        may_fit = all(_is_on(seed, name) == is_on for name, is_on in switches)
        if may_fit and (plan := draw(seed)).has(traits):
            yield plan


def draw(seed):
    """Each choice has a chance of its own, so a new feature or limit changes little else."""

    def chance_of(name):
        return random.Random(f"{seed} {name}")

    (shape,) = chance_of("shape").choices(list(SHAPES), SHAPES.values())
    features = tuple(it for it in FEATURES if _is_on(seed, it))
    limits = {
        name: chance_of(f"value of {name}").choice(values)
        for line in LIMITS
        if _is_on(seed, next(iter(line)))
        for name, values in line.items()
    }
    plan = Plan(seed, shape, features, limits)
    traits = plan.traits()
    kinds = [
        name
        for name, kind in sorted(KINDS.items())
        if _has_all(traits, kind.needs)
        if _is_on(seed, f"step {name}")
    ]
    return replace(plan, steps=tuple(_steps(chance_of("steps"), kinds, traits)))


def _steps(chance, kinds, traits):
    def step(is_fault, **timing):
        names = [each for each in kinds if KINDS[each].is_fault == is_fault] or ["burst"]
        (name,) = chance.choices(names, [KINDS[each].weight for each in names])
        return Step(name, chance.randrange(10_000), **timing)

    for _ in range(chance.randint(1, 3) if "few steps" in traits else chance.randint(8, 16)):
        yield (
            last := step(chance.random() < 0.3, pause=chance.choice((0.0, 0.1, 0.3, 1.0, 1.5, 3.5)))
        )
        while chance.random() < 0.5:
            causes = KINDS[last.kind].causes or ANY_TIME
            if not (aims := [it for it in causes if "pool" in traits or it in OF_ONE_PROCESS]):
                break
            last = step(chance.random() < 0.65, aim=chance.choice(aims))
            yield last._replace(kind="burst") if chance.random() < 0.25 else last
