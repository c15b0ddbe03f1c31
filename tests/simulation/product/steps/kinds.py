"""The kinds of steps. Each is one decorated coroutine function, which is given a `Scene`.

No step goes beyond these limits:

- A pool has one recovery at a time, and its lost nodes never return. The operator always accepts
  empty ranges.
- Other steps change nothing in a lost pool's replacement until its restore has opened it. Reads,
  faults, recoveries, denied users and other Regions reach it earlier.
- Volumes come back only in a world of one Region, after a time without faults.
- On tables with clients, two changes of one setting overlap only for time to live in different
  Regions. A name is used again only while no other operation may still address it.
  `race_on_one_name` lifts both limits for a table of its own, until a disaster or an unanswered
  creation or deletion.
- The archive never moves to another store. `test_store_changes.py` does that.
- Damage is planted only in items and entries of global indexes, while another sound copy exists.
  One step takes that copy away for a while, and leaves the third replica behind the logs. That
  replica must keep its items.
- A disaster ends the creation or deletion of a strong table by giving Regions up.
- Two zones' clocks are never wrong alike, because the pool would rightly follow them.
- The audit's sink is never a table, and a table whose key is destroyed has no clients.
- A scaling policy only raises read units, alarms have no actions, no trigger makes dead letters,
  and no session expires.
"""

import asyncio
import contextlib
from collections.abc import Callable
from typing import NamedTuple

from simulation.product.client import Refused


class Kind(NamedTuple):
    """`needs` names features of a plan, and `causes` the moments that a later step may aim at."""

    act: Callable
    is_fault: bool
    needs: tuple[str, ...]
    causes: tuple[str, ...]
    weight: float


KINDS: dict[str, Kind] = {}


def operation(*needs, causes=(), weight=1.0, is_fault=False):
    def register(act):
        KINDS[act.__name__] = Kind(act, is_fault, needs, causes, weight)
        return act

    return register


def fault(*needs, **options):
    return operation(*needs, is_fault=True, **options)


class Scene:
    """What one step acts on. `target` is the process in which the moment of its aim has come.

    A step that finds nothing to act on raises Refused, as it does when the product refuses it.
    """

    def __init__(self, run, chance, target=None):
        self.run, self.chance, self.target = run, chance, target
        self.client = run.client
        self.victims = []  # of a fault, which excuses only the requests that need them

    def one_of(self, choices):
        if not (choices := list(choices)):
            raise Refused("there is nothing to act on")
        return self.chance.choice(choices)

    def maybe(self, share=0.5):
        return self.chance.random() < share

    def copy(self, fits=lambda _: True):
        """Choose a table, mostly that of the previous step, because faults lie between steps."""
        copies = self.run.copies(fits)
        if self.run.focus not in copies or self.maybe(0.2):
            self.run.focus = self.one_of(copies)
        self.run.note(f"the table is {self.run.focus}")
        return self.run.focus

    def region(self, fits=lambda _: True):
        regions = [each for each in self.run.regions if not each.is_lost and fits(each)]
        near = self.target or self.run.focus
        is_near = near is not None and near.region in regions and self.maybe(0.8)
        return near.region if is_near else self.one_of(regions)

    def pool(self):
        return self.region(lambda it: it.size > 1)

    def process(self, *commands):
        """Choose a victim. With an aim it is mostly the target, or a leader of its partitions."""
        choices = self.region(lambda it: it.processes(*commands)).processes(*commands)
        if self.target and self.maybe(0.8):
            held = self.target.replicas
            ids = {it.partition_id for it in [it for it in held if it.rebuilding] or held}
            leaders = [
                each
                for each in choices
                if any(it.raft.leads and it.partition_id in ids for it in each.replicas)
            ]
            near = 2 * leaders + [each for each in choices if each is self.target]
            choices = near or choices
        victim = self.one_of(choices)
        self.run.note(f"the victim is {victim}")
        self.victims.append(victim)
        return victim

    async def a_while(self):
        await asyncio.sleep(self.chance.choice((0.3, 2, 4, 11)) * self.chance.uniform(0.7, 1.3))

    @contextlib.asynccontextmanager
    async def within(self, seconds):
        """Give the step up if this part of it takes longer."""
        try:
            async with asyncio.timeout(seconds):
                yield
        except TimeoutError:
            raise Refused(f"its moment has not come within {seconds} s") from None

    async def until(self, is_so, seconds=10):
        """Wait for a better moment, but go on without it."""
        end = self.run.now + seconds
        while not is_so() and self.run.now < end:  # noqa: ASYNC110  # Nothing announces it.
            await asyncio.sleep(0.25)
