"""The exit codes and refusals of `stator migrate`, between modelled services in virtual time."""

import pytest

from simulation.migration.migration_world import SimulatedMigration
from stator_node.cli.migration.actions import FAILED, NEEDS_DECISION, SAFE


@pytest.mark.parametrize("action", ["status", "finish", "forget"])
def test_an_action_without_a_migration_fails_and_records_none(action):
    world = SimulatedMigration()

    def story():
        assert world.perform(action) == FAILED

    world.play(story)

    assert world.has_said("the target knows no migration")
    assert not world.target.progress


def test_a_migration_is_called_safe_once_and_forgotten_only_when_no_run_is_at_work():
    world = SimulatedMigration()

    def story():
        world.fill(2)
        run = world.start("run", enable_stream=True)
        world.wait_until_ready()
        assert (world.perform("forget"), world.has_said("a run is at work")) == (FAILED, True)
        assert (world.perform("finish"), world.has_said(SAFE)) == (0, True)
        world.wait_for(lambda: run.code == 0, "the end of the run")

        world.said.clear()
        assert (world.perform("finish"), world.has_said(SAFE)) == (NEEDS_DECISION, False)
        assert (world.perform("forget"), world.progress) == (0, None)
        world.check_equal()

    world.play(story)
