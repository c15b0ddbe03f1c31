"""When a migration is safe to finish, against a model of DynamoDB in virtual time."""

from __future__ import annotations

import json
import zlib
from base64 import b64encode

import pytest

from simulation.migration.hard_service import key_of
from simulation.migration.hard_stream import DAY, Liberties, refusal
from simulation.migration.migration_world import SimulatedMigration
from stator_node.cli.migration import actions
from stator_node.cli.migration.actions import FAILED, NEEDS_DECISION, SAFE
from support.migration.modelled_migration import in_virtual_time, ready

NEVER = 10**9  # empty pages


@in_virtual_time
def test_an_item_that_an_open_shard_holds_back_is_added_by_finish(world):
    ready(world)
    world.put(1).empty_pages = NEVER

    assert world.perform("finish") == 0

    assert world.has_said("11 items compared: equal, 1 repaired")


@pytest.mark.parametrize("change", ["update", "delete"])
@in_virtual_time
def test_it_is_not_safe_while_an_open_shard_holds_a_change_back(world, change):
    ready(world)
    entry = world.put(0) if change == "update" else world.source.write(0, None)
    entry.empty_pages = 400

    assert world.perform("finish", wait_seconds=60) == FAILED
    assert world.has_said("of which 1 differ") and not world.has_said(SAFE)

    assert world.perform("finish") == 0


@in_virtual_time
def test_with_overwrite_finish_repairs_whatever_the_stream_holds_back(world):
    ready(world, overwrite=True)
    world.put(0).empty_pages = NEVER

    assert world.perform("finish", wait_seconds=60) == 0


@in_virtual_time
def test_finish_destroys_nothing_if_the_writers_have_moved_to_the_target_already(world):
    run = ready(world, quiet_seconds=1)
    world.target.write(0, None)
    world.target.write(1, key_of(1))
    written = dict(world.target.items)

    assert world.perform("finish", wait_seconds=60) == FAILED

    assert run.code == NEEDS_DECISION and world.has_said("2 differ")
    assert world.target.items == written


@in_virtual_time
def test_a_late_stream_does_not_fail_the_first_comparison(world):
    def write_once():
        if world.target.items and world.source.before.pop("Scan"):
            world.put(0).empty_pages = 300

    world.source.before["Scan"] = write_once

    assert ready(world).code is None
    world.check_equal()


@in_virtual_time
def test_it_is_safe_only_after_quiet_since_the_last_write_and_since_the_user_asked(world):
    ready(world, quiet_seconds=20)
    world.sleep(60)
    finish = world.start("finish")
    for _ in range(3):
        world.sleep(19)
        assert finish.code is None
        world.put(0)

    world.wait_for(lambda: finish.code == 0, "finish", 35)


@in_virtual_time
def test_a_second_finish_does_not_rest_on_the_comparison_of_the_first(world):
    ready(world)
    first = world.start("finish")
    world.source.before["Scan"] = lambda: setattr(world.source.liberties, "latency", 1)
    world.wait_for(lambda: sum("compared: equal" in each for each in world.said) == 2, "the proof")
    first.kill()
    world.put(1).empty_pages = NEVER

    assert world.perform("finish") == 0


@in_virtual_time
def test_the_run_ends_though_the_answer_to_its_last_save_is_lost(world):
    def lose_the_answer():
        if world.progress.finished_at is not None and world.target.after.pop("UpdateItem"):
            world.sleep(2)
            raise refusal("InternalServerError", 500)

    run = ready(world)
    world.target.after["UpdateItem"] = lose_the_answer
    assert world.perform("finish") == 0

    world.wait_for(lambda: run.code == 0, "the end of the run", 10)


@in_virtual_time
def test_a_late_expiry_does_not_delete_an_item_that_the_comparison_has_seen(world):
    world.source.has_expiry = True
    ready(world)
    item = world.source.items[0]
    expiry = world.source.write(0, None, by_service=True)
    expiry.readable_at += DAY
    world.source.write(0, item).empty_pages = NEVER

    def let_the_expiry_come():
        expiry.readable_at = 0

    world.source.before["Scan"] = let_the_expiry_come

    assert world.perform("finish") == 0
    assert world.progress.changes == 1


@in_virtual_time
def test_finish_outwaits_a_long_comparison_unless_it_is_given_a_limit(world, monkeypatch):
    monkeypatch.setattr(actions, "WAIT_SECONDS", 40)
    world.fill(100)
    world.source.enable_stream(1, "NEW_IMAGE")
    world.source.liberties.latency = 0.01
    world.start("run", read_units=1, workers=1, report_seconds=1000)
    world.wait_until_ready()
    assert world.perform("finish", wait_seconds=30) == FAILED
    began = world.threads.now

    assert world.perform("finish") == 0 and world.threads.now - began > 80


def as_version_1(world, shards):
    progress = world.progress
    names = "source", "target", "stream", "origin", "since", "changes", "last_write_at"
    members = {name: getattr(progress, name) for name in names}
    members["parts"] = [{"items": 10, "position": None, "is_done": True}]
    members["comparison"] = {"items": 10, "changed": 0, "examples": [], "is_complete": True}
    stored = b"\x01" + zlib.compress(json.dumps(members | {"shards": shards}).encode())
    world.target.progress["progress"] = {"B": b64encode(stored).decode()}


@in_virtual_time
def test_a_migration_with_progress_of_version_1_goes_on_where_it_was(world):
    run, stream = ready(world), world.source.stream
    world.put(0)
    stream.close(parent := stream.shard_of(0))
    last = world.put(0)
    world.sleep(5)
    run.kill()
    world.put(1)
    stream.close(child := stream.shard_of(0))
    world.put(1)
    read = {"read_until": last.at, "is_old": False, "is_skipping": False, "has_ended": False}
    position = {"sequence": str(last.sequence), "sequence_time": last.at}
    shards = {
        parent.name: read | {"parent": None, "has_ended": True},
        child.name: read | position | {"parent": parent.name},
        child.children[0].name: read | {"parent": child.name},
    }
    as_version_1(world, shards)
    records = stream.counts["records"]

    assert world.perform("run", finish=True) == 0

    assert stream.counts["records"] - records == 2 and not world.has_said("repaired")


@pytest.mark.parametrize("ahead", [-120, 120])
def test_the_lag_of_status_does_not_depend_on_the_difference_of_the_clocks(ahead):
    world = SimulatedMigration(source=Liberties(clock_ahead=ahead))

    def story():
        ready(world).kill()
        world.sleep(60)
        world.perform("status", output="json")

    world.play(story)

    assert 55 < json.loads(world.said[-1].partition(" ")[2])["Orders"]["lag_seconds"] < 70
