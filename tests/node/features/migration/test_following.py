"""Hard cases of reading a stream, against a model of DynamoDB in virtual time."""

from __future__ import annotations

import pytest

from simulation.migration.hard_stream import DAY, HOUR
from support.migration.modelled_migration import in_virtual_time, ready


@pytest.mark.parametrize("holds_the_last_write", [True, False])
@in_virtual_time
def test_a_shard_with_a_child_is_read_to_its_end_before_it_is_safe(world, holds_the_last_write):
    ready(world)
    parent = world.source.stream.shard_of(0)
    if holds_the_last_write:
        world.put(0).empty_pages = 150
    world.source.stream.close(parent)
    parent.end_listed_at += 300
    parent.empty_pages = 0 if holds_the_last_write else 150

    assert world.perform("finish") == 0

    assert parent.was_read_to_its_end and not world.has_said("repaired")


@pytest.mark.parametrize("is_closed", [True, False])
@in_virtual_time
def test_no_number_of_empty_pages_ends_a_shard(world, is_closed):
    ready(world, report_seconds=100)
    stream = world.source.stream
    world.put(0).empty_pages = 1500
    world.put(1)
    if is_closed:
        stream.close(stream.shard_of(0))
    world.put(0)

    world.wait_for(lambda: world.target.items.get(0) == world.source.items[0], "the last write")

    world.check_equal()


@in_virtual_time
def test_eighty_idle_shards_keep_a_small_lag_and_finish(world):
    ready(world, shards=80)
    world.sleep(10)

    assert world.source.now() - world.progress.read_until < 5
    assert world.perform("finish", wait_seconds=30) == 0 and not world.source.stream.faults


def a_day_of_writes(world):
    world.source.enable_stream(2, "NEW_IMAGE")
    for _ in range(48):
        world.fill(10)
        world.sleep(HOUR / 2)


@pytest.mark.parametrize("origin", [{}, {"export": "folder"}])
@in_virtual_time
def test_records_from_before_the_copy_are_not_read(world, origin):
    a_day_of_writes(world)
    world.export()
    world.sleep(5 * HOUR)
    world.put(0)

    assert world.perform("run", finish=True, **origin) == 0
    assert world.source.stream.counts["records"] <= 2  # the last write, and the probe's look at it


@pytest.mark.parametrize("timestamps", ["refused", "broken"])
@in_virtual_time
def test_a_source_without_timestamps_is_read_from_its_open_shards_on(world, timestamps):
    world.source.liberties.timestamps = timestamps
    a_day_of_writes(world)

    assert world.perform("run", finish=True) == 0
    assert world.source.stream.counts["TRIM_HORIZON"] == 2


@in_virtual_time
def test_an_idle_shard_is_read_on_when_its_last_record_was_trimmed(world):
    run, stream = ready(world), world.source.stream
    stream.close(stream.shard_of(0))
    world.put(0)
    world.sleep(15)
    run.process.frozen_until = world.threads.now + HOUR
    world.sleep(HOUR + 15)
    run.kill()
    world.put(0)
    world.sleep(DAY - HOUR / 2)

    assert world.perform("run", finish=True) == 0

    assert stream.counts["TrimmedDataAccessException"] == 1
