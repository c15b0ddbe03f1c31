"""A release's pool with every feature on is upgraded one process at a time, under a judged load.

What the release has acknowledged or begun is checked in a pool of both versions, and what that pool
has acknowledged is checked in the new one. `test_moving_record.py` has the older releases.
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
from cluster.whole_pool import Site, history_load, new_users
from cluster.zoned_pool import ZonedPool, key_file
from released.releases import WITH_SYSTEM_PARTITION, environment, latest_in_ci, start_as

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

RELEASED_SUBJECTS = (
    *(JobsAndBulkPut if each is Jobs else each for each in SUBJECTS),
    *(*TRIGGER_SUBJECTS, Cache, Vectors),
)


@pytest.mark.parametrize("release", latest_in_ci(WITH_SYSTEM_PARTITION))
def test_every_feature_holds_while_the_processes_are_replaced(release, tmp_path):
    with contextlib.ExitStack() as stack:
        site = Site(pool := ZonedPool(tmp_path), stack, RELEASED_SUBJECTS)
        site.switch_everything_on()
        pool.give("supervisor gateway", f"--pool-key={key_file(tmp_path / 'pool-key')}")
        for each in pool.pods:
            each.environment = {**each.environment, **environment(release)}
        stack.enter_context(pool).start()
        pool.wait_until_whole()
        site.prepare()
        first_node, *other_nodes = pool.nodes.values()
        first_gateway, last_gateway = pool.gateways.values()

        with (
            history_load(pool, site.key_of_the_load()) as history,
            new_users(pool.api, 0.2) as users,
        ):
            leader = pool.leader()
            (standby,) = (each for each in pool.supervisors.values() if each is not leader)
            site.spared_zone, site.next_lost_zone = ZONES[2], leader.zone
            site.change("released")
            upgrade(pool, first_gateway, first_node, standby, leader)
            users.first_success_since(time.monotonic())
            history.wait_for_success()
            site.all_subjects("check")

            site.next_lost_zone = None
            site.change("mixed")
            upgrade(pool, *other_nodes, last_gateway)
            history.wait_for_success()
            site.all_subjects("check")

        site.all_subjects("finish")
        pool.assert_no_traceback()


def upgrade(pool, *pods):
    for pod in pods:
        assert pod.stop() == 0, pod.written
        start_as(None, pod)
        pod.wait_until_ready()
        pool.wait_until_whole()
