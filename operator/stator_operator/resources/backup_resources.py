"""Backup, ScheduledBackup, ScheduledExport, Restore, Rehearsal: what people ask of an archive."""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.backups.requests.restore_all import OWNER_PATTERN
from stator_core.features.backups.transfers.export_table import PREFIX_BYTES_MAX
from stator_core.model.tables.arn import DATED_TABLE_PATTERN
from stator_operator.resources.custom_resource import Column, Resource, condition
from stator_operator.resources.index_schema import (
    LOCAL_INDEXES,
    PROVISIONED_THROUGHPUT,
    RULES_BETWEEN_INDEXES,
    VECTOR_INDEXES,
    global_indexes,
    of_each,
    table_name,
)
from stator_operator.resources.schedule_schema import CRON_RULES, TIME_ZONE_RULE
from stator_operator.resources.schema import (
    POOL_REFERENCE_CHARACTERS_MAX,
    Boolean,
    Field,
    Integer,
    Rule,
    Structure,
    Text,
    matches,
    object_name,
    pool_reference,
    status_schema,
    stays_or_stays_away,
    unchangeable,
)
from stator_operator.resources.table_settings_schema import ON_DEMAND_THROUGHPUT, has_no_caps

HISTORY_MAX = 1_000
ARN_CHARACTERS_MAX = 1_024


def _time(description: str) -> Text:
    return Text(description, format="date-time")


def _status(fields: dict[str, Field]) -> Structure:
    return status_schema("How far it is.", fields)


TABLE_NAME = table_name("The tableName of a Table of this namespace.", unchangeable("tableName"))
_SCHEDULE: dict[str, Field] = {
    "tableName": TABLE_NAME,
    "schedule": Text(
        "When, in cron's five fields: `0 3 * * *` is every day at three.", 256, 1, rules=CRON_RULES
    ),
    "timeZone": Text(
        "The schedule's time zone, such as Europe/Berlin.",
        64,
        1,
        default="UTC",
        rules=(TIME_ZONE_RULE,),
    ),
    "suspend": Boolean("Whether no further run begins for now.", False),
    "immediate": Boolean("Whether the first run begins at once.", False),
}
_RUNS: dict[str, Field] = {
    "lastScheduleTime": _time("When the newest run was due."),
    "nextScheduleTime": _time("When the next one is."),
    "lastSuccessfulTime": _time("When a run last ended well."),
}
_TABLE_COLUMN = Column("Table", ".spec.tableName")
_STATUS_COLUMN = Column("Status", condition("Succeeded", "reason"))
_SCHEDULE_COLUMNS = (
    _TABLE_COLUMN,
    Column("Schedule", ".spec.schedule"),
    Column("Suspend", ".spec.suspend"),
    _STATUS_COLUMN,
    Column("Last Success", ".status.lastSuccessfulTime", "date"),
    Column("Next", ".status.nextScheduleTime"),
    Column("Time Zone", ".spec.timeZone", wide=True),
)

BACKUP = Resource(
    kind="Backup",
    plural="backups",
    short_name="bak",
    description="One backup of a table, in the archive of its pool.",
    spec=Structure(
        "The backup that is wanted.",
        {
            "tableName": TABLE_NAME,
            "deletionPolicy": Text(
                "What becomes of the backup in the store when this object is deleted.",
                values=("Retain", "Delete"),
                default="Retain",
            ),
        },
        required=("tableName",),
    ),
    status=_status(
        {
            "pool": Text("The StoragePool that has made it.", POOL_REFERENCE_CHARACTERS_MAX),
            "backupArn": Text("DynamoDB's BackupArn.", ARN_CHARACTERS_MAX),
            "time": _time("The moment that it holds."),
            "sizeBytes": Integer("DynamoDB's BackupSizeBytes.", 0),
        }
    ),
    columns=(
        _TABLE_COLUMN,
        _STATUS_COLUMN,
        Column("Time", ".status.time"),
        Column("Size", ".status.sizeBytes", "integer"),
        Column("Policy", ".spec.deletionPolicy", wide=True),
        Column("Arn", ".status.backupArn", wide=True),
    ),
    selectable=(".spec.tableName",),
)

SCHEDULED_BACKUP = Resource(
    kind="ScheduledBackup",
    plural="scheduledbackups",
    short_name="sbak",
    description="Makes Backups of a table on a schedule, and deletes the oldest.",
    spec=Structure(
        "The backups that are wanted.",
        {
            **_SCHEDULE,
            "history": Integer(
                "How many good backups are kept. Older ones are deleted, from the store too.",
                1,
                HISTORY_MAX,
                7,
            ),
        },
        required=("tableName", "schedule"),
    ),
    status=_status({**_RUNS, "lastBackup": object_name("The newest good Backup.")}),
    columns=_SCHEDULE_COLUMNS,
    selectable=(".spec.tableName",),
    # A schedule's Backups carry its name in a label.
    rules=(Rule("self.metadata.name.size() <= 63", "a schedule's name has at most 63 characters"),),
)

