"""Whoever moves a table's items needs permissions on both ends."""

import pytest

from stator_core.features.access.authorization.required import ON_ITEMS
from support.access.required import TABLE, lookup_of, required
from support.table_bodies import REGION

JOB = "01700000000000-0123abcd"
LATEST = {"TargetTableName": "New", "UseLatestRestorableTime": True}
ON_TARGET = [f"{action} New" for action in ON_ITEMS]


@pytest.mark.parametrize("region, source", [(REGION, "Music"), ("us-west-1", "us-west-1:Music")])
def test_a_restore_needs_its_source_where_that_is_and_all_items_of_its_target(region, source):
    body = LATEST | {
        "SourceTableArn": TABLE.arn.replace(REGION, region),
        "SSESpecificationOverride": {},
    }

    found = required("RestoreTableToPointInTime", body, lookup_of(TABLE, has_regions=True))

    assert found == [*ON_TARGET, f"RestoreTableToPointInTime {source}"]


def test_stators_own_restore_needs_an_allow_of_its_own_unless_it_names_a_backup():
    backup = {"BackupArn": f"{TABLE.arn}/backup/{JOB}", "TargetTableName": "New"}

    assert "StatorRestore *" in required("StatorRestore", LATEST | {"SourceTableName": "Gone"})
    assert required("StatorRestore", backup) == [
        f"RestoreTableFromBackup Music/backup/{JOB}",
        *ON_TARGET,
        "[RestoreTableFromBackup New]",
        f"[StatorRestore Music/backup/{JOB}]",
        "[StatorRestore New]",
    ]


@pytest.mark.parametrize("prefix, folder", [(None, ""), ("may", "may/"), ("may/", "may/")])
def test_an_export_needs_the_folder_that_it_writes(prefix, folder):
    body = {"TableArn": TABLE.arn, "S3Bucket": "lake", "S3Prefix": prefix}

    assert required("ExportTableToPointInTime", body) == [
        "ExportTableToPointInTime Music",
        f"s3:PutObject arn:aws:s3:::lake/{folder}AWSDynamoDB/*",
    ]


def test_cancelling_an_import_counts_as_deleting_its_table():
    found = required("StatorCancelImport", {"ImportArn": f"{TABLE.arn}/import/{JOB}"})

    assert [each for each in found if not each.startswith("[")] == ["DeleteTable Music"]
