"""ExportTableToPointInTime's refusals, and the stamps that its times mean."""

import pytest

from stator_core.clock import stamp_at
from stator_core.errors import DynamoDBError
from stator_core.features.backups.archive.timelines import Moment, Window
from stator_core.features.backups.transfers import export_table
from stator_core.features.backups.transfers.export_table import PERIOD
from stator_core.features.backups.transfers.members import table_name_in
from support.backups.file_rows import TABLE

WINDOW = Window("line", stamp_at(2_000_500), stamp_at(99_000_000), 35)
INVALID = "ValidationException: Invalid Request: "
TIME = "InvalidExportTimeException: "


def needed(members, window=WINDOW):
    asked = export_table.parse({"TableArn": TABLE.arn, "S3Bucket": "harbour"} | members)
    table_name_in(asked["TableArn"], "0" * 12)
    return export_table.needed(export_table.description(asked, TABLE, 100_000), TABLE, window)


def period(start, end=None):
    times = {"ExportFromTime": start, "ExportToTime": end}
    return {"ExportType": "INCREMENTAL_EXPORT", PERIOD: times}


@pytest.mark.parametrize(
    "members,said",
    [
        ({"TableArn": None}, "Value null at 'tableArn'"),
        ({"TableArn": "boats"}, "were invalid: tableArn is not a valid ARN"),
        ({"TableArn": f"{TABLE.arn}/index/abc"}, INVALID + "Table ARN is invalid."),
        ({"TableArn": TABLE.arn.replace("00:", "01:")}, "AccessDeniedException: Access is denied"),
        ({"S3Bucket": "../archive"}, "at 's3Bucket'"),
        ({"S3Bucket": "a" * 100_000 + "!"}, "2 validation errors"),
        ({"S3BucketOwner": "1"}, "at 's3BucketOwner'"),
        ({"ClientToken": "a$"}, "at 'clientToken'"),
        ({"ExportFormat": "CSV"}, "[ION, DYNAMODB_JSON]"),
        ({"S3SseKmsKeyId": "k"}, INVALID + "KMS Key Id is not supported for this encryption type"),
        ({"FilterSpecification": {}}, INVALID + "Invalid FilterSpecification: The specification"),
        ({"FilterSpecification": {"FilterExpression": "a ="}}, "Invalid FilterExpression"),
        ({"S3Prefix": "ab"}, INVALID + "1 validation error detected: Value 'ab' at 's3Prefix'"),
        ({"S3Prefix": "é" * 474 + "a"}, INVALID + "S3 Prefix is too long"),
        ({PERIOD: {}}, INVALID + "Export Type expected to be Incremental Export"),
        ({PERIOD: {}, "ExportType": "FULL_EXPORT"}, INVALID + "When Export Type is Full Export ,"),
        ({"ExportType": "INCREMENTAL_EXPORT"}, INVALID + "Incremental Export Specification exp"),
        (period(None), INVALID + "ExportFromTime must be provided"),
        ({"ExportTime": 999}, TIME + "Export Time is invalid"),
        ({"ExportTime": 1e308}, TIME + "Export Time is invalid"),
        ({"ExportTime": 1999}, TIME + "Point in Time Recovery is not available"),
        (period(1999, 5000), TIME + "Point in Time Recovery is not available"),
        (period(999), "less than the table creation time"),
        (period(3000, 100_001), "greater than the current time"),
        (period(3000, 3000), "should not be greater or equal"),
        (period(3000, 3899), "less than 15 minutes"),
        (period(3000), "more than 24 hours"),
    ],
)
def test_refusals(members, said):
    with pytest.raises(DynamoDBError) as refused:
        needed(members)

    assert said in f"{refused.value.name()}: {refused.value}"


def test_times_are_checked_before_recovery():
    with pytest.raises(DynamoDBError, match="Export Time is invalid"):
        needed({"ExportTime": 1}, None)
    with pytest.raises(DynamoDBError, match="recovery is not enabled for table 'boats'"):
        needed({}, None)


def test_the_earliest_time_in_whole_seconds_is_the_beginning_of_the_window():
    assert needed({"ExportTime": 2000}) == (Moment("line", WINDOW.earliest), 0)


def test_periods_in_a_row_leave_nothing_out_and_have_nothing_twice():
    (first, _), (_, since) = needed(period(3000, 3900)), needed(period(3900, 4800))

    assert first.stamp == since == stamp_at(3_900_000) - 1
