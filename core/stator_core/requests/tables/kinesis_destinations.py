"""The four operations on a table's Kinesis destination: their requests, states and answers.

In: a request body, then the table's destinations. Out: the changed one, and the answer. At most one
of a table is not ended. Sending is the business of `features.triggers`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final, Literal

from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_core.model.tables.status import check_settable
from stator_core.model.tables.table import Table
from stator_core.records import Record
from stator_core.requests.members.constraints import Violations, path_name
from stator_core.requests.members.shapes import STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

Status = Literal["ENABLING", "ACTIVE", "UPDATING", "DISABLING", "DISABLED", "ENABLE_FAILED"]

ENABLE: Final = "EnableKinesisStreamingDestination"
DISABLE: Final = "DisableKinesisStreamingDestination"
UPDATE: Final = "UpdateKinesisStreamingDestination"
DESCRIBE: Final = "DescribeKinesisStreamingDestination"
OPERATIONS: Final = ENABLE, DISABLE, UPDATE, DESCRIBE
PRECISION: Final = "ApproximateCreationDateTimePrecision"
MILLISECOND, MICROSECOND = "MILLISECOND", "MICROSECOND"
LISTED_MAX: Final = 10  # Older ones that have ended are forgotten.
NOT_NOW: Final = "Table is not in a valid state to enable Kinesis Streaming Destination: "
_TO_ENABLE: Final = "EnableKinesisStreamingConfiguration"
_TO_UPDATE: Final = "UpdateKinesisStreamingConfiguration"
_STREAM_ARN: Final = re.compile(
    r"arn:aws[a-z-]*:kinesis:[a-z0-9-]{1,64}:\d{12}:stream/[\w.-]{1,128}", re.ASCII
)
_NAMES: Final = {"TableName": STRING, "StreamArn": STRING}
ENABLE_SHAPE = Structure(
    f"{ENABLE}Input", {**_NAMES, _TO_ENABLE: Structure(_TO_ENABLE, {PRECISION: STRING})}
)
DISABLE_SHAPE = Structure(f"{DISABLE}Input", ENABLE_SHAPE.members)
UPDATE_SHAPE = Structure(
    f"{UPDATE}Input", {**_NAMES, _TO_UPDATE: Structure(_TO_UPDATE, {PRECISION: STRING})}
)
DESCRIBE_SHAPE = Structure(f"{DESCRIBE}Input", {"TableName": STRING})


@dataclass(frozen=True, slots=True)
class Destination(Record):
    """A stored Kinesis destination. `uuid` is its trigger's, and new each time it is enabled."""

    stream_arn: str
    uuid: str
    status: Status
    precision: str | None = None  # as it was asked for
    description: str | None = None

    @property
    def has_ended(self) -> bool:
        return self.status in ("DISABLED", "ENABLE_FAILED")

    def shown(self) -> Members:
        members = {
            "StreamArn": self.stream_arn,
            "DestinationStatus": self.status,
            "DestinationStatusDescription": self.description,
            PRECISION: self.precision,
        }
        return {name: value for name, value in members.items() if value is not None}


@dataclass(frozen=True, slots=True)
class Change:
    """A request of Enable, Disable or Update."""

    operation: str
    table_name: str
    stream_arn: str
    precision: str | None

    def apply(self, table: Table, known: Sequence[Destination], uuid: str) -> Destination:
        """Return the changed destination, or a new one with `uuid`.

        Raises ValidationException or ResourceInUseException.
        """
        if not _STREAM_ARN.fullmatch(self.stream_arn):
            raise ValidationException(
                "One or more parameter values were invalid: StreamArn must have the form "
                f"arn:aws:kinesis:REGION:ACCOUNT:stream/NAME: {self.stream_arn}"
            )
        check_settable(table)
        if self.operation == ENABLE:
            self._check_none_is_on(known)
            return Destination(self.stream_arn, uuid, "ENABLING", self.precision)
        found = next((each for each in known if each.stream_arn == self.stream_arn), None)
        if self.operation == DISABLE:
            return replace(_active(found, "DISABLE"), status="DISABLING")
        return self._updated(table, found)

    def answer(self, changed: Destination) -> Members:
        answer: Members = {
            "TableName": self.table_name,
            "StreamArn": self.stream_arn,
            "DestinationStatus": changed.status,
        }
        if self.operation != DISABLE:
            member = _TO_ENABLE if self.operation == ENABLE else _TO_UPDATE
            answer[member] = {PRECISION: self.precision} if self.precision else {}
        return answer

    def _check_none_is_on(self, known: Sequence[Destination]) -> None:
        if (other := next((each for each in known if not each.has_ended), None)) is None:
            return
        if other.stream_arn == self.stream_arn:
            raise ValidationException(
                f"{NOT_NOW}{ENABLE} must be DISABLED or ENABLE_FAILED to perform ENABLE operation."
            )
        raise ValidationException(  # UNCONFIRMED
            f"{NOT_NOW}A table has one destination, and {other.stream_arn} is {other.status}."
        )

    def _updated(self, table: Table, found: Destination | None) -> Destination:
        if self.precision is None:
            raise ValidationException(
                "Streaming destination cannot be updated with given parameters: "
                f"{_TO_UPDATE} cannot be null or contain only null values"
            )
        if found is None:
            raise ValidationException(
                f"{NOT_NOW}No streaming destination with streamArn: {self.stream_arn} found for "
                f"table with tableName: {table.name}"
            )
        if self.precision == (_active(found, "UPDATE").precision or MILLISECOND):
            raise ValidationException(
                f"Invalid Request: Precision is already set to the desired value of "
                f"{self.precision} for tableId: {table.table_id}, kdsArn: {self.stream_arn}"
            )
        return replace(found, status="UPDATING", precision=self.precision)


def parse_change(operation: str, body: Members) -> Change:
    check(body, {ENABLE: ENABLE_SHAPE, DISABLE: DISABLE_SHAPE, UPDATE: UPDATE_SHAPE}[operation])
    table_name, stream_arn = read_table_name(body), body.get("StreamArn")
    member = _TO_UPDATE if operation == UPDATE else _TO_ENABLE
    precision = (body.get(member) or {}).get(PRECISION)
    violations = Violations()
    violations.require("streamArn", stream_arn)
    violations.length("streamArn", stream_arn, 37, 1024)
    path = f"{path_name(member)}.approximateCreationDateTimePrecision"
    violations.enum(path, precision, (MILLISECOND, MICROSECOND))
    violations.raise_any()
    return Change(operation, table_name, body["StreamArn"], precision)


def parse_describe(body: Members) -> str:
    """Check a DescribeKinesisStreamingDestination, and return the table's name."""
    check(body, DESCRIBE_SHAPE)
    return read_table_name(body)


def with_changed(known: Sequence[Destination], changed: Destination) -> list[Destination]:
    """Return the destinations to list, with the changed one first."""
    others = (each for each in known if each.stream_arn != changed.stream_arn)
    return [changed, *others][:LISTED_MAX]


def _active(found: Destination | None, verb: str) -> Destination:
    if found is None or found.status != "ACTIVE":
        raise ValidationException(
            f"{NOT_NOW}KinesisStreamingDestination must be ACTIVE to perform {verb} operation."
        )
    return found
