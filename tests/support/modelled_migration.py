"""Runs a test of `stator migrate` in the virtual time of a model of DynamoDB."""

from __future__ import annotations

import functools


def in_virtual_time(test):
    @functools.wraps(test)
    def play(world, **parameters):
        world.play(lambda: test(world, **parameters))

    return play


def ready(world, shards=1, **flags):
    """Returns a run that has copied and compared ten items. One of them has the key 0."""
    world.fill(10)
    world.source.enable_stream(shards, "NEW_AND_OLD_IMAGES")
    run = world.start("run", **flags)
    world.wait_until_ready()
    return run
