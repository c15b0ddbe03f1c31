"""When a backup is available, and when it is gone."""

import pytest

from stator_core.errors import BackupNotFoundException
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.requests import backup
from stator_core.model.tables.description import TableStatistics
from support.table_bodies import ACCOUNT, DAY, NOW, REGION, updated, with_two_indexes

TABLE = with_two_indexes()
OF_A_USER = backup.described(TABLE, TableStatistics(), "mine", NOW, "0000000a")


def found(described, now, whole_at=1):
    arn = described["BackupDetails"]["BackupArn"]
    point = RetainedPoint(
        backup.pin_name(arn), Moment("t", 1), 1, TABLE, {"backup": described}, whole_at
    )
    return backup.find({point.name: point}, arn, ACCOUNT, REGION, now)


@pytest.mark.parametrize("whole_at, status", [(0, "CREATING"), (1, "AVAILABLE")])
def test_it_is_available_only_when_the_store_has_all_of_it(whole_at, status):
    assert found(OF_A_USER, NOW, whole_at).summary()["BackupStatus"] == status


def test_only_the_backup_of_a_deletion_expires_and_not_a_second_early():
    of_a_deletion = backup.described_at_deletion(TABLE, TableStatistics(), NOW)

    assert found(OF_A_USER, NOW + 9_999 * DAY)["BackupName"] == "mine"
    assert found(of_a_deletion, NOW + 35 * DAY - 1).is_system
    with pytest.raises(BackupNotFoundException):
        found(of_a_deletion, NOW + 35 * DAY)


def test_the_name_of_its_object_never_changes():
    assert backup.pin_name("") == "backup-99aa06d3014798d86001c324468d497f"


def test_an_index_that_is_being_deleted_is_no_part_of_it():
    table = updated(TABLE, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-a"}}])

    assert [it["IndexName"] for it in backup.features_of(table)["GlobalSecondaryIndexes"]] == [
        "by-b"
    ]
