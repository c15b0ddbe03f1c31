"""A Region with every kind of global table is restored under the flags that it had before."""

import json
import secrets

import pytest

from cluster.features.test_regions import Endpoint
from cluster.features.test_strong_tables import REGIONS
from support.blackbox import free_port, wait_for
from support.linked_regions import regions_flag, signed_for, wait_for_replicas
from support.table_bodies import attributes, keys

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(400)]

LOST, SECOND, THIRD = REGIONS
ITEM = {"pk": {"S": "kept"}}


def added(*regions):
    return [{"Create": {"RegionName": each}} for each in regions]


RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
STRONG = {"MultiRegionConsistency": "STRONG"}
WITNESS = {"GlobalTableWitnessUpdates": added(LOST)}
TABLES = {
    "Eventual": {"ReplicaUpdates": added(LOST)},
    "Strong": {"ReplicaUpdates": added(LOST, THIRD), **STRONG},
    "Witnessed": {"ReplicaUpdates": added(THIRD), **STRONG, **WITNESS},
}


class Region(Endpoint):
    def __init__(self, server, name):
        super().__init__(server)
        self.name = name

    def ask(self, operation, **body):
        return self.surely(operation, body, **signed_for(self.name))

    def until(self, text, operation, **body):
        def look():
            said = self.call(operation, body, **signed_for(self.name)).text.decode()
            return said if text in said else None

        return wait_for(look, text, 60)


def make_tables(source):
    plain = {"KeySchema": keys("pk"), "AttributeDefinitions": attributes(pk="S")}
    for name, update in TABLES.items():
        source.ask("CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST", **plain)
        wait_for_replicas(source, source.name, name, ())
        source.ask("UpdateTable", TableName=name, **update)
    for name, update in TABLES.items():
        others = [each["Create"]["RegionName"] for each in update["ReplicaUpdates"]]
        wait_for_replicas(source, source.name, name, others)
        source.ask("PutItem", TableName=name, Item=ITEM)


def test_the_tables_come_back_and_both_sides_say_that_they_are_apart(start_stator, tmp_path):
    regions, flags = regions_flag(*REGIONS), ["--strict", "--table-delay-seconds=0"]
    flags += ["--audit=table:audit", "--audit-data=writes", "--deduplicate-retries"]
    flags += [f"--archive={(tmp_path / 'archive').as_uri()}", f"--cache-port={free_port()}"]
    for name in ("archive-keys", "encryption-key", "pool-key"):
        (tmp_path / name).write_text(secrets.token_hex(32))
        flags.append(f"--{name}={tmp_path / name}")

    def start(name, folder, *more):
        server = start_stator(f"--region={name}", regions, *more, data=tmp_path / folder)
        return Region(server, name)

    lost, second, _ = start(LOST, "lost", *flags), start(SECOND, SECOND), start(THIRD, THIRD)
    make_tables(second)
    for name in ("Eventual", "Strong"):
        lost.until("kept", "Scan", TableName=name)
        lost.until("ENABLED", "UpdateContinuousBackups", TableName=name, **RECOVERY)
        backup = lost.ask("CreateBackup", TableName=name, BackupName=name)["BackupDetails"]
        lost.until("AVAILABLE", "DescribeBackup", BackupArn=backup["BackupArn"])
    lost.server.stop()

    new = start(LOST, "new", *flags)
    new.ask("StatorRestoreAll", DryRun=True, AllowEmpty=True)
    said = new.until("EndTime", "StatorRestoreAll", ClientToken="all", AllowEmpty=True)

    assert json.loads(said)["Restore"]["Status"] == "COMPLETED", said
    assert "without their replicas: Eventual." in said and "as plain tables: Strong." in said
    assert new.ask("ListTables")["TableNames"] == ["Eventual", "Strong", "audit"]
    for name in ("Eventual", "Strong"):
        assert new.ask("Scan", TableName=name)["Items"] == [ITEM]
        new.until("NotReplicated", "StatorDescribeReplication", TableName=name)
    for name in TABLES:
        second.until("ReplicaMissing", "StatorDescribeReplication", TableName=name)
        second.ask("PutItem", TableName=name, Item=ITEM)

    new.ask("DeleteTable", TableName="Eventual")
    new.until("ResourceNotFound", "DescribeTable", TableName="Eventual")
    second.ask("UpdateTable", TableName="Eventual", ReplicaUpdates=added(LOST))
    new.until("kept", "Scan", TableName="Eventual")
