"""ExportTableToPointInTime: its members, its times, and the items that it selects.

AWS: API reference, ExportTableToPointInTime. Order of the refusals: members, table, type, prefix,
times, recovery. The words for a period of over a day, and times in texts, are UNCONFIRMED.
"""

from __future__ import annotations

import copy
import math
from typing import Final

from stator_core.clock import MILLISECONDS_MAX, milliseconds_of, stamp_at
from stator_core.errors import (
    InvalidExportTimeException,
    PointInTimeRecoveryUnavailableException,
    ValidationException,
)
from stator_core.features.backups.archive.timelines import Moment, Window
from stator_core.features.backups.requests import wholeness
from stator_core.features.backups.requests.members import invalid
from stator_core.features.backups.requests.recovery import required_window, why_unsure
from stator_core.features.backups.transfers.members import (
    PREFIX_CHARACTERS_MAX,
    collect_bucket,
    collect_token,
    known,
)
from stator_core.json_types import Members
from stator_core.model.replicas.lacking import lack_at
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import (
    ATTRIBUTE_MAP,
    DOUBLE,
    STRING,
    STRING_MAP,
    Structure,
    check,
)
from stator_core.requests.ranges import query, scan

PERIOD: Final = "IncrementalExportSpecification"
PREFIX_BYTES_MAX: Final = 948
PERIOD_MILLISECONDS_MIN: Final = 15 * 60_000
PERIOD_MILLISECONDS_MAX: Final = 24 * 3_600_000
SHAPE = Structure(
    "ExportTableToPointInTimeInput",
    {
        "TableArn": STRING,
        "ExportTime": DOUBLE,
        "ClientToken": STRING,
        "S3Bucket": STRING,
        "S3BucketOwner": STRING,
        "S3Prefix": STRING,
        "S3SseAlgorithm": STRING,
        "S3SseKmsKeyId": STRING,
        "ExportFormat": STRING,
        "ExportType": STRING,
        PERIOD: Structure(
            PERIOD, {"ExportFromTime": DOUBLE, "ExportToTime": DOUBLE, "ExportViewType": STRING}
        ),
        "FilterSpecification": Structure(
            "FilterSpecification",
            {
                "FilterExpression": STRING,
                "ProjectionExpression": STRING,
                "KeyConditionExpression": STRING,
                "ExpressionAttributeNames": STRING_MAP,
                "ExpressionAttributeValues": ATTRIBUTE_MAP,
            },
        ),
    },
)


class Selection:
    """Selects what a FilterSpecification keeps, as a Query or Scan with its members would."""

    def __init__(self, asked: Members, table: Table) -> None:
        body = {"TableName": table.name, **asked.get("FilterSpecification", {})}
        parse = query.parse if "KeyConditionExpression" in body else scan.parse
        try:
            body = copy.deepcopy(body)  # Parsing makes values canonical, and they are echoed.
        except RecursionError:
            raise invalid("Nesting Levels have exceeded supported limits") from None
        self._read = parse(body).bind(table)

    def of(self, key: bytes, item: Item) -> Item | None:
        read = self._read
        if not any(start <= key < end for start, end in read.ranges):
            return None
        if read.filter is not None and not read.filter.matches(item):
            return None
        return item if read.projection is None else read.projection.project(item)


def parse(body: Members) -> Members:
    """Return the request's members, checked as far as that is possible without the table."""
    check(body, SHAPE)
    asked: Members = known(body, SHAPE)
    violations = Violations()
    violations.require("tableArn", asked.get("TableArn"))
    collect_token(violations, asked)
    collect_bucket(violations, "s3Bucket", asked)
    violations.enum("s3SseAlgorithm", asked.get("S3SseAlgorithm"), ("AES256", "KMS"))
    violations.length("s3SseKmsKeyId", asked.get("S3SseKmsKeyId"), 1, 2048)
    violations.enum("exportFormat", asked.get("ExportFormat"), ("ION", "DYNAMODB_JSON"))
    violations.enum("exportType", asked.get("ExportType"), ("FULL_EXPORT", "INCREMENTAL_EXPORT"))
    violations.enum(
        "incrementalExportSpecification.exportViewType",
        asked.get(PERIOD, {}).get("ExportViewType"),
        ("NEW_AND_OLD_IMAGES", "NEW_IMAGE"),
    )
    violations.raise_any()
    if "S3SseKmsKeyId" in asked and asked.get("S3SseAlgorithm") != "KMS":
        raise invalid("KMS Key Id is not supported for this encryption type")
    if asked.get("FilterSpecification") == {}:
        raise invalid("Invalid FilterSpecification: The specification can not be empty")
    violations.length("s3Prefix", asked.get("S3Prefix"), 3, PREFIX_CHARACTERS_MAX)
    try:
        violations.raise_any()
    except ValidationException as error:
        raise invalid(str(error)) from None
    return asked


