"""One of five nodes misses some changes, and is then the only copy left of a partition."""

import json
import os
import time

import pytest

from cluster import separate
from cluster.recoveries import PodsWithSpares, Recover, stator
from support.blackbox import free_port, surely, wait_for, wait_until_active
from support.table_bodies import create_body

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(300)]

# It is alone in its zone, so it has a replica of every partition.
SURVIVOR, SYSTEM, ITEMS = "zone-3", "stator:system", 100


class FiveNodes(PodsWithSpares):
    def __init__(self, folder):
        super().__init__(folder)
        (folder / "keys").write_text("ab" * 32)
        self.archive = f"--archive=file://{folder / 'archive'}", f"--archive-keys={folder / 'keys'}"
        self.ports |= {name: free_port() for name in ("zone-1-b", "zone-2-b")}

    def start(self):
        for name in self.ports:
            self.start_node(name, f"--zone={name[:6]}")
        self.start_supervisor(*self.archive)
        self.gateway = self.start_gateway()
        self.client = separate.client_of(self.gateway)
        separate.create_music(self.client)

    def start_node(self, zone, *options, awaited="/started"):
        options += (*self.archive, "--ttl-round-seconds=1")
        return super().start_node(zone, *options, awaited=awaited)

    def holders(self, table):
        folder = f"--folder={self._folder / 'steering'}"
        status = json.loads(stator("cluster", "status", folder, "--output=json"))
        (partition,) = (
            it for it in (status["system"], *status["partitions"]) if it["table"] == table
        )
        ids = {each["node_id"] for each in partition["replicas"]}
        id_of = lambda name: json.loads((self._folder / name / "NODE").read_text())["node_id"]
        return {name for name in self.ports if id_of(name) in ids}

    def lose(self, names):
        """End these nodes, and start the survivor. Returns the command."""
        for name in names:
            self.nodes[name].kill()
        self.start_node(SURVIVOR)
        return Recover(f"--endpoint-url={self.gateway.url}")

    def fill(self, **attributes):
        for number in range(ITEMS):
            item = {"pk": {"S": str(number)}, **attributes}
            surely(self.client.put_item, TableName="Music", Item=item)

    def count(self, table):
        return surely(self.client.scan, TableName=table, ConsistentRead=True)["Count"]


@pytest.fixture
def pool(tmp_path):
    pool = FiveNodes(tmp_path)
    try:
        pool.start()
        yield pool
    finally:
        pool.end()


def test_a_restore_that_had_ended_does_not_delete_its_table(pool, tmp_path):
    client = pool.client
    pool.fill()
    # New tables take turns between the two nodes of a zone. This one joins the control store.
    surely(client.create_table, **create_body(TableName="Other"))
    wait_until_active(client, "Other")
    made = surely(client.create_backup, TableName="Music", BackupName="backup")
    backup = {"BackupArn": made["BackupDetails"]["BackupArn"]}
    wait_for(lambda: "AVAILABLE" in str(client.describe_backup(**backup)) or None, "the backup")
    client.restore_table_from_backup(TargetTableName="Copy", **backup)
    time.sleep(0.1)  # The survivor has the job by then, and the table is CREATING for a second.
    pool.nodes[SURVIVOR].kill()
    wait_until_active(client, "Copy")
    surely(client.put_item, TableName="Copy", Item={"pk": {"S": "later"}})
    surely(client.update_table, TableName="Copy", DeletionProtectionEnabled=True)
    # Only the control store may have that yet. The next change ends once the partitions have both.
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    surely(client.update_table, TableName="Copy", StreamSpecification=stream)
    wait_until_active(client, "Copy")
    surely(client.delete_backup, **backup)
    wait_for(
        lambda: not any(files for *_, files in os.walk(tmp_path / "archive/data")) or None,
        "its removal",
    )

    lost = pool.holders(SYSTEM)
    assert pool.holders("Copy") != lost

    status = pool.recover(pool.lose(lost), pool.gateway)

    assert status["Scope"] == "POOL"
    time.sleep(5)
    shown = surely(client.describe_table, TableName="Copy")["Table"]
    assert (shown["TableStatus"], shown["DeletionProtectionEnabled"]) == ("ACTIVE", True)
    assert pool.count("Copy") == ITEMS + 1
    # The survivor has missed the backup's deletion, but the list comes from the archive.
    assert surely(client.list_backups)["BackupSummaries"] == []


def test_a_survivor_expires_nothing_by_a_time_to_live_that_was_switched_off(pool):
    def switch(is_on):
        wanted = {"Enabled": is_on, "AttributeName": "at"}
        surely(pool.client.update_time_to_live, TableName="Music", TimeToLiveSpecification=wanted)

    due = int(time.time()) + 15
    pool.fill(at={"N": str(due)})
    switch(True)
    time.sleep(2)
    pool.nodes[SURVIVOR].kill()
    switch(False)
    lost = pool.holders("Music")
    pool.supervisor.kill()

    recover = pool.lose(lost)

    confirmation = f"--confirm={recover.confirm()}"

    time.sleep(max(0, due - time.time()) + 4)
    waiting = recover.ask(confirmation)
    assert waiting["Scope"] == "TABLES" and "no supervisor" in waiting["Message"]
    pool.start_supervisor(*pool.archive)
    recover(confirmation)
    time.sleep(4)
    assert pool.count("Music") == ITEMS