# No part of a prefix is empty or begins with a dot, so none is `.` or `..`.
_PREFIX_PART = "[-A-Za-z0-9_=][-A-Za-z0-9_=.]*"
_DESTINATION: dict[str, Field] = {
    "s3Bucket": Text(
        "A bucket of the archive's store. The StoragePool's allowedTargets must allow it.",
        255,
        3,
        "^[A-Za-z0-9][-A-Za-z0-9_.]*[A-Za-z0-9]$",
    ),
    "s3Prefix": Text(
        "The directory in that bucket, such as exports/orders. It may not lie in the archive.",
        PREFIX_BYTES_MAX,
        3,
        f"^{_PREFIX_PART}(/{_PREFIX_PART})*/?$",
    ),
    "exportFormat": Text(
        "The format of the files.", values=("DYNAMODB_JSON", "ION"), default="DYNAMODB_JSON"
    ),
}

SCHEDULED_EXPORT = Resource(
    kind="ScheduledExport",
    plural="scheduledexports",
    short_name="sexp",
    description="Exports a table in full, and then its changes on a schedule, without a gap.",
    spec=Structure(
        "The exports that are wanted. Another bucket, prefix or format begins with a full one.",
        {
            **_SCHEDULE,
            **_DESTINATION,
            "exportViewType": Text(
                "Which images of a changed item an incremental export has.",
                values=("NEW_AND_OLD_IMAGES", "NEW_IMAGE"),
                default="NEW_AND_OLD_IMAGES",
            ),
            "s3SseKmsKeyId": Text(
                "The KMS key with which S3 encrypts every object.", 2_048, 1, "^[A-Za-z0-9][!-~]*$"
            ),
        },
        required=("tableName", "schedule", "s3Bucket"),
    ),
    status=_status(
        {
            **_RUNS,
            "chain": Structure(
                "The newest full export, and the incremental ones that follow it.",
                {
                    **_DESTINATION,
                    "tableId": Text("The TableId of their table.", 64),
                    "fullExportManifest": Text("The key of the full one's manifest.", 1_024),
                    "exportedUntil": _time("They have all writes before this time."),
                },
            ),
            "lastExportArn": Text("The newest completed export.", ARN_CHARACTERS_MAX),
            "endedExports": Integer("How many exports have completed or failed.", 0),
            "failures": Integer("How many failed exports were repeated since a good one.", 0),
        }
    ),
    columns=(*_SCHEDULE_COLUMNS, Column("Exported Until", ".status.chain.exportedUntil")),
    selectable=(".spec.tableName",),
)

BACKUP_ARN_RULE = Rule(
    matches(f"^{DATED_TABLE_PATTERN}/backup/.+$"),
    "give a backup's whole ARN, as `kubectl stator backups` shows it",
)
_SOURCE = Structure(
    "What is restored.",
    {
        "backup": object_name("A Backup of this namespace."),
        "backupArn": Text(
            "A backup in the pool's store, of any cluster.",
            ARN_CHARACTERS_MAX,
            1,
            rules=(BACKUP_ARN_RULE,),
        ),
        "tableName": table_name("A table with point-in-time recovery, of any cluster."),
        "time": _time("The moment of that table. Without it, the latest."),
        "tableId": Text("Its TableId, where the store has several tables of that name.", 64, 1),
    },
    rules=(
        Rule(
            "[has(self.backup), has(self.backupArn), has(self.tableName)].exists_one(one, one)",
            "a source has one of backup, backupArn and tableName",
        ),
        Rule(
            "has(self.tableName) || !(has(self.time) || has(self.tableId))",
            "time and tableId go with tableName: a backup holds one moment",
        ),
    ),
)

_CAPS = replace(ON_DEMAND_THROUGHPUT, description="Caps in place of the source's.")
_KEPT = "Those of the source's {} indexes that are restored. An empty list: none."
_HAS_UNITS = "has(self.provisionedThroughput)"
_INDEX_HAS_UNITS = "has(index.provisionedThroughput)"
_MAY_BE_ON_DEMAND = (
    "self.?billingMode.orValue('') != 'PROVISIONED'"
    f" && !{_HAS_UNITS} && {of_each('globalSecondaryIndexes', 'index', f'!{_INDEX_HAS_UNITS}')}"
)
_MAY_BE_PROVISIONED = (
    "self.?billingMode.orValue('') != 'PAY_PER_REQUEST'"
    f" && size(self.?vectorIndexes.orValue([])) == 0 && ({has_no_caps('self')})"
    f" && {of_each('globalSecondaryIndexes', 'index', has_no_caps('index'))}"
)
OVERRIDE_RULES = (
    *RULES_BETWEEN_INDEXES,
    Rule(
        f"({_MAY_BE_ON_DEMAND}) || ({_MAY_BE_PROVISIONED})",
        "give either PROVISIONED and provisionedThroughput, or PAY_PER_REQUEST with its"
        " onDemandThroughput and vectorIndexes",
    ),
    Rule(
        "self.?billingMode.orValue('') != 'PROVISIONED'"
        f" || ({_HAS_UNITS} && {of_each('globalSecondaryIndexes', 'index', _INDEX_HAS_UNITS)})",
        "with PROVISIONED, give the table and each global index a provisionedThroughput",
    ),
)
# The dry run tells whether the overrides fit the source.
_OVERRIDES = Structure(
    "Where the new table differs from its source, in the words of a Table.",
    {
        "billingMode": Text("How capacity is counted.", values=("PAY_PER_REQUEST", "PROVISIONED")),
        "provisionedThroughput": PROVISIONED_THROUGHPUT,
        "onDemandThroughput": _CAPS,
        "localSecondaryIndexes": replace(
            LOCAL_INDEXES, description=_KEPT.format("local"), items_min=0
        ),
        "globalSecondaryIndexes": replace(
            global_indexes({"onDemandThroughput": _CAPS}),
            description=_KEPT.format("global"),
            items_min=0,
        ),
        "vectorIndexes": replace(VECTOR_INDEXES, description=_KEPT.format("vector")),
    },
    rules=(*OVERRIDE_RULES, unchangeable("overrides")),
)

