"""StartBulkPutItems, DescribeBulkOperation, CancelBulkOperation and ListBulkOperations.

AWS: API reference, each of them. Everything here raises DynamoDBError.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from stator_core.errors import (
    AccessDeniedException,
    ResourceInUseException,
    ValidationException,
)
from stator_core.features.backups.requests.members import invalid, required_arn
from stator_core.features.backups.transfers.lookups import check_page, page
from stator_core.features.backups.transfers.members import (
    PREFIX_CHARACTERS_MAX,
    collect_bucket,
    collect_token,
    known,
)
from stator_core.json_types import Members
from stator_core.model.tables import status
from stator_core.model.tables.arn import DatedArn, parse_dated_arn
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, LONG, STRING, STRING_LIST, Structure, check
from stator_core.requests.tables.members import read_table_name

KIND: Final = "bulk"  # in its ARN
INPUT: Final = "InputS3Configuration"
OUTPUT: Final = "OutputS3Configuration"
ERROR: Final = "ERROR"
CONDITION_CHECK_FAILURE: Final = "CONDITION_CHECK_FAILURE"
WRITE_UNITS_MIN: Final = 1024
_PLACE: Final = dict.fromkeys(("S3BucketOwner", "S3Bucket", "S3KeyPrefix"), STRING)
START = Structure(
    "StartBulkPutItemsInput",
    {
        "ClientToken": STRING,
        INPUT: Structure(INPUT, {**_PLACE, "InputFormat": STRING, "InputCompressionType": STRING}),
        OUTPUT: Structure(
            OUTPUT,
            {
                **_PLACE,
                "S3SseAlgorithm": STRING,
                "S3SseKmsKeyId": STRING,
                "OutputType": STRING_LIST,
            },
        ),
        "TableName": STRING,
        "MaxWriteRequestUnits": LONG,
        "PerformanceTier": STRING,
    },
)
NAMED = Structure("DescribeBulkOperationInput", {"BulkOperationArn": STRING})
LIST = Structure("ListBulkOperationsInput", {"MaxResults": INTEGER, "NextToken": STRING})
_SUMMARY: Final = ("BulkOperationArn", "BulkOperationStatus", "StartTime", "EndTime")
_IN_USE: Final = "Attempt to change a resource which is still in use: "


def parse_start(body: Members) -> Members:
    """Check StartBulkPutItems, and return its members with the table's bare name and the tier."""
    check(body, START)
    asked: Members = known(body, START)
    asked["TableName"] = read_table_name(body)
    violations = Violations()
    collect_token(violations, asked)
    if (source := _collect_place(violations, "inputS3Configuration", asked.get(INPUT))) is not None:
        path = "inputS3Configuration.input"
        violations.require(f"{path}Format", source.get("InputFormat"))
        violations.enum(f"{path}Format", source.get("InputFormat"), ("ION", "DYNAMODB_JSON"))
        compression = source.get("InputCompressionType")
        violations.enum(f"{path}CompressionType", compression, ("ZSTD", "NONE", "GZIP"))
    path = "outputS3Configuration"
    if (output := _collect_place(violations, path, asked.get(OUTPUT))) is not None:
        violations.enum(f"{path}.s3SseAlgorithm", output.get("S3SseAlgorithm"), ("AES256", "KMS"))
        violations.length(f"{path}.s3SseKmsKeyId", output.get("S3SseKmsKeyId"), 1, 2048)
        violations.require(f"{path}.outputType", output.get("OutputType"))
        for number, kind in enumerate(output.get("OutputType", ()), 1):
            member = f"{path}.outputType.{number}.member"
            violations.require(member, kind)
            violations.enum(member, kind, (ERROR, CONDITION_CHECK_FAILURE))
    violations.range("maxWriteRequestUnits", asked.get("MaxWriteRequestUnits"), WRITE_UNITS_MIN)
    tier = asked.setdefault("PerformanceTier", "STANDARD")
    violations.enum("performanceTier", tier, ("STANDARD", "ACCELERATED"))
    violations.raise_any()
    if "S3SseKmsKeyId" in asked[OUTPUT] and asked[OUTPUT].get("S3SseAlgorithm") != "KMS":
        raise invalid("S3SseKmsKeyId needs the S3SseAlgorithm KMS")  # UNCONFIRMED
    return asked


def _collect_place(violations: Violations, path: str, place: Members | None) -> Members | None:
    violations.require(path, place)
    if place is not None:
        collect_bucket(violations, f"{path}.s3Bucket", place)
        violations.length(f"{path}.s3KeyPrefix", place.get("S3KeyPrefix"), 0, PREFIX_CHARACTERS_MAX)
    return place


def with_defaults(asked: Members, account: str) -> Members:
    """Fill in a request's defaults, so that two requests with one token can be compared."""
    place = {"S3BucketOwner": account, "S3KeyPrefix": ""}
    kinds = {"OutputType": sorted(set(asked[OUTPUT]["OutputType"]))}
    source = {**place, "InputCompressionType": "NONE", **asked[INPUT]}
    return {**asked, INPUT: source, OUTPUT: {**place, **asked[OUTPUT], **kinds}}


def checked_table(asked: Members, table: Table | None, busy: Iterable[str]) -> Table:
    """Return the table, or raise if it cannot take this bulk put.

    `busy` has the TableIds of the tables that have a bulk put under way.
    """
    if table is None or not table.is_served:
        raise status.not_found(asked["TableName"])
    if table.replication is not None:
        raise ValidationException("Bulk operations are not supported for tables with replicas")
    if table.vector_indexes and asked["PerformanceTier"] == "ACCELERATED":
        raise invalid(
            "The ACCELERATED PerformanceTier is not supported for tables with vector indexes"
        )
    if table.table_id in busy:
        raise ResourceInUseException(f"{_IN_USE}Table has ongoing bulk operations: {table.name}")
    if any(index.status == "CREATING" for index in table.indexes):
        raise ResourceInUseException(f"{_IN_USE}Table has ongoing index operations: {table.name}")
    return table


def description(asked: Members, table: Table, now: float) -> Members:
    """Return the BulkOperationDescription without its ARN, status and counts."""
    shown = {name: member for name, member in asked.items() if name != "TableName"}
    details = [{"TableName": table.name, "TableId": table.table_id}]
    return {"TableDetails": details, **shown, "StartTime": now}


def named_arn(body: Members, account: str) -> DatedArn:
    check(body, NAMED)
    arn = parse_dated_arn(required_arn(body, "BulkOperationArn"), KIND)
    if arn is None:
        raise status.bulk_operation_not_found(body["BulkOperationArn"])
    if arn.account != account:
        raise AccessDeniedException("Access is denied")
    return arn


def already_ended(ended_as: str) -> ValidationException:
    return ValidationException(f"The bulk operation is already in terminal state: {ended_as}")


def list_operations(body: Members, operations: Iterable[Members]) -> Members:
    check(body, LIST)
    size, token = body.get("MaxResults"), body.get("NextToken")
    check_page("maxResults", size, token, token_characters_min=1)
    placed = {each["BulkOperationArn"].rpartition("/")[2]: each for each in operations}
    return page("BulkOperationsSummaryList", placed, _SUMMARY, size, token)
