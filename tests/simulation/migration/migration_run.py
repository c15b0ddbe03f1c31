"""One seed of a migration: a hard source, writers, kills and long pauses, and then the switch.

The run must end with "safe", and `SimulatedMigration` checks each time that it is said. The only
failure that a seed may meet is the trimming of records that it has not read for a day.
"""

from __future__ import annotations

import random
from collections import Counter

from simulation.migration.hard_stream import DAY, HOUR, KEYS, Liberties
from simulation.migration.migration_world import SimulatedMigration
from stator_node.cli.migration import actions
from stator_node.features.migration import listing

VIEWS = ("NEW_AND_OLD_IMAGES", "NEW_IMAGE", "OLD_IMAGE", "KEYS_ONLY")
OPEN_SHARDS_MAX = 5
PAUSES = (1, 1, 1, 100, 1000, 1000, 5 * HOUR, 20 * HOUR, DAY + HOUR)  # Iterators last 900 s.


def run(seed):
    """Returns how often each hard thing has happened."""
    print(f"seed {seed}")
    chance = random.Random(f"liberties {seed}")
    world = SimulatedMigration(seed, _liberties(chance), _liberties(chance))
    return world.play(_Story(world).tell)


def _liberties(chance):
    return Liberties(
        latency=chance.choice((0.02, 0.1, 0.1, 0.3)),
        throttled=chance.choice((0, 0.02, 0.2)),
        failing=chance.choice((0, 0.02)),
        clock_ahead=chance.choice((0, chance.uniform(-200, 200))),
        late_seconds=chance.choice((0, 5, 30)),
        stale_seconds=chance.choice((0, 0, 10)),
        record_seconds=chance.choice((0, 1, 10)),
        page_shards=chance.choice((3, 10, 100)),
        page_records=chance.choice((1, 3, 1000)),
        has_ordered_names=chance.random() < 0.5,
        empty_pages=chance.choice((0, 2, 6)),
        timestamps=chance.choice(("served", "served", "refused", "broken")),
        child_filter=chance.choice(("served", "served", "refused", "ignored")),
    )


