"""Backups, point-in-time recovery and restores, in one process and in three zones."""

from __future__ import annotations

import re

import pytest

from support import blackbox
from support.api.control_plane import UNITS, ControlPlane, attributes, index, keys

ON, OFF = ({"PointInTimeRecoveryEnabled": each} for each in (True, False))
INVALID = "ValidationException: Invalid Request: "
TABLE = "arn:aws:dynamodb:us-east-1:111122223333:table/absent"
ARN = f"{TABLE}/backup/01796117400250-5c1d90ae"
LATEST = {"TargetTableName": "never", "UseLatestRestorableTime": True}
ITEMS = [{"pk": {"S": "p"}, "sk": {"S": each}, "a": {"S": each}} for each in "xyz"]
GLOBAL, LOCAL = index("global", "a"), index("local", "pk", "a")
INDEXED = {
    "AttributeDefinitions": attributes(pk="S", sk="S", a="S"),
    "KeySchema": keys("pk", "sk"),
    "GlobalSecondaryIndexes": [GLOBAL],
    "LocalSecondaryIndexes": [LOCAL],
}


@pytest.fixture(scope="module")
def server(url_of_clock):
    made = ControlPlane(blackbox.boto3_client(url_of_clock), blackbox.Connection(url_of_clock))
    yield made
    made.delete_all()
    made.client.close()
    made.connection.close()


def filled(server, **members):
    name = server.create(**INDEXED, **members)
    for item in ITEMS:
        server.client.put_item(TableName=name, Item=item)
    return name


def back_up(server, name):
    return server.client.create_backup(TableName=name, BackupName="winter")["BackupDetails"]


def recovery(server, name, wanted=None):
    if wanted is None:
        answer = server.client.describe_continuous_backups(TableName=name)
    else:
        update = server.client.update_continuous_backups
        answer = update(TableName=name, PointInTimeRecoverySpecification=wanted)
    assert answer["ContinuousBackupsDescription"]["ContinuousBackupsStatus"] == "ENABLED"
    return answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]


def target(server):
    server.created.append(server.new_name())
    return server.created[-1]


def items_of(server, name):
    blackbox.wait_until_active(server.client, name)
    return server.client.scan(TableName=name, ConsistentRead=True)["Items"]


