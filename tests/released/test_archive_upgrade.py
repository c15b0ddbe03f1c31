"""One recovery window reaches through a rolling upgrade, from segments alone to bundles."""

import secrets
import time

import pytest

from cluster.archived import Archived
from cluster.zones import TABLE, ZONES
from released.deployments import Pool
from released.releases import SECOND
from released.test_side_by_side import upgrade
from support.blackbox import Stator


@pytest.mark.thorough
@pytest.mark.long
@pytest.mark.timeout(600)
def test_every_moment_of_the_upgrade_is_restored_from_the_store_alone(tmp_path):
    (tmp_path / "keys").write_text(secrets.token_hex(32))
    store = f"--archive={(tmp_path / 'archive').as_uri()}", f"--archive-keys={tmp_path}/keys"
    moments = []
    with Pool(tmp_path, time.time()) as pool:
        pool.pods.environment = pool.environment(SECOND)
        nodes = [pool.pods.start_node(zone, *store, awaited="/started") for zone in ZONES]
        supervisor = pool.pods.start_supervisor(*store)
        pool.steering.log, pool.server = supervisor.log, pool.pods.start_gateway()
        stator = Archived(pool.server, None)
        stator.make_table()
        pool.steer(lambda: [f"split {TABLE}"] if len(pool.steering.partitions()) < 2 else [])
        stator.recover()
        for process in (nodes[0], supervisor, *nodes[1:]):
            stator.write()
            moments.append(stator.moment())
            upgrade(pool, process, is_last=process is nodes[-1])
            if process is nodes[0]:
                pool.lead_from(ZONES[0])  # The old supervisor asks a new leader.
                stator.back_up()
        stator.back_up()
        stator.write()
        written, _ = stator.moment()
        window = lambda: stator.call("StatorDescribeArchive")["Tables"][0]
        stator.until(lambda: window()["LatestRestorableDateTime"] >= written, "the last write")
        assert list((tmp_path / "archive/bundles").glob("*/*"))

        (tmp_path / "heir").mkdir()
        server = Stator(tmp_path / "heir", *store)
        try:
            heir = Archived(server.start(), None)
            latest = lambda: heir.listed()["Tables"][0]["LatestRestorableDateTime"]
            heir.until(lambda: latest() >= written, "the idle partition's checkpoint")
            assert heir.restored("--table", TABLE) == stator.items
            for at, items in moments:
                assert heir.restored("--table", TABLE, "--time", at) == items
        finally:
            server.kill()