class _Story:
    def __init__(self, world):
        self._world, self._chance = world, world.chance
        self._keys = [self._chance.randrange(KEYS) for _ in range(self._chance.choice((4, 40)))]
        self._flags = {"workers": self._chance.randint(1, 3), "quiet_seconds": 5}
        self._flags |= {"lease_seconds": 15, "report_seconds": 30}
        self._run, self._paused, self._counts = None, 0, Counter()

    def tell(self):
        world, chance = self._world, self._chance
        world.source.has_expiry = chance.random() < 0.5
        for each in self._keys:
            world.put(each)
        world.source.enable_stream(chance.randint(1, 3), chance.choice(VIEWS))
        self._pass(chance.choice((0, HOUR, 30 * HOUR)))
        if chance.random() < 0.25:
            world.export()
            self._flags["export"] = "export"
            self._paused = chance.choice((10, 9 * HOUR))
            self._pass(self._paused)
        self._migrate()
        if chance.random() < 0.15:
            world.source, world.target = world.target, world.source
            self._flags |= {"export": None, "overwrite": False, "back": True}
            self._counts["ways back"] += 1
            self._paused = chance.choice((10, HOUR))
            self._pass(self._paused)
            self._migrate()
        for each in (world.source, world.target):
            assert not each.stream.faults, each.stream.faults[0]
            self._counts += each.stream.counts + Counter(throttles=each.throttles)
        return self._counts

    def _migrate(self):
        world, chance = self._world, self._chance
        if chance.random() < 0.4:
            world.source.liberties.long_runs.append(chance.randint(100, 160))
        self._run = world.start("run", **self._flags)
        self._work(chance.uniform(2, 10))
        if chance.random() < 0.1:
            self._pause_until_positions_are_trimmed()
        for seconds in chance.choices(PAUSES, k=chance.choice((0, 1, 1, 2))):
            self._interrupt(seconds)
            self._work(chance.uniform(1, 25))
        world.wait_for(lambda: self._keep_running() or world.progress, "the first progress")
        if chance.random() < 0.2:  # The user gives up, and starts the writers again.
            code = world.perform("finish", wait_seconds=chance.uniform(1, 20))
            if code == 0:
                return
        self._work(chance.uniform(0, 5))
        self._finish()

    def _finish(self):
        world, finish = self._world, None

        def is_safe():
            nonlocal finish
            self._keep_running()
            self._change_shards(0.02)
            self._expire()
            if finish is None or finish.code == actions.FAILED:
                finish = world.start("finish")
            return finish.code is not None

        world.wait_for(is_safe, "the end of finish")
        assert finish.code == 0
        world.wait_for(lambda: self._run.code is not None, "the end of the run")
        assert self._run.code == 0

    def _interrupt(self, seconds):
        chance = self._chance
        self._paused += seconds
        if chance.random() < 0.5:
            self._run.process.frozen_until = self._world.threads.now + seconds
            self._pass(seconds)
        else:
            self._run.kill()
            self._pass(seconds)
            self._run = self._world.start("run", **self._flags)

    def _pause_until_positions_are_trimmed(self):
        """The last records that were read become a day old, but none that is still unread does."""
        world = self._world
        has_caught_up = lambda: (
            world.progress and world.source.now() - world.progress.read_until < 60
        )
        self._run.process.frozen_until = world.threads.now + HOUR
        world.sleep(HOUR)
        world.wait_for(lambda: self._keep_running() or has_caught_up(), "a small lag")
        # Empty pages prove nothing of a shard that may have closed since it was last listed.
        world.sleep(10 * listing.PAUSE_SECONDS)
        self._interrupt(DAY - 1200)
        self._work(5)

    def _keep_running(self):
        """Does what a Job does, and what the command advises when the stream was trimmed."""
        world = self._world
        if self._run.code == actions.NEEDS_DECISION and world.has_said("--overwrite makes it"):
            # Empty pages hid a record until a pause, and it was trimmed without an error.
            assert world.source.stream.has_trimmed_unread(world.progress.since), "a change is lost"
            world.said.clear()
            self._flags["overwrite"] = True
        elif self._run.code == actions.NEEDS_DECISION:
            lost = "trimmed before", "older than the 24 hours", "does not reach back"
            assert any(map(world.has_said, lost)), "the run needs a decision"
            unread = world.source.now() - world.progress.read_until if world.progress else DAY
            assert min(self._paused, unread) > DAY - 1000, "it gave up, though nothing was trimmed"
            self._counts["new beginnings"] += 1
            world.said.clear()
            forget = lambda: world.perform("forget") == 0 or not world.progress
            world.wait_for(forget, "the end of the failed run's lease")
            self._flags |= {"export": None, "back": False, "overwrite": True}
        if self._run.code in (actions.NEEDS_DECISION, actions.FAILED):
            self._run = world.start("run", **self._flags)

    def _work(self, seconds):
        until = self._world.threads.now + seconds
        while self._world.threads.now < until:
            self._world.sleep(self._chance.uniform(0, 1))
            self._keep_running()
            self._write()
            self._change_shards()
            self._expire()

    def _pass(self, seconds):
        """A long time with few writes. The last ones are just before its end."""
        for share in (0.2, 0.3, 0.3, 0.199, 0.0009, 0.0001):
            self._world.sleep(share * seconds)
            self._write()
            self._change_shards(0.3)

    def _write(self):
        world, number, kind = self._world, self._chance.choice(self._keys), self._chance.random()
        if kind < 0.25:
            world.source.write(number, None)
        elif kind < 0.4 and world.source.has_expiry:
            world.put(number, until={"N": str(int(world.source.now()) - 1000)})
        else:
            world.put(number)

    def _expire(self):
        source = self._world.source
        expired = [n for n, item in source.items.items() if source.has_expired(item)]
        if expired and self._chance.random() < 0.2:
            source.write(expired[0], None, by_service=True)

    def _change_shards(self, likelihood=0.08):
        stream, chance = self._world.source.stream, self._chance
        if chance.random() < likelihood:
            splits = len(stream.open) < OPEN_SHARDS_MAX and chance.random() < 0.4
            stream.close(stream.shard_of(chance.choice(self._keys)), 1 + splits)
            self._counts["splits" if splits else "rolls"] += 1
