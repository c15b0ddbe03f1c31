"""Real processes archive within R2's limits, also when an idle leader loses its way there."""

import secrets
import time

import pytest

from cluster.archived import Archived
from cluster.store_proxy import StoreProxy, let_pass
from cluster.zones import TABLE, ZONES
from released.deployments import Pool
from support.backups.store_limits import limited_store

pytestmark = [pytest.mark.long, pytest.mark.thorough]


@pytest.mark.timeout(300)
def test_the_node_is_named_unasked_and_the_restorable_time_goes_on(tmp_path):
    (tmp_path / "keys").write_text(secrets.token_hex(32))
    flags = "--archive=s3://archive", f"--archive-keys={tmp_path}/keys"
    flags += f"--store-credentials={tmp_path}", "--store-endpoint"
    with (
        limited_store("R2", tmp_path) as store,
        StoreProxy(store.server_port) as proxy,
        Pool(tmp_path, time.time()) as pool,
    ):
        for zone, way in zip(ZONES, (proxy, store, store), strict=True):
            pool.pods.start_node(zone, *flags, way.url, awaited="/started")
        pool.steering.log = pool.pods.start_supervisor(
            *flags, store.url, "--archive-interval=2"
        ).log
        pool.server = pool.pods.start_gateway()
        stator, status = Archived(pool.server, proxy), lambda: pool.pods.pool()["archive"]
        stator.make_table()
        pool.lead_from(ZONES[0])
        stator.recover()
        stator.back_up()
        stator.until(lambda: not (status()["trouble"] or status()["awaited"]), "the probe")
        time.sleep(6)  # The last bundles are written, and then the node is idle.

        proxy.before = lambda _: 503
        assert ZONES[0] in stator.until(lambda: status()["trouble"], "the problem")["message"]
        stator.write()
        written, _ = stator.moment()
        window = lambda: stator.call("StatorDescribeArchive")["Tables"][0]
        stator.until(lambda: window()["LatestRestorableDateTime"] >= written, "the last write")
        assert stator.restored("--table", TABLE) == stator.items

        proxy.before = let_pass
        stator.until(lambda: not status()["trouble"], "its end")
