"""The members that exports and imports share."""

from __future__ import annotations

import re
from typing import Any, Final

from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.backups.requests.members import invalid
from stator_core.json_types import Members
from stator_core.limits import TABLE_ARN_CHARACTERS_MAX
from stator_core.requests.members.constraints import TABLE_ARN, Violations, match_pattern
from stator_core.requests.members.shapes import List, Shape, Structure

PREFIX_CHARACTERS_MAX: Final = 1024
_BUCKET: Final = r"^[a-z0-9A-Z]+[\.\-\w]*[a-z0-9A-Z]+$"
# The model's pattern takes cubic time. This one matches the same.
_FASTER: Final = {_BUCKET: r"[a-z0-9A-Z][.\-\w]*[a-z0-9A-Z]"}


def known(value: Any, shape: Shape) -> Any:
    """Return a checked value without the members that its shape does not have."""
    if value and isinstance(shape, Structure):
        return {name: known(value[name], of) for name, of in shape.members.items() if name in value}
    if value and isinstance(shape, List):
        return [known(each, shape.of) for each in value]
    return value


def collect_pattern(violations: Violations, path: str, text: str | None, pattern: str) -> None:
    if text is not None and not re.fullmatch(_FASTER.get(pattern, pattern), text, re.ASCII):
        violations.add(path, text, match_pattern(pattern))


def collect_token(violations: Violations, body: Members) -> None:
    collect_pattern(violations, "clientToken", body.get("ClientToken"), r"^[^\$]+$")


def collect_bucket(violations: Violations, path: str, members: Members) -> None:
    bucket = members.get("S3Bucket")
    violations.require(path, bucket)
    violations.length(path, bucket, 0, 255)
    collect_pattern(violations, path, bucket, _BUCKET)
    collect_pattern(violations, f"{path}Owner", members.get("S3BucketOwner"), "[0-9]{12}")


def table_name_in(arn: str, account: str) -> str:
    """Return the table's name in the member TableArn, which does not accept a bare name."""
    violations = Violations()
    violations.length("tableArn", arn, 1, TABLE_ARN_CHARACTERS_MAX)
    violations.raise_any()
    if not arn.startswith("arn:") or arn.count(":") < 5:
        raise ValidationException(
            "One or more parameter values were invalid: tableArn is not a valid ARN"
        )
    match = TABLE_ARN.fullmatch(arn)
    if match is None:
        raise invalid("Table ARN is invalid.")
    if arn.split(":")[4] != account:
        raise AccessDeniedException("Access is denied")
    return match[1]
