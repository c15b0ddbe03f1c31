"""The directories of a running pool are copied, and put back when archive and Region are ahead."""

import secrets
import shutil
import time
from contextlib import ExitStack

import pytest

from cluster.archived import Archived
from cluster.features.test_regions import EU, NOTES, US, Endpoint, link
from cluster.recoveries import Recover
from cluster.zoned_pool import until
from cluster.zones import TABLE, ZONES, Zones
from stator_core.times import time_text
from support.linked_regions import regions_flag

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(400)]

APART_SECONDS = 3


@pytest.fixture
def pools(tmp_path, start_stator):
    (tmp_path / "zones").mkdir()
    (tmp_path / "key").write_text(secrets.token_hex(32))
    regions, key = regions_flag(EU, US), f"--encryption-key={tmp_path / 'key'}"
    zones = Zones(tmp_path / "zones", f"--region={US}", regions, key)
    with ExitStack() as stack:
        stack.callback(lambda: print(zones.written[-6_000:]))
        stack.callback(zones.end)
        yield zones.start(), start_stator(f"--region={EU}", regions)


def copy(zones, *names):
    with zones.frozen(*names):
        time.sleep(0.1)  # until their threads stand still
        for zone in names:
            shutil.copytree(zones.node_folder(zone), zones.folder / zone)


def put_back(zones):
    assert zones.stop() == 0
    for zone in ZONES:
        shutil.rmtree(zones.node_folder(zone))
        (zones.folder / zone).rename(zones.node_folder(zone))


def start_and_recover(zones):
    """Return the name of the global table's copy."""
    zones.start_until("VolumeRewound: ")
    until(lambda: zones.written.count("VolumeRewound: ") == 2, "both older volumes")
    recover = Recover(f"--folder={zones.data}")
    warnings = " ".join(recover.plan()["Warnings"])
    assert "put back from copies" in warnings and "restore the pool from the archive" in warnings
    status = recover.finish()
    until(zones.is_ready, "the ready line")
    return f"Notes-recovered-{status['PlanId']}"


@pytest.mark.parametrize("moments", ["three moments", "one moment"])
def test_the_newest_copy_serves_and_later_writes_can_be_had_back(pools, moments):
    zones, (us, eu) = pools[0], map(Endpoint, pools)
    table = Archived(zones, None)
    table.make_table()
    table.recover()
    eu.create()
    link(eu, us)
    for names in [ZONES] if moments == "one moment" else zip(ZONES):
        table.write()
        time.sleep(APART_SECONDS)
        copy(zones, *names)
    copied = dict(table.items)
    us.put("from here", "1")
    eu.put("from there", "1")
    has_both = lambda at: at.surely("Scan", {"TableName": "Notes"})["Count"] == 2
    table.until(lambda: has_both(eu) and has_both(us), "both items in both Regions")
    table.write()
    time.sleep(1.1)  # A time is given in whole seconds.
    later_at, later = table.moment()
    backup = table.back_up()

    put_back(zones)
    if moments == "one moment":
        zones.start()
    else:
        assert start_and_recover(zones) in table.tables()
        refill = NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": US}}]}
        until(lambda: not eu.call("UpdateTable", refill).error, "the refill")
        until(lambda: not us.call("Scan", NOTES).error, "the new replica")

    zones.wait_until_whole()
    assert table.scan() == copied
    table.items = copied
    table.write()
    table.until(lambda: has_both(us), "the other Region's items")
    assert table.restored("--backup", table.back_up()) == table.items
    assert table.restored(f"--table={TABLE}", f"--time={time_text(later_at)}") == later
    assert table.restored("--backup", backup) == later
    assert ("VolumeRewound" in zones.written) == (moments == "three moments")
    assert "Traceback" not in zones.written and "its disk hangs" not in zones.written
