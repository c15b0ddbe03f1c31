"""A pool without a system partition is upgraded under load, with a kill while its record moves.

Afterwards the system partition has all that the supervisor's folder had, and the release is shut
out. STATOR_UPGRADE_SEEDS=N runs every order with a kill at each step, and at N random moments.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import random
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest
from botocore.exceptions import ClientError

from cluster import subjects
from cluster.separate import ZONES
from cluster.whole_pool import Site, history_load, new_tables, new_users
from cluster.zoned_pool import ADMINISTRATOR, ZonedPool, key_file, until
from cluster.zones import TABLE
from released import releases
from released.releases import FIRST, SECOND, WITHOUT_SYSTEM_PARTITION, start_as
from stator_node.cli.cluster import NotDone
from support.blackbox import ServerFailed

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(900)]

STEPS = {
    "moving": "is moved into the system partition",
    "moved": "the record has moved",
    "leading": "this supervisor leads, with epoch",
}
RANDOM_SECONDS_MAX = 1.0  # after the last process has started; the move is over by then
OF_FIRST = (subjects.Tables, subjects.Splits, subjects.IndexAndStream)
WITHOUT_OTHER_SERVERS = (
    *OF_FIRST,
    *(subjects.TableSettings, subjects.Account, subjects.Alarms, subjects.Scaling),
)


class Upgrade(NamedTuple):
    """`moment`: one of `STEPS`, or a seed."""

    release: str
    first: str
    victim: str
    moment: str | int
    has_everything: bool = False


def upgrades():
    yield Upgrade(SECOND, "nodes", "supervisor", "moving", has_everything=True)
    yield Upgrade(FIRST, "supervisor", "node", "moving")
    if seeds := os.environ.get("STATOR_UPGRADE_SEEDS"):
        moments = (*STEPS, *range(int(seeds)))
        every = itertools.product(
            WITHOUT_SYSTEM_PARTITION, ("nodes", "supervisor"), ("supervisor", "node"), moments
        )
        yield from itertools.starmap(Upgrade, every)


@pytest.mark.parametrize(
    "case",
    list(dict.fromkeys(upgrades())),
    ids=lambda it: "-".join(map(str, it)),
)
def test_the_record_moves_whole_and_the_release_is_shut_out(case, tmp_path):
    with contextlib.ExitStack() as stack:
        site = released_site(case, tmp_path, stack)
        pool, is_first = site.pool, case.release == FIRST
        original, standby, stale = pool.supervisors.values()
        early, late = pool.gateways.values()
        key = ADMINISTRATOR if is_first else site.key_of_the_load()
        changes = new_tables(pool.api, 5.0) if is_first else new_users(pool.api, 0.2)

        with history_load(pool, key) as history, changes:
            site.spared_zone = ZONES[2]
            site.change("released")
            pool_key = f"--pool-key={key_file(tmp_path / 'pool-key')}"
            for each in (original, standby, early, late):
                each.options.append(pool_key)
            upgrade(pool, early)
            roll(pool, case)
            changes.first_success_since(time.monotonic())
            site.all_subjects("check")  # Also through a gateway of the release, by the load.
            history.wait_for_success()
            upgrade(pool, late)

            # Another supervisor, which never saw that folder, has it all.
            start_as(None, standby)
            standby.wait_until_ready()
            original.kill()
            assert pool.leader() is standby
            site.all_subjects("check")
            site.change("upgraded")

            original.options.remove(pool_key)
            with contextlib.suppress(ServerFailed):
                start_as(case.release, original)
            until(original.has_ended, "the release refuses the folder")
            assert "Use the version that wrote" in original.written
            assert_refused_on_its_old_folder(pool, case.release, stale, standby)
            site.all_subjects("check")

        site.all_subjects("finish")
        pool.assert_no_traceback()


def released_site(case, folder, stack):
    """With one supervisor, that of the first zone."""
    some = OF_FIRST if case.release == FIRST else WITHOUT_OTHER_SERVERS
    pool = ZonedPool(folder, supervisors=ZONES)
    site = Site(pool, stack, subjects.SUBJECTS if case.has_everything else some)
    if case.has_everything:
        site.switch_everything_on()
    environment = releases.environment(case.release)
    for each in pool.pods:
        each.environment = {**each.environment, **environment}
    pods = *pool.nodes.values(), pool.supervisors[ZONES[0]], *pool.gateways.values()
    stack.enter_context(pool).start(pods)
    pool.wait_until_whole()
    site.prepare()
    return site


def stop(pool, pod):
    """A copy of the supervisor's folder, as the release left it, goes to the last zone."""
    assert pod.stop() == 0, pod.written
    if pod in pool.supervisors.values():
        shutil.copytree(pod.data, pool.supervisors[ZONES[2]].data)


def upgrade(pool, pod):
    stop(pool, pod)
    start_as(None, pod)
    pod.wait_until_ready()
    pool.wait_until_whole()


def roll(pool, case):
    """The record stays in the folder until the last process, whose start begins the move."""
    supervisor, nodes = pool.supervisors[ZONES[0]], list(pool.nodes.values())
    *others, last = (*nodes, supervisor) if case.first == "nodes" else (supervisor, *nodes)
    for each in others:
        upgrade(pool, each)
        assert pool.epoch() == 0
    chance = random.Random(str(case))
    victim = supervisor if case.victim == "supervisor" else chance.choice(nodes)
    has_started = threading.Event()

    def kill():
        if case.moment in STEPS:
            deadline = time.monotonic() + 60
            while STEPS[case.moment] not in supervisor.written:
                assert time.monotonic() < deadline, f"the log never says {STEPS[case.moment]!r}"
                time.sleep(0.0005)
        else:
            has_started.wait(60)
            time.sleep(chance.uniform(0, RANDOM_SECONDS_MAX))
        victim.process.kill()
        said = [step for step, words in STEPS.items() if words in supervisor.written]
        print(f"{victim.folder.name} is killed; the supervisor's steps by then: {said}")

    stop(pool, last)
    with ThreadPoolExecutor(1) as threads:
        killing = threads.submit(kill)
        with contextlib.suppress(ServerFailed):  # The kill may be quicker than the first probe.
            start_as(None, last)
        has_started.set()
        killing.result()
    victim.kill()
    if case.victim == "node" and case.moment in STEPS:
        until(pool.epoch, "the move ends without that node")
    victim.start()
    until(pool.epoch, "the move is confirmed")
    pool.wait_until_whole()


def assert_refused_on_its_old_folder(pool, release, stale, leader):
    """Also while no other supervisor runs. Gateways know its address."""

    def layout():
        status = pool.steer("status")
        members = lambda it: sorted(each["node_id"] for each in it["replicas"])
        known = [it for it in status["partitions"] if not it["table"].startswith("load-")]
        return [(it["partition_id"], it["table"], it["range"], members(it)) for it in known]

    before = layout()
    leader.kill()
    start_as(release, stale)
    stale.wait_until_ready()
    with contextlib.suppress(NotDone):  # It may take a later partition of that id for its own.
        pool.cluster("split", TABLE)
    led = lambda: [it for it in pool.steer("status")["partitions"] if it["leader"]]
    partition = until(led, "it hears of leaders")[0]
    follower = min({each["node_id"] for each in partition["replicas"]} - {partition["leader"]})
    with pytest.raises(NotDone, match="does not hand over"):
        pool.cluster("transfer", str(partition["partition_id"]), follower)
    with pytest.raises(ClientError, match="ServiceUnavailable"):
        pool.api.once("DeleteTable", TableName=TABLE)
    stale.kill()
    leader.start()
    pool.wait_until_whole()
    assert layout() == before
