"""The listings of the archive leave out nothing that is missing or has failed."""

import pytest

from stator_node.cli.backups.listing import full_listing, pool_restore

TIME = "1970-01-01T00:00:00Z"
TABLE = {"TableName": "Music", "Source": "BACKUP", "Warning": "it is older"}


def test_an_archive_that_cannot_be_read_is_not_only_called_empty():
    text = full_listing({"Tables": [], "Backups": [], "Unreadable": ["a is damaged"]})

    assert text == "Nothing that can be restored was found.\ncannot be read: a is damaged\n"


def test_a_backup_that_lacks_items_is_listed_with_its_warning():
    whole = {"BackupName": "b", "TableName": "Music", "BackupCreationDateTime": 0, "BackupArn": "A"}
    backups = [whole, whole | {"BackupArn": "B", "Warning": "Items may be missing"}]

    text = full_listing({"Tables": [], "Backups": backups, "Unreadable": []})

    assert [line for line in text.splitlines() if ": " in line] == ["B: Items may be missing."]


@pytest.mark.parametrize(
    "status, table, row, verdict",
    [
        ("FEASIBLE", {}, "Music backup -", "can be restored"),
        (
            "FAILED",
            {"RestoreDateTime": 0, "Status": "FAILED", "Items": 1_200},
            f"Music backup {TIME} FAILED 1,200",
            "is not wholly restored: run this again to go on",
        ),
    ],
)
def test_a_pools_restore_ends_with_its_warnings_and_its_verdict(status, table, row, verdict):
    restore = {"Owner": "shop", "Status": status, "RestoreDateTime": 0, "Tables": [TABLE | table]}

    lines = pool_restore(restore | {"Records": {"users": 2}, "Warnings": ["No keys."]}).splitlines()

    assert lines[1].split() == row.split()
    assert lines[-4:] == [
        "With users: 2.",
        "Warning: Music: it is older.",
        "Warning: No keys.",
        f"The pool shop as of {TIME} {verdict}.",
    ]