def description(asked: Members, table: Table, now: float) -> Members:
    """Check the request against the table, and return the ExportDescription.

    That lacks the ARN, the token and the status.
    """
    _check_type(asked)
    if len(asked.get("S3Prefix", "").encode()) > PREFIX_BYTES_MAX:
        raise invalid("S3 Prefix is too long")
    Selection(asked, table)
    shown = {"S3SseAlgorithm": "AES256", "ExportFormat": "DYNAMODB_JSON", **asked}
    created = math.floor(table.created) * 1000  # Some clients cut fractions off.
    if PERIOD in asked:
        defaults = {"ExportToTime": now, "ExportViewType": "NEW_AND_OLD_IMAGES"}
        shown[PERIOD] = defaults | asked[PERIOD]
        _check_period(shown[PERIOD], created, _milliseconds(now))
    elif not created <= _milliseconds(shown.setdefault("ExportTime", now)) <= _milliseconds(now):
        raise InvalidExportTimeException("Export Time is invalid")
    own = {"TableArn": table.arn, "TableId": table.table_id}
    warning = _checked_warning(asked, table, now)
    return {**shown, **own, "StartTime": now, "DestinationType": "S3", **warning}


def _checked_warning(asked: Members, table: Table, now: float) -> Members:
    """Refuse a full export of a part of the items. Incremental ones add up, whenever they end."""
    seconds = asked[PERIOD].get("ExportToTime", now) if PERIOD in asked else asked.get("ExportTime")
    if seconds is None:
        wholeness.check_now(table, PointInTimeRecoveryUnavailableException)
    elif PERIOD not in asked:
        wholeness.check_time(table, seconds, InvalidExportTimeException)
    return wholeness.warning(lack_at(table, now if seconds is None else seconds))


def needed(shown: Members, table: Table, window: Window | None) -> tuple[Moment, int]:
    """Return an export's moment, and the timestamp after which its changes count.

    That timestamp is 0 for a full export.
    """
    window = required_window(window, table.name)
    period = shown.get(PERIOD)
    first = _milliseconds(period["ExportFromTime"] if period else shown["ExportTime"])
    if first // 1000 < milliseconds_of(window.earliest) // 1000:
        raise InvalidExportTimeException(
            "Point in Time Recovery is not available for specified export time"
        )

    def before(milliseconds: int) -> int:
        if why := why_unsure(window, stamp_at(milliseconds) - 1, table.name):
            raise InvalidExportTimeException(why)
        return max(stamp_at(milliseconds) - 1, window.earliest)

    if not period:
        return Moment(window.timeline, before(first + 1)), 0
    end, since = before(_milliseconds(period["ExportToTime"])), before(first)
    # A write may have the window's very first timestamp, and belongs to a period that begins there.
    return Moment(window.timeline, end), since - 1 if since == stamp_at(first) else since


def _milliseconds(seconds: float) -> int:
    return round(min(max(seconds * 1000, -MILLISECONDS_MAX), MILLISECONDS_MAX))


def _check_type(asked: Members) -> None:
    export_type = asked.get("ExportType")
    if PERIOD not in asked:
        if export_type == "INCREMENTAL_EXPORT":
            raise invalid(
                "Incremental Export Specification expected when export type is set as "
                "Incremental Export"
            )
    elif export_type is None:
        raise invalid(
            "Export Type expected to be Incremental Export when incremental export specification "
            "is provided"
        )
    elif export_type == "FULL_EXPORT":
        raise invalid(
            "When Export Type is Full Export , Incremental Export Specification should not be "
            "provided"
        )
    elif "ExportFromTime" not in asked[PERIOD]:
        raise invalid("ExportFromTime must be provided in IncrementalExportSpecification")


def _check_period(period: Members, created: int, now: int) -> None:
    start, end = _milliseconds(period["ExportFromTime"]), _milliseconds(period["ExportToTime"])
    its = "Incremental export period"
    between = "Difference between export period from time and export period to time is"
    if start < created:
        why = f"{its} from time cannot be less than the table creation time : {start}"
    elif end > now:
        why = f"{its} to time cannot be greater than the current time : {end}"
    elif start >= end:
        why = f"{its} from time should not be greater or equal to incremental export period to time"
    elif end - start < PERIOD_MILLISECONDS_MIN:
        why = f"{between} less than 15 minutes"
    elif end - start > PERIOD_MILLISECONDS_MAX:
        why = f"{between} more than 24 hours"
    else:
        return
    raise InvalidExportTimeException(why)
