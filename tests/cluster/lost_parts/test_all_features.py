"""The standing test that all features hold together: each zone in turn is lost with its disks.

What is acknowledged and checked is in `subjects.py`, where a new feature joins.
"""

from __future__ import annotations

import contextlib
import time

import pytest

from cluster.cache_subjects import Cache
from cluster.separate import ZONES
from cluster.subjects import SUBJECTS, Jobs, JobsAndBulkPut
from cluster.trigger_subjects import TRIGGER_SUBJECTS
from cluster.vector_subjects import Vectors
from cluster.whole_pool import Site, bank_load, held_by, history_load, new_users
from cluster.zoned_pool import ZonedPool, key_file


@pytest.mark.timeout(900)
def test_everything_acknowledged_survives_the_loss_of_each_zone(tmp_path):
    with contextlib.ExitStack() as stack:
        released = (JobsAndBulkPut if each is Jobs else each for each in SUBJECTS)
        subjects = (*released, *TRIGGER_SUBJECTS, Cache, Vectors)
        site = Site(pool := ZonedPool(tmp_path), stack, subjects)
        site.switch_everything_on()
        pool.give("supervisor gateway", f"--pool-key={key_file(tmp_path / 'pool-key')}")
        stack.enter_context(pool).start()
        pool.wait_until_whole()
        site.prepare()
        key = site.key_of_the_load()

        with (
            history_load(pool, key) as history,
            bank_load(pool, key) as bank,
            new_users(pool.api, pause=0.2) as users,
        ):
            left = list(ZONES)
            while left:
                # The leading supervisor's zone, as long as that is one which was not lost yet.
                leading = pool.leader().zone
                left.remove(zone := leading if leading in left else left[0])
                site.spared_zone = next(each for each in ZONES if each != zone)
                site.next_lost_zone, site.is_last_fault = zone, not left
                site.change(zone)
                with pool.zone_lost(zone):
                    seconds = users.first_success_since(time.monotonic())
                    print(f"{zone} is lost while {leading} leads: a new user after {seconds:.1f} s")
                    history.wait_for_success()
                    bank.wait_for_commits(3)
                    users.check()
                    site.all_subjects("check")
            site.all_subjects("check")

        site.all_subjects("finish")
        for node in pool.nodes.values():
            assert node.stop() == 0
            held = held_by(node, site.encryption_key)
            assert b"own-kept-zone-1" in held, "an alarm shows that the control records are read"
            assert [each for each in site.secrets if each.encode() in held] == []
        pool.assert_no_traceback()
