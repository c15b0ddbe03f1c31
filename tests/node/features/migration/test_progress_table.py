"""The lease that lets one run at a time write, against a model of DynamoDB in virtual time."""

import pytest

from simulation.migration.hard_service import TABLE
from stator_core.features.migration.failure import MigrationFailed, NeedsDecision
from stator_core.features.migration.progress import Progress
from stator_node.features.migration.progress_table import FINISH_SECONDS, Lease, ProgressItem
from support.migration.modelled_migration import endpoints, in_virtual_time

BEGUN, LATER = (Progress("old", "new", "stream", "scan", since, [], 0) for since in (1.0, 2.0))


def taken(world, seconds=6, say=lambda _: None):
    lease = Lease(ProgressItem(endpoints(world)[1], TABLE), seconds)
    lease.take(say)
    return lease


@in_virtual_time
def test_a_silent_run_is_replaced_after_its_own_lease_and_changes_nothing_more(world):
    old = taken(world)
    new = taken(world, seconds=1)
    assert 6 < world.threads.now < 7

    with pytest.raises(MigrationFailed, match="taken over"):
        old.save(BEGUN, "")
    old.release()

    assert new.save(None, "").progress() is None


@in_virtual_time
def test_a_run_that_saves_keeps_the_lease_and_one_that_releases_hands_it_over_at_once(world):
    old = taken(world)
    with pytest.raises(MigrationFailed, match="another run is at work"):
        taken(world, say=lambda _: old.save(None, ""))

    old.release()

    assert taken(world).is_held and world.threads.now < 1


@in_virtual_time
def test_writes_wait_for_a_renewal_in_the_last_third_of_the_lease(world):
    lease = taken(world)
    world.sleep(4.1)

    checked = world.threads.pool(1).submit(lease.check)
    world.sleep(1)
    assert not checked.done()
    lease.save(None, "")
    world.sleep(1)
    assert checked.done()


@pytest.mark.parametrize(
    "seconds, is_saved", [(FINISH_SECONDS - 2, True), (FINISH_SECONDS + 2, False)]
)
@in_virtual_time
def test_a_finish_that_was_killed_finishes_nothing_later(world, seconds, is_saved):
    lease = taken(world)
    lease.save(BEGUN, "")
    lease.item.ask_to_finish(True)
    world.sleep(seconds)

    assert lease.save_if_finish_is_asked(LATER, 0) == is_saved
    assert world.progress.since == (LATER if is_saved else BEGUN).since


@pytest.mark.parametrize("item", [{"beat": {"S": "1"}}, {"beat": {"N": "1.5"}}])
@in_virtual_time
def test_an_item_that_somebody_has_edited_is_refused(world, item):
    world.target.progress = item

    with pytest.raises(NeedsDecision, match="is damaged"):
        taken(world)
