"""The members that backup requests share: their table, their times, their errors."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta

from stator_core.errors import TableNotFoundException, ValidationException
from stator_core.json_types import Members
from stator_core.limits import BACKUP_ARN_CHARACTERS_MAX, BACKUP_ARN_CHARACTERS_MIN
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations, path_name
from stator_core.times import time_text

LAST_SECOND = 253_402_300_799  # of the year 9999
_EPOCH = datetime.fromtimestamp(0, UTC)


def invalid(text: str) -> ValidationException:
    return ValidationException(f"Invalid Request: {text}")


def not_found(name: str) -> TableNotFoundException:
    return TableNotFoundException(f"Table not found: {name}")


def source_table(tables: Mapping[str, Table], name: str) -> Table:
    table = tables.get(name)
    if table is None or table.is_witness or table.shown_status == "CREATING":
        raise not_found(name)
    return table


def required_arn(body: Members, member: str) -> str:
    """Return the ARN of a backup or job, checking only its length. Raises ValidationException."""
    path, arn, violations = path_name(member), body.get(member), Violations()
    violations.require(path, arn)
    violations.length(path, arn, BACKUP_ARN_CHARACTERS_MIN, BACKUP_ARN_CHARACTERS_MAX)
    violations.raise_any()
    return str(arn)


def only(members: Members, *names: str) -> Members:
    return {name: members[name] for name in names if name in members}


def in_milliseconds(seconds: float) -> int:
    """Convert any number that a client may send as a time to milliseconds in the valid range."""
    return round(min(max(seconds, 0), LAST_SECOND) * 1000)


def shown_time(seconds: float) -> str:
    """Format a time for the text of an error. The form is UNCONFIRMED."""
    return time_text(_EPOCH + timedelta(milliseconds=in_milliseconds(seconds)), "milliseconds")
