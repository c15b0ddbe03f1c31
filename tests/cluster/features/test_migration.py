"""A table leaves three strict zones while it is written and split, and the tool is killed."""

from __future__ import annotations

import contextlib
import os

import pytest

from cluster.zones import Zones
from stator_node.cli.cluster import NotDone
from support.blackbox import boto3_streams, wait_for
from support.migrating import Load, Migrate, Side, killed_at_random


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "view, kills",
    [("NEW_IMAGE", 3), pytest.param("OLD_IMAGE", 8, marks=pytest.mark.thorough)],
)
def test_both_sides_end_equal_to_what_the_load_wrote(tmp_path, start_stator, view, kills):
    seed = int(os.environ.get("SEED", "1"))
    zones = Zones(tmp_path, "--strict")
    target = Side(start_stator("--strict", data=tmp_path / "target").url)

    def split(number):
        def look():
            if len(zones.partitions(name)) > min(number + 1, 3):
                return True
            with contextlib.suppress(NotDone):
                zones.ask("split", name)
            return None

        wait_for(look, "a split")
        if number == 5:
            zones.kill_node(zones.leader_zone(name))

    try:
        source = Side(zones.start().url)
        name = source.create(1500, stream={"StreamEnabled": True, "StreamViewType": view})
        with Migrate(tmp_path, source, target) as migrate:
            with Load(source, name, 2000, seed) as load:
                words = name, "--quiet-seconds=1"
                run = killed_at_random(migrate, words, load, seed, kills, split)
            migrate("finish", name)
            run.ends_with(0)

        assert target.items(name) == load.expected == source.items(name)
        with contextlib.closing(boto3_streams(source.url)) as streams:
            stream = streams.describe_stream(StreamArn=source.describe(name)["LatestStreamArn"])
        assert len(stream["StreamDescription"]["Shards"]) >= 7
        if view == "OLD_IMAGE":
            with Migrate(tmp_path, target, source) as back:
                with Load(target, name, 2000, seed + 100) as load:
                    run = back.start("run", name, "--back")
                    run.wait_until_said("ready")
                back("finish", name)
            assert source.items(name) == load.expected
    finally:
        zones.end()
