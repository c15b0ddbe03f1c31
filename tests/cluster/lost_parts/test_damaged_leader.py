"""One node misses 3,600 writes, the second is lost, and the third has a damaged file or item."""

import random
import shutil
import time

import pytest

from cluster.recoveries import Recover, kept_running, spare_nodes
from cluster.separate import ZONES
from cluster.subjects import create
from cluster.zoned_pool import ADMINISTRATOR, ZonedPool, key_file, until
from stator_node.engine.storage.rocksdb import RocksItemStore
from support.storage.damaged_files import flip

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]
HELD, MISSED = 400, 3_600


def item(number, size):
    return {"pk": {"S": str(number)}, "value": {"S": random.Random(number).randbytes(size).hex()}}


def flip_a_bit(folder):
    store = RocksItemStore(folder / "rocksdb")
    store.flush()
    store.compact(b"", b"\xff")
    store.close()
    # The log's files lack these, because their entries are long gone.
    values = [item(number, 8)["value"]["S"].encode() for number in range(20)]
    (path,) = (it for it in (folder / "rocksdb").glob("*.sst") if values[0] in it.read_bytes())
    flip(path, max(map(path.read_bytes().find, values)))  # behind a snapshot's first chunks


def spoil_items(folder):
    """As memory would have, before RocksDB made its own checksums."""
    store = RocksItemStore(folder / "rocksdb")
    entries = list(store.cursor("items", b"", b"\xff" * 9))[-2 * HELD : -HELD]
    assert len(entries) == HELD
    store.write([("items", key, value + b"!") for key, value in entries], sync=True)
    store.close()


@pytest.mark.parametrize(
    "damage, size, is_encrypted",
    [
        pytest.param(flip_a_bit, 150, False, id="a block, by items"),
        pytest.param(flip_a_bit, 800, False, id="a block, by files", marks=pytest.mark.thorough),
        pytest.param(spoil_items, 150, False, id="items, by items", marks=pytest.mark.thorough),
        pytest.param(spoil_items, 800, True, id="encrypted, by files", marks=pytest.mark.thorough),
    ],
)
def test_the_outdated_replica_stays_whole(damage, size, is_encrypted, tmp_path, monkeypatch):
    def put(numbers):
        for each in numbers:
            wanted = {"TableName": "Music", "Item": item(each, size)}
            until(lambda wanted=wanted: not pool.api.error("PutItem", **wanted), "a put")

    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ADMINISTRATOR[0])
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", ADMINISTRATOR[1])
    with ZonedPool(tmp_path, ZONES[:1], ZONES[:1]) as pool:
        spares = spare_nodes(pool)
        if is_encrypted:
            pool.give("node supervisor", f"--encryption-key={key_file(tmp_path / 'key')}")
        pool.start([pod for pod in pool.pods if pod not in spares])
        damaged, lost, outdated = pool.nodes.values()
        create(pool.api, "Music")
        put(range(HELD))
        pool.wait_until_whole()
        time.sleep(1)  # Followers apply the last write.
        outdated.kill()
        put(range(HELD, HELD + MISSED))
        lost.kill()
        shutil.rmtree(lost.data)
        damaged.kill()
        damage(damaged.data)

        pool.start([damaged, outdated])
        damaged.wait_until_it_says("the repair waits until")
        time.sleep(12)  # in which the leader tries several snapshots

        damaged.kill()
        gateway = pool.gateways[ZONES[0]]
        recover = Recover(f"--endpoint-url={gateway.url}")
        with kept_running(pool.supervisors[ZONES[0]], gateway):
            plan_id = recover.confirm()
            pool.start(spares)
            recover(f"--confirm={plan_id}")
        found = pool.api("Scan", TableName="Music", ConsistentRead=True)["Items"]
        assert sorted(found, key=lambda it: int(it["pk"]["S"])) == [
            item(number, size) for number in range(HELD)
        ]
        pool.assert_no_traceback()
