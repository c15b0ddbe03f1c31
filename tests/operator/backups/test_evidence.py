"""A schedule deletes a backup by what its pool says now."""

from stator_operator.backups.evidence import beyond_history, never_completed


def backup(status, reason="Any"):
    ended = {"type": "Succeeded", "status": status, "reason": reason}
    return {"status": {"backupArn": "a", "conditions": [ended]}}


def test_only_distinct_other_backups_fill_the_history():
    assert beyond_history(backup("True"), 2, ["b", "c"]).arn == "a"
    assert beyond_history(backup("True"), 2, ["a", "b", "b"]) is None


def test_a_backup_that_is_available_or_only_missing_has_not_failed():
    assert never_completed(backup("False"), is_available=False).arn == "a"
    assert never_completed(backup("False"), is_available=True) is None
    assert never_completed(backup("False", "BackupGone"), is_available=False) is None
