"""Real processes are upgraded under a judged load: from the latest release with a stop, and to a
release with one more format level by a roll, which can be rolled back until it is finalized.
"""

from __future__ import annotations

import contextlib
import shutil

import pytest

from cluster.cache_subjects import Cache
from cluster.features.test_regions import NOTES, Endpoint
from cluster.features.test_strong_tables import REGIONS, make_strong_table
from cluster.separate import ZONES
from cluster.subjects import ROWS, SUBJECTS, Jobs, JobsAndBulkPut, create, items
from cluster.trigger_subjects import TRIGGER_SUBJECTS
from cluster.vector_subjects import Vectors
from cluster.whole_pool import Site, history_load
from cluster.zoned_pool import ZonedPool, key_file, until
from released.releases import LATEST, environment, start_as
from stator_core.format_level import NEWEST
from stator_node.cli.cluster import NotDone
from stator_node.engine.storage.folder import read_format
from support import forked
from support.blackbox import ROOT, ServerFailed, free_port
from support.history_clients import Boto3ApiClient
from support.history_load import judged_load
from support.linked_regions import regions_flag

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

NEXT_LEVEL = environment(None, ROOT / "tests/support/next_level")
EVERY_SUBJECT = (
    *(JobsAndBulkPut if each is Jobs else each for each in SUBJECTS),
    *(*TRIGGER_SUBJECTS, Cache, Vectors),
)


def test_three_regions_with_a_strong_table_are_upgraded_one_by_one(
    start_stator, tmp_path, monkeypatch
):
    flag = regions_flag(*REGIONS)
    with monkeypatch.context() as released:
        released.setenv("PYTHONPATH", environment(LATEST)["PYTHONPATH"])
        first, second, third = servers = [
            start_stator(f"--region={at}", flag, f"--port={free_port()}", data=tmp_path / at)
            for at in REGIONS
        ]
    make_strong_table(first)
    endpoints = [Boto3ApiClient(each.url, ("any", "any")) for each in servers]
    read = NOTES | {"Key": {"pk": {"S": "among the old"}}, "ConsistentRead": True}

    def upgrade(server):
        assert server.stop() == 0
        assert "is migrated" in server.start().written

    with judged_load(endpoints, tmp_path, 1, table="Notes", pause_seconds=0.02) as load:
        load.wait_for_success(60, count=20)
        upgrade(first)
        Endpoint(second).put("among the old")
        assert Endpoint(first).call("GetItem", read).status == 503

        upgrade(second)
        assert "Item" in Endpoint(first).surely("GetItem", read)
        Endpoint(first).put("among the new")
        load.wait_for_success(60, count=20)
        upgrade(third)
        load.wait_for_success(60, count=20)

    final = Endpoint(first).surely("Scan", NOTES | {"ConsistentRead": True})["Items"]
    assert {"among the old", "among the new"} < {item["pk"]["S"] for item in final}
    for server in (second, third):
        assert Endpoint(server).surely("Scan", NOTES | {"ConsistentRead": True})["Items"] == final
    assert not any("Traceback" in each.written for each in servers)


@pytest.mark.thorough
def test_every_feature_of_a_pool_holds_through_the_stop_and_through_a_roll(tmp_path):
    with contextlib.ExitStack() as stack:
        site = Site(pool := ZonedPool(tmp_path), stack, EVERY_SUBJECT)
        site.switch_everything_on()
        pool.give("supervisor gateway", f"--pool-key={key_file(tmp_path / 'pool-key')}")
        for each in pool.pods:
            each.environment = {**each.environment, **environment(LATEST)}
        assert site.other.stop() == 0
        shutil.rmtree(site.other.folder / "data")
        start_as(LATEST, site.other)
        stack.enter_context(pool).start()
        pool.wait_until_whole()
        site.prepare()

        with history_load(pool, site.key_of_the_load()) as history:
            site.spared_zone, site.next_lost_zone = ZONES[2], pool.leader().zone
            site.change("released")
            for node in pool.nodes.values():
                key = f"--encryption-key={site.encryption_key}"
                checked = forked.run("upgrade", "check", f"--folder={node.data}", key)
                assert checked.returncode == 0, checked.stderr
            for each in (*pool.pods, site.other):
                each.kill()
            for each in (*pool.pods, site.other):
                start_as(None, each)
            for each in pool.pods:
                each.wait_until_ready()
            pool.wait_until_whole()
            assert pool.steer("status")["format_level"] == NEWEST
            history.wait_for_success()
            site.all_subjects("check")

            site.next_lost_zone = None
            site.change("migrated")
            restart(pool, pool.pods, NEXT_LEVEL)
            assert site.other.stop() == 0
            site.other.environment = NEXT_LEVEL
            site.other.start()
            history.wait_for_success()
            site.all_subjects("check")

        site.all_subjects("finish")
        pool.assert_no_traceback()


def test_a_pool_is_rolled_back_until_it_is_finalized(tmp_path):
    with ZonedPool(tmp_path, ZONES[:1], ZONES[:1]) as pool:
        pool.start()
        pool.wait_until_whole()
        create(pool.api, "Music")
        pool.api("PutItem", TableName="Music", Item=ROWS[0])
        node, *_, gateway = pool.pods
        levels = lambda: {read_format(each.data)["level"] for each in pool.nodes.values()}

        restart(pool, pool.pods, NEXT_LEVEL)
        restart(pool, [node, gateway], {})
        with pytest.raises(NotDone, match=r"gateway-\S+ runs an older release.*; node .* older"):
            pool.cluster("finalize")
        assert levels() == {pool.steer("status")["format_level"]} == {NEWEST}

        restart(pool, [node, gateway], NEXT_LEVEL)
        assert pool.steer("finalize")["FormatLevel"] == NEWEST + 1
        until(lambda: levels() == {NEWEST + 1}, "every directory has the level")
        assert items(pool.api, "Music") == ROWS[:1]
        with pytest.raises(ServerFailed, match=f"is at format level {NEWEST + 1}; "):
            restart(pool, [node], {})


def restart(pool, pods, variables):
    for pod in pods:
        assert pod.stop() == 0, pod.written
        pod.environment = {k: v for k, v in pod.environment.items() if k != "PYTHONPATH"}
        pod.environment |= variables
        pod.start().wait_until_ready()
        pool.wait_until_whole()
