"""A migration from a hard source ends, and both sides are equal whenever it says so."""

from collections import Counter

import pytest

from simulation.migration import migration_run
from simulation.migration.hard_stream import DAY, HOUR, Liberties
from simulation.migration.migration_world import SimulatedMigration


def test_every_promise_holds_for_a_migration(migration_seed):
    counts = migration_run.run(migration_seed)

    assert counts["GetRecords"] > 10


@pytest.mark.thorough
@pytest.mark.long
def test_the_seeds_meet_every_liberty_of_the_source():
    wanted = {
        *("rolls", "splits", "throttles", "long runs of empty pages", "listings of children"),
        *("ExpiredIteratorException", "TrimmedDataAccessException", "ResourceNotFoundException"),
        *("AT_TIMESTAMP", "AFTER_SEQUENCE_NUMBER", "new beginnings", "ways back"),
    }
    counts = Counter()
    for seed in range(300):
        counts += migration_run.run(seed)
        if wanted <= counts.keys():
            break

    assert wanted <= counts.keys()


@pytest.mark.thorough
@pytest.mark.long
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("days", [0, 7])
def test_two_thousand_shards_are_followed_through_their_rolls(days):
    """A week of calls would take hours, so the run is frozen or dead for most of each day.

    It reads every shard all the same: it must catch up on each pause.
    """
    world = SimulatedMigration(source=Liberties(late_seconds=30, has_ordered_names=False))
    flags = {"lease_seconds": 60, "report_seconds": 600}
    lag = lambda: world.source.now() - world.progress.read_until

    def catch_up():
        for _ in range(30):
            world.sleep(20)
            world.put(world.chance.choice(keys))
            if lag() < 120:
                return
        pytest.fail(f"the lag is {lag():.0f} s")

    def story():
        world.source.enable_stream(2000, "NEW_IMAGE")
        world.sleep(DAY + HOUR)
        run = world.start("run", **flags)
        world.wait_until_ready()
        for half_day in range(2 * days):
            run.process.frozen_until = world.threads.now + DAY / 2
            for _ in range(100):
                world.put(world.chance.choice(keys))
                world.sleep(DAY / 200)
            if half_day % 4 == 3:
                run.kill()
                run = world.start("run", **flags)
            catch_up()
        for _ in range(12 if days else 2):  # Without a pause, and with a roll every seven seconds.
            world.sleep(20)
            world.put(world.chance.choice(keys))
            assert lag() < 120
        assert world.perform("finish") == 0

    keys = world.fill(200)
    world.play(story)

    stream = world.source.stream
    print(f"{world.target.progress_bytes_max:,} bytes of progress; {dict(stream.counts)}")
    assert world.target.progress_bytes_max < 120_000 and not stream.faults
    assert not world.has_said("repaired")