_IS_ALL = "has(self.all) && self.all"
_UNCHANGED = ("source", "tableName", "time", "owner")


def _stays(member: str) -> str:
    return (
        f"(has(self.{member}) ? has(oldSelf.{member}) && self.{member} == oldSelf.{member}"
        f" : !has(oldSelf.{member}))"
    )


RESTORE = Resource(
    kind="Restore",
    plural="restores",
    short_name="rst",
    description="Makes a new Table from a backup or a moment of a table, or restores a whole pool.",
    spec=Structure(
        "The restore that is wanted.",
        {
            "all": Boolean(
                "Whether another pool is restored: its tables at one instant, and its account."
            ),
            "time": _time("With `all`: the instant. Without it, the latest."),
            "owner": Text(
                "With `all`: which pool, of several in the store.", 32, 32, OWNER_PATTERN
            ),
            "allowEmpty": Boolean(
                "With `all`: whether tables without recovery or a backup are made empty."
            ),
            "source": _SOURCE,
            "tableName": table_name("The name of the new table."),
            "pool": pool_reference(
                "The StoragePool of the new tables. Its archive has the source."
            ),
            "overrides": _OVERRIDES,
            "cancel": Boolean("Whether to give it up, and remove its unfinished table."),
        },
        required=("pool",),
        rules=(
            Rule(
                f"{_IS_ALL} ? !has(self.source) && !has(self.tableName) && !has(self.overrides)"
                " : has(self.source) && has(self.tableName)",
                "a restore has either source and tableName, or all: true without overrides",
            ),
            Rule(
                f"{_IS_ALL} || !(has(self.time) || has(self.owner))",
                "time and owner go with all: the time of one table is source.time",
            ),
            Rule(
                " && ".join(["self.pool == oldSelf.pool", *map(_stays, _UNCHANGED)]),
                "a restore cannot be changed, only cancelled",
            ),
            stays_or_stays_away("overrides", "overrides"),
        ),
    ),
    status=_status(
        {
            "time": _time("The moment that is restored."),
            "sourceTableId": Text("The TableId of the table that it comes from.", 64),
            "backupArn": Text("The backup that it comes from.", ARN_CHARACTERS_MAX),
            "percent": Integer("How much of it is done.", 0, 100),
            "items": Integer("How many items are written.", 0),
            "table": object_name("The Table that it has ended in."),
            "owner": Text("With `all`: the pool that it comes from.", 32),
            "tables": Integer("With `all`: how many tables it makes.", 0),
        }
    ),
    columns=(
        _TABLE_COLUMN,
        Column("Feasible", condition("Feasible", "status")),
        _STATUS_COLUMN,
        Column("Percent", ".status.percent", "integer"),
        Column("Items", ".status.items", "integer"),
        Column("Time", ".status.time", wide=True),
    ),
    selectable=(".spec.tableName",),
)

REHEARSAL = Resource(
    kind="Rehearsal",
    plural="rehearsals",
    short_name="reh",
    description="Restores a table into a scratch table on a schedule, and compares the two.",
    spec=Structure("The rehearsals that are wanted.", _SCHEDULE, ("tableName", "schedule")),
    status=_status(
        {
            **_RUNS,
            "running": Boolean("Whether the newest run is under way."),
            "seconds": Integer("How long the last run took.", 0),
            "items": Integer("How many items it restored.", 0),
            "sourceDigest": Text("The digest of the table in that run.", 128),
            "restoredDigest": Text("The digest of what was restored.", 128),
        }
    ),
    columns=(*_SCHEDULE_COLUMNS, Column("Seconds", ".status.seconds", "integer")),
    selectable=(".spec.tableName",),
)

BACKUP_RESOURCES = (BACKUP, SCHEDULED_BACKUP, SCHEDULED_EXPORT, RESTORE, REHEARSAL)
