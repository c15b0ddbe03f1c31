"""A restore takes the table or backup of the Region that its ARN names. Real processes."""

import os

import pytest

from stator_node.engine.object_store.keyring import make_keys
from support.access.access_policies import deny, document
from support.blackbox import wait_for
from support.global_tables.two_regions import ANN, HERE, THERE, arn_of, is_denied, two_regions

pytestmark = pytest.mark.long

RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
LATEST = {"UseLatestRestorableTime": True, "SSESpecificationOverride": {"Enabled": False}}
# Together they are more than one message takes.
THEIRS = [{"pk": {"S": f"{n:02}"}, "v": {"S": os.urandom(100_000).hex()}} for n in range(12)]


@pytest.fixture(scope="module")
def regions(tmp_path_factory):
    """Each has a table `orders` of its own. The other Region has three zones and encryption."""
    folder = tmp_path_factory.mktemp("regions")
    make_keys(folder / "key")
    with two_regions(folder, "--zones=3", f"--encryption-key={folder / 'key'}") as (here, there):
        for admin, items in (
            (here.admin[HERE], [{"pk": {"S": "ours"}}]),
            (there.admin[THERE], THEIRS),
        ):
            admin.create("orders")
            for item in items:
                admin.surely("PutItem", TableName="orders", Item=item)
            admin.surely("UpdateContinuousBackups", TableName="orders", **RECOVERY)
        yield here, there


def items_of(client, name):
    client.rested(name)
    found, page = [], {}
    while "Items" not in page or "LastEvaluatedKey" in page:
        page = client.surely("Scan", TableName=name, ExclusiveStartKey=page.get("LastEvaluatedKey"))
        found += page["Items"]
    return sorted(found, key=lambda each: each["pk"]["S"])


def backup_of(endpoint):
    made = endpoint.admin[THERE].surely("CreateBackup", TableName="orders", BackupName="one")
    return made["BackupDetails"]["BackupArn"]


@pytest.mark.parametrize("operation", ["RestoreTableFromBackup", "StatorRestore"])
def test_another_regions_backup_is_restored_here(regions, operation):
    here, there = regions
    admin, arn = here.admin[HERE], backup_of(there)

    admin.surely(operation, BackupArn=arn, TargetTableName=f"from-{operation}")

    assert items_of(admin, f"from-{operation}") == THEIRS
    assert admin.rested(f"from-{operation}")["TableArn"] == arn_of(HERE, f"from-{operation}")


@pytest.mark.parametrize("operation", ["RestoreTableToPointInTime", "StatorRestore"])
def test_another_regions_table_is_restored_here_and_not_its_namesake(regions, operation):
    here, there = regions
    admin, source = here.admin[HERE], arn_of(THERE, "orders")

    admin.surely(operation, SourceTableArn=source, TargetTableName=f"at-{operation}", **LATEST)

    assert items_of(admin, f"at-{operation}") == THEIRS
    points = there.server.folder / "data" / "archive" / "pins"
    wait_for(lambda: points.is_dir() and not list(points.rglob("region-*")), "the source's release")


def test_a_restore_from_another_region_goes_on_after_a_kill(tmp_path):
    with two_regions(tmp_path) as (here, there):
        there.admin[THERE].create("orders")
        for item in THEIRS:
            there.admin[THERE].surely("PutItem", TableName="orders", Item=item)
        here.admin[HERE].surely(
            "RestoreTableFromBackup", BackupArn=backup_of(there), TargetTableName="copy"
        )

        there.server.kill()
        here.server.kill()
        here.server.start()
        there.server.start()

        assert items_of(here.admin[HERE], "copy") == THEIRS


@pytest.mark.parametrize("region, name", [(THERE, "absent"), ("ap-south-1", "orders")])
def test_what_the_named_region_lacks_is_not_found(regions, region, name):
    admin, arn = regions[0].admin[HERE], arn_of(region, name)
    target = {"TargetTableName": "none"}

    point = admin("RestoreTableToPointInTime", SourceTableArn=arn, **target, **LATEST)
    backup = admin(
        "RestoreTableFromBackup", BackupArn=f"{arn}/backup/01700000000000-0123abcd", **target
    )

    assert point["Error"].startswith("TableNotFoundException")
    assert backup["Error"].startswith("BackupNotFoundException")


def test_the_policy_of_the_source_stops_a_restore_in_another_region(regions):
    here, there = regions
    arn = arn_of(THERE, "orders")
    policy = document(deny("dynamodb:RestoreTableToPointInTime", arn, Principal={"AWS": ANN}))
    there.admin[THERE].surely("PutResourcePolicy", ResourceArn=arn, Policy=policy)
    here.grant()

    asked = {"SourceTableArn": arn, "TargetTableName": "stolen", **LATEST}

    assert is_denied(here.ann[HERE]("RestoreTableToPointInTime", **asked))
