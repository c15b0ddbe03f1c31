"""Specs of the archive and of the kinds that use it, with the API server's defaults filled in."""

ARCHIVE = {"url": "s3://archive/stator", "keysSecretName": "archive-keys"}
SCHEDULE = {
    "tableName": "Music",
    "schedule": "0 3 * * *",
    "timeZone": "UTC",
    "suspend": False,
    "immediate": False,
}
SPECS = {
    "Backup": {"tableName": "Music", "deletionPolicy": "Retain"},
    "ScheduledBackup": SCHEDULE | {"history": 2},
    "ScheduledExport": SCHEDULE
    | {"s3Bucket": "lake", "exportFormat": "DYNAMODB_JSON", "exportViewType": "NEW_AND_OLD_IMAGES"},
    "Restore": {"source": {"backup": "one"}, "tableName": "Again", "pool": "default"},
    "Rehearsal": SCHEDULE,
}


def body_of(kind, name="one", **spec):
    metadata = {"name": name, "namespace": "shop", "creationTimestamp": "2026-01-01T12:00:00Z"}
    head = {"apiVersion": "stator.dev/v1alpha1", "kind": kind}
    return head | {"metadata": metadata, "spec": SPECS[kind] | spec}
