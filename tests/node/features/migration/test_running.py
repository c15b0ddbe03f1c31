"""How a run ends when its work or its saving fails."""

from simulation.migration.hard_stream import refusal
from stator_node.cli.migration.actions import FAILED
from support.migration.modelled_migration import in_virtual_time, ready


def deny():
    raise refusal("AccessDeniedException")


@in_virtual_time
def test_a_failure_names_its_table_is_kept_for_status_and_frees_the_lease(world):
    world.source.before["Scan"] = deny

    assert world.perform("run", enable_stream=True) == FAILED

    assert world.has_said("Orders: the source refuses Scan")
    assert world.target.progress["report"]["S"].startswith("failed: the source refuses Scan")
    assert "holder" not in world.target.progress


@in_virtual_time
def test_a_run_that_cannot_save_ends_before_its_lease_does(world):
    run = ready(world, workers=1)
    world.target.before["UpdateItem"] = deny

    world.wait_for(lambda: run.code == FAILED, "the failure", seconds=10)

    assert world.has_said("Orders: the target refuses UpdateItem")
