"""Objects with one mistake in a tag, a schedule or a restore, and words of their refusals."""

import table_specs
from resource_changes import an_object, table
from samples.sample_backups import SPECS

BOUNDS = {"minCapacity": 1, "maxCapacity": 9}
UNITS = {"readCapacityUnits": 1, "writeCapacityUnits": 1}


def scaled_at(text, **more):
    schedules = [{"name": "day", "schedule": text, "minCapacity": 2, **more}]
    return table_specs.rich() | {"autoScaling": {"read": BOUNDS | {"schedules": schedules}}}


def _with(kind, **members):
    return an_object(kind, SPECS[kind] | members)


def _table_with(**members):
    return table(table_specs.plain() | members)


MISTAKES = {
    "a tag has only letters": _table_with(tags=[{"key": "owners", "value": "ann, bob"}]),
    "Principal: Required": _table_with(resourcePolicy={"Statement": [{"Effect": "Deny"}]}),
    "give five fields": _with("ScheduledBackup", schedule="@daily"),
    "minute is 0 to 59": _with("ScheduledBackup", schedule="60 3 * * *"),
    "hour is 0 to 23": _with("ScheduledBackup", schedule="0 24 * * *"),
    "day of month is 1 to 31": _with("ScheduledBackup", schedule="0 3 0 * *"),
    "the month is 1 to 12": _with("ScheduledBackup", schedule="0 3 * 13 *"),
    "day of week is 0 to 7": _with("ScheduledBackup", schedule="0 3 * * ?"),
    "name a time zone": _with("ScheduledBackup", timeZone="+01:00"),
    "write cron(MINUTES": table(scaled_at("cron(0 8 * * *)")),
    "day of month is ?, 1 to 31": table(scaled_at("cron(0 8 32 * ? *)")),
    "day of week is ?, 1 to 7": table(scaled_at("cron(0 8 ? * 0 *)")),
    "year is 1970 to 2199": table(scaled_at("cron(0 8 ? * 1 27)")),
    "write ? for exactly one": table(scaled_at("cron(0 8 * * * *)")),
    "a backup's whole ARN": _with("Restore", source={"backupArn": "one"}),
    "give either PROVISIONED": _with(
        "Restore", overrides={"billingMode": "PAY_PER_REQUEST", "provisionedThroughput": UNITS}
    ),
    "with PROVISIONED, give the table": _with("Restore", overrides={"billingMode": "PROVISIONED"}),
}