@pytest.mark.long
def test_a_backup_outlives_its_table_and_is_restored_with_its_indexes(server):
    client, stream = server.client, {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    name = filled(server, StreamSpecification=stream, Tags=[{"Key": "k", "Value": "v"}])
    source, made, copy = server.describe(name), back_up(server, name), target(server)
    arn = made["BackupArn"]
    assert re.fullmatch(source["TableArn"] + r"/backup/0\d{13}-[0-9a-f]{8}", arn)
    assert (made["BackupStatus"], made["BackupType"]) == ("CREATING", "USER")
    client.put_item(TableName=name, Item=ITEMS[0] | {"sk": {"S": "later"}})
    client.delete_table(TableName=name)
    server.gone(name)

    def whole():
        found = client.describe_backup(BackupArn=arn)["BackupDescription"]
        return None if found["BackupDetails"]["BackupStatus"] == "CREATING" else found

    shown = blackbox.wait_for(whole, "the backup")
    no_units = {"ProvisionedThroughput": dict.fromkeys(UNITS, 0)}
    assert shown["BackupDetails"] == made | {"BackupStatus": "AVAILABLE"}
    assert shown["SourceTableDetails"]["TableId"] == source["TableId"]
    assert shown["SourceTableFeatureDetails"] == {
        "GlobalSecondaryIndexes": [GLOBAL | no_units],
        "LocalSecondaryIndexes": [LOCAL],
        "StreamDescription": stream,
    }

    begun = client.restore_table_from_backup(BackupArn=arn, TargetTableName=copy)
    assert begun["TableDescription"]["RestoreSummary"] == {
        "SourceTableArn": source["TableArn"],
        "SourceBackupArn": arn,
        "RestoreDateTime": made["BackupCreationDateTime"],
        "RestoreInProgress": True,
    }
    assert items_of(server, copy) == ITEMS
    for each in ("global", "local"):
        assert client.scan(TableName=copy, IndexName=each)["Count"] == len(ITEMS)
    restored = server.describe(copy)
    assert not {"RestoreSummary", "StreamSpecification"} & set(restored)
    assert client.list_tags_of_resource(ResourceArn=restored["TableArn"])["Tags"] == []

    deleted = client.delete_backup(BackupArn=arn)["BackupDescription"]
    assert deleted["BackupDetails"]["BackupStatus"] == "DELETED"
    assert server.refusal("DeleteBackup", BackupArn=arn).startswith("BackupNotFoundException")
    assert client.list_backups(TableName=name, BackupType="ALL")["BackupSummaries"] == []


@pytest.mark.long
def test_a_table_is_restored_to_its_times_and_from_its_system_backup(server, clock):
    client, name = server.client, filled(server)
    earliest = recovery(server, name, ON)["EarliestRestorableDateTime"]
    for item in ITEMS[:2]:
        between = clock(2) - 1
        client.delete_item(TableName=name, Key={"pk": item["pk"], "sk": item["sk"]})
    now = clock(0)

    def has_all():
        return recovery(server, name)["LatestRestorableDateTime"].timestamp() > now or None

    blackbox.wait_for(has_all, "the writes in the archive")
    copies = [target(server) for _ in range(4)]
    times = {"RestoreDateTime": earliest}, {"RestoreDateTime": between}, LATEST
    for copy, when in zip(copies, times, strict=False):
        asked = when | {"SourceTableName": name, "TargetTableName": copy}
        client.restore_table_to_point_in_time(**asked)
    client.put_item(TableName=name, Item=ITEMS[0])
    client.delete_table(TableName=name)
    server.gone(name)

    assert client.list_backups(TableName=name)["BackupSummaries"] == []
    (last,) = client.list_backups(TableName=name, BackupType="SYSTEM")["BackupSummaries"]
    arn = last["BackupArn"]
    assert (last["BackupName"], arn[-9:]) == (f"{name}$DeletedTableBackup", "-00000000")
    assert server.refusal("DeleteBackup", BackupArn=arn).startswith(
        f"{INVALID}User is not allowed to delete the system backup with arn {arn}. It will"
    )
    client.restore_table_from_backup(BackupArn=arn, TargetTableName=copies[3])
    assert [items_of(server, copy) for copy in copies] == [ITEMS, ITEMS[1:], ITEMS[2:], ITEMS[::2]]
    assert recovery(server, copies[0]) == {"PointInTimeRecoveryStatus": "DISABLED"}


def test_recovery_is_switched_and_a_restore_is_checked_in_order(server):
    name = server.create()

    def refusal(at, **more):
        names = {"SourceTableName": name, "TargetTableName": name}
        return server.refusal("RestoreTableToPointInTime", **names, RestoreDateTime=at, **more)

    first = recovery(server, name, ON)
    second = recovery(server, server.describe(name)["TableArn"], ON | {"RecoveryPeriodInDays": 7})
    assert (first["RecoveryPeriodInDays"], second["RecoveryPeriodInDays"]) == (35, 7)
    assert first["EarliestRestorableDateTime"] == second["EarliestRestorableDateTime"]
    earliest = first["EarliestRestorableDateTime"].timestamp()
    assert earliest.is_integer()
    for at in (earliest - 1, earliest + 3600, -1e308, 1e308):
        assert refusal(at).startswith("InvalidRestoreTimeException: RestoreDateTime '")
    assert refusal(earliest, BillingModeOverride="PROVISIONED").startswith(INVALID + "Must over")
    assert refusal(earliest) == f"TableAlreadyExistsException: Table already exists: {name}"
    assert recovery(server, name, OFF) == {"PointInTimeRecoveryStatus": "DISABLED"}
    assert refusal(0) == (
        "PointInTimeRecoveryUnavailableException: Point in time recovery is not enabled for table "
        f"'{name}'"
    )


def test_backups_are_listed_oldest_first_in_pages(server, clock):
    name, arns = server.create(), []
    for _ in range(3):
        clock(0.01)
        arns.append(back_up(server, name)["BackupArn"])
    times = [int(arn[-23:-9]) / 1000 for arn in arns]

    def page(**members):
        body = server.connection.call("ListBackups", {"TableName": name, **members}).body
        return [e["BackupArn"] for e in body["BackupSummaries"]], body.get("LastEvaluatedBackupArn")

    assert page(Limit=3) == (arns, None)
    assert page(Limit=2) == (arns[:2], arns[1])
    assert page(TimeRangeLowerBound=times[1], TimeRangeUpperBound=times[2]) == ([arns[1]], None)
    server.client.delete_backup(BackupArn=arns[1])
    assert page(ExclusiveStartBackupArn=arns[1]) == (arns[2:], None)
    assert page(TableName="absent") == page(BackupType="AWS_BACKUP") == ([], None)


def switch(wanted):
    return {"TableName": "absent", "PointInTimeRecoverySpecification": wanted}


NO_TABLE = "TableNotFoundException: Table not found: absent"
START, SOURCE = "ExclusiveStartBackupArn", {"SourceTableName": "absent"}
BAD_ARNS = [
    ({}, "Value null at 'backupArn'"),
    ({"BackupArn": "short"}, "length greater than or equal to 37"),
    ({"BackupArn": TABLE}, "ValidationException: Invalid Backup ARN"),
    ({"BackupArn": ARN.replace("absent", "ab")}, "ValidationException: Invalid Backup ARN"),
    ({"BackupArn": ARN[:-1]}, INVALID + "BackupArn is not valid"),
    ({"BackupArn": ARN.replace("us-east", "xx-moon")}, INVALID + "BackupArn is not valid"),
    ({"BackupArn": ARN.replace("dynamodb", "s3")}, INVALID + "BackupArn is not valid"),
    ({"BackupArn": ARN.replace("1111", "9999")}, "AccessDeniedException: Access is denied"),
    ({"BackupArn": ARN}, f"BackupNotFoundException: Backup not found: {ARN}"),
]
REFUSALS = {
    "CreateBackup": [
        ({}, "The parameter 'TableName' is required but was not present in the request"),
        ({"TableName": "absent"}, "Value null at 'backupName'"),
        ({"TableName": "absent", "BackupName": "a b"}, "regular expression pattern"),
        ({"TableName": TABLE, "BackupName": "abc"}, NO_TABLE),
    ],
    "DescribeBackup": BAD_ARNS,
    "DeleteBackup": BAD_ARNS,
    "RestoreTableFromBackup": [(b | {"TargetTableName": "never"}, text) for b, text in BAD_ARNS],
    "ListBackups": [
        ({"BackupType": "user"}, "[ALL, AWS_BACKUP, USER, SYSTEM]"),
        ({"Limit": 101}, "less than or equal to 100"),
        ({"TimeRangeLowerBound": 2, "TimeRangeUpperBound": 1}, "Time range lower bound must be"),
        ({START: ARN.replace("us-east", "eu-west")}, f"{START} does not match the region"),
    ],
    "DescribeContinuousBackups": [({"TableName": "absent"}, NO_TABLE)],
    "UpdateContinuousBackups": [
        (switch(None), "Value null at 'pointInTimeRecoverySpecification'"),
        (switch({}), "Value null at 'pointInTimeRecoverySpecification.pointInTimeRecoveryEnabled'"),
        (switch(ON | {"RecoveryPeriodInDays": 36}), "less than or equal to 35"),
        (switch(OFF | {"RecoveryPeriodInDays": 1}), INVALID + "Cannot specify RecoveryPeriodIn"),
        (switch(ON), NO_TABLE),
    ],
    "RestoreTableToPointInTime": [
        (SOURCE, "Value null at 'targetTableName'"),
        (LATEST, INVALID + "Must provide exactly one of: sourceTableArn, sourceTableName"),
        (LATEST | SOURCE | {"SourceTableArn": TABLE}, INVALID + "Must provide exactly one of"),
        (LATEST | SOURCE | {"RestoreDateTime": 0}, INVALID + "Both RestoreDateTime and"),
        (LATEST | SOURCE | {"UseLatestRestorableTime": False}, INVALID + "Either one of"),
        (LATEST | SOURCE | {"GlobalSecondaryIndexOverride": [None]}, "3 validation errors"),
        (LATEST | {"SourceTableArn": TABLE.replace("us-", "sa-")}, "for cross-region restores"),
        (LATEST | {"SourceTableArn": TABLE}, NO_TABLE),
    ],
}


@pytest.mark.parametrize("operation", REFUSALS)
def test_a_wrong_request_is_refused_in_dynamodbs_words(control, operation):
    for body, text in REFUSALS[operation]:
        assert text in control.refusal(operation, **body)
