"""Pages of backups skip none and repeat none."""

from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.backups.requests import backup, list_backups
from stator_core.model.tables.description import TableStatistics
from support.table_bodies import ACCOUNT, NOW, REGION, active, create_body


def made(name, table_name, second):
    table = active(create_body(TableName=table_name))
    described = backup.described(table, TableStatistics(), name, NOW + second, "00000000")
    return backup.Backup(RetainedPoint(name, Moment("t", 1), 1, table, {"backup": described}))


A, B, C, D = made("a", "Zoo", 0), made("b", "Art", 1), made("c", "Zoo", 1), made("d", "Art", 2)


def page(backups, **body):
    answer = list_backups.answer(body, backups, ACCOUNT, REGION)
    names = "".join(each["BackupName"] for each in answer["BackupSummaries"])
    return names, answer.get("LastEvaluatedBackupArn")


def test_a_page_goes_on_within_a_millisecond_though_its_start_was_deleted():
    assert page([D, C, B, A], Limit=2) == ("ab", B.arn)
    assert page([D, C, A], Limit=2, ExclusiveStartBackupArn=B.arn) == ("cd", None)


def test_a_range_of_time_includes_its_start_and_not_its_end():
    assert page([A, B, C, D], TimeRangeLowerBound=NOW + 1, TimeRangeUpperBound=NOW + 2)[0] == "bc"
