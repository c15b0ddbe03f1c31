"""Runs a test of `stator migrate` in the virtual time of a model of DynamoDB."""

from __future__ import annotations

import functools
from types import SimpleNamespace

from stator_node.features.migration.endpoint import Endpoint
from stator_node.features.migration.settings import Address


def in_virtual_time(test):
    @functools.wraps(test)
    def play(world, **parameters):
        world.play(lambda: test(world, **parameters))

    return play


def endpoints(world):
    """Return those of the source and the target, for a test that runs no command."""
    stop = SimpleNamespace(sleep=world.sleep)
    return Endpoint("source", Address("old"), 1, stop), Endpoint("target", Address("new"), 1, stop)


def ready(world, shards=1, **flags):
    """Returns a run that has copied and compared ten items. One of them has the key 0."""
    world.fill(10)
    world.source.enable_stream(shards, "NEW_AND_OLD_IMAGES")
    run = world.start("run", **flags)
    world.wait_until_ready()
    return run
