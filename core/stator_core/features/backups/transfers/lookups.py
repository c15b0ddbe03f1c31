"""DescribeExport, DescribeImport, ListExports and ListImports. AWS: API reference, each of them.

A NextToken is the place of a page's last entry, with a checksum.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Final

from xxhash import xxh3_64_digest

from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.backups.requests.members import invalid, only, required_arn
from stator_core.features.backups.transfers.members import collect_pattern, table_name_in
from stator_core.json_types import Members
from stator_core.model.tables.arn import parse_dated_arn
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations, table_name_of
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check

PAGE_ENTRIES: Final = 10
PAGE_ENTRIES_MAX: Final = 25
DESCRIBE_EXPORT = Structure("DescribeExportInput", {"ExportArn": STRING})
DESCRIBE_IMPORT = Structure("DescribeImportInput", {"ImportArn": STRING})
LIST_EXPORTS = Structure(
    "ListExportsInput", {"TableArn": STRING, "MaxResults": INTEGER, "NextToken": STRING}
)
LIST_IMPORTS = Structure(
    "ListImportsInput", {"TableArn": STRING, "PageSize": INTEGER, "NextToken": STRING}
)
_OF_EXPORT: Final = ("ExportArn", "ExportStatus", "ExportType")
_OF_IMPORT: Final = (
    "ImportArn", "ImportStatus", "TableArn", "S3BucketSource", "CloudWatchLogGroupArn",
    "InputFormat", "StartTime", "EndTime",
)  # fmt: skip


def described_arn(body: Members, kind: str, account: str) -> str:
    """Check DescribeExport or DescribeImport, and return its ARN.

    `kind` is "export" or "import".
    """
    check(body, DESCRIBE_EXPORT if kind == "export" else DESCRIBE_IMPORT)
    arn = parse_dated_arn(required_arn(body, f"{kind.title()}Arn"), kind)
    if arn is None or not arn.is_valid:
        raise ValidationException(f"Invalid {kind.title()} ARN")
    if arn.account != account:
        raise AccessDeniedException("Access is denied")
    return arn.text


def list_exports(
    body: Members, exports: Iterable[Members], tables: Mapping[str, Table], account: str
) -> Members:
    check(body, LIST_EXPORTS)
    violations = Violations()
    violations.range("maxResults", size := body.get("MaxResults"), 1, PAGE_ENTRIES_MAX)
    violations.raise_any()
    if "TableArn" in body:
        table = tables.get(table_name_in(body["TableArn"], account))
        if table is None:
            return {}
        exports = [each for each in exports if each["TableId"] == table.table_id]
    placed = {each["ExportArn"]: {"ExportType": "FULL_EXPORT", **each} for each in exports}
    return page("ExportSummaries", placed, _OF_EXPORT, size, body.get("NextToken"))


def list_imports(body: Members, imports: Iterable[Members], account: str) -> Members:
    check(body, LIST_IMPORTS)
    size, token = body.get("PageSize"), body.get("NextToken")
    check_page("pageSize", size, token, token_characters_min=112)
    if "TableArn" in body:
        name = table_name_in(body["TableArn"], account)
        imports = [each for each in imports if table_name_of(each["TableArn"]) == name]
    placed = {each["ImportArn"].rpartition("/")[2]: each for each in imports}
    return page("ImportSummaryList", placed, _OF_IMPORT, size, token)


def check_page(
    size_member: str, size: int | None, token: str | None, *, token_characters_min: int
) -> None:
    """Check a page's size and token.

    The token's pattern is checked only if the size and the token's length are right.
    """
    violations = Violations()
    violations.range(size_member, size, 1, PAGE_ENTRIES_MAX)
    violations.length("nextToken", token, token_characters_min, 1024)
    violations.raise_any()
    collect_pattern(violations, "nextToken", token, "([0-9a-f]{16})+")
    violations.raise_any()


def page(
    member: str,
    placed: dict[str, Members],
    shown: tuple[str, ...],
    size: int | None,
    token: str | None,
) -> Members:
    last = None if token is None else _place(token)
    rest = sorted((place for place in placed if last is None or place < last), reverse=True)
    some = rest[: size or PAGE_ENTRIES]
    entries = [only(placed[at], *shown) for at in some]
    return {member: entries, **({} if some == rest else {"NextToken": _token(some[-1])})}


def _token(place: str) -> str:
    padded = place.encode().ljust(48)  # An import's token has at least 112 digits.
    return (xxh3_64_digest(padded) + padded).hex()


def _place(token: str) -> str:
    with suppress(ValueError):
        place = bytes.fromhex(token)[8:].decode().rstrip()
        if _token(place) == token:
            return place
    raise invalid(f"Provided nextToken is invalid: {token}")
