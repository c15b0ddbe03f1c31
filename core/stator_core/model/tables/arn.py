"""Amazon Resource Names of tables, indexes and streams: building them and reading them back.

In: the region, the account and the names; or the text of a `ResourceArn`. Built by
`requests/tables/create_table.py` and `description.py`, read by `requests/tables/tags.py`. A
TableName that holds a table's ARN is read by `requests/members/constraints.py`. AWS: Service
Authorization Reference, "Resource types defined by Amazon DynamoDB". Invariant: every ARN that is
built here is read back.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from xxhash import xxh3_128_hexdigest

from stator_core.errors import AccessDeniedException, ValidationException

PARTITIONS = {"cn-": "aws-cn", "us-gov-": "aws-us-gov"}  # by how a Region begins; else "aws"
DEFAULT_REGION = "us-east-1"
# Stored tables have ARNs of whatever a credential named as its Region, the empty one too.
TABLE_ARN_PATTERN = r"arn:aws[a-z-]*:dynamodb:[^:]{0,255}:[0-9]{12}:table/([a-zA-Z0-9_.-]{3,255})"
_REGION = re.compile(r"[a-zA-Z0-9_.-]{1,64}")
PREFIX = "One or more parameter values were invalid: "
# What DynamoDB misses when an ARN ends early, by the number of colons that it has.
_MISSING_PART = {
    1: "Second colon partition not found",
    2: "Third colon vendor not found",
    3: "Fourth colon (region/namespace delimiter) not found",
    4: "Fifth colon (namespace/relative-id delimiter) not found",
}
_RESOURCE = re.compile(r"table/([a-zA-Z0-9_.-]+)(?:/stream/(.+))?")
_DATED_ID = re.compile(r"0[0-9]{13}-[0-9a-f]{8}")
DATED_TABLE_PATTERN = r"arn:[^:]*:[^:]*:([^:]*):([^:]*):table/([a-zA-Z0-9_.-]{3,255})"
_DATED = re.compile(rf"({DATED_TABLE_PATTERN})/(\w+)/(.+)")


@dataclass(frozen=True, slots=True)
class ResourceArn:
    """A table's ARN, or a stream's (`stream_label` is set)."""

    text: str
    region: str
    account: str
    table_name: str
    stream_label: str | None = None

    def check_owner(self, account: str) -> None:
        """Refuse an ARN of another account (as DynamoDB answers, captured 2026-10)."""
        if self.account != account:
            raise AccessDeniedException("Access is denied")


@dataclass(frozen=True, slots=True)
class DatedArn:
    """The parts of a backup's, an export's or an import's ARN."""

    text: str
    table_arn: str
    region: str
    account: str
    table_name: str
    id: str

    @property
    def is_valid(self) -> bool:
        """Whether its service and its id can be right."""
        is_of_table = re.fullmatch(TABLE_ARN_PATTERN, self.table_arn)
        return bool(is_of_table and _DATED_ID.fullmatch(self.id))


def dated_arn(table: str, kind: str, started: float, digits: str) -> str:
    """Return `TABLE/KIND/01796117400250-5c1d90ae`. `digits` has at least eight hex digits."""
    return f"{table}/{kind}/{round(started * 1000):014d}-{digits[:8]}"


def parse_dated_arn(text: str, kind: str) -> DatedArn | None:
    """Parse the ARN of a `kind`, which is backup, export or import.

    Return None for another form.
    """
    match = _DATED.fullmatch(text)
    if match is None or match[5] != kind:
        return None
    return DatedArn(text, match[1], match[2], match[3], match[4], match[6])


def table_arn(region: str, account: str, table_name: str) -> str:
    """Return a table's ARN. The account has twelve digits.

    `region` is a credential's, which may be any text where signatures are not verified.
    """
    region = region_in_arns(region)
    return f"arn:{partition_of(region)}:dynamodb:{region}:{account}:table/{table_name}"


def partition_of(region: str) -> str:
    return next((name for head, name in PARTITIONS.items() if region.startswith(head)), "aws")


def region_in_arns(region: str) -> str:
    """Return what ARNs say for a credential's Region."""
    return region if _REGION.fullmatch(region) else DEFAULT_REGION


def region_of(arn: str) -> str:
    return region_in_arns(arn.split(":", 4)[3])


def index_arn(table: str, index_name: str) -> str:
    """Return the ARN of an index, from its table's ARN."""
    return f"{table}/index/{index_name}"


def stream_arn(table: str, label: str) -> str:
    """Return the ARN of a stream, from its table's ARN."""
    return f"{table}/stream/{label}"


def kms_key_arn(table: str, key: str | None) -> str:
    """Return the ARN of the key that a client named, or of the account's default key.

    `key` is an ARN, an alias or a key identifier, as SSESpecification takes it. There is no key
    service to ask, so an alias stands for a key whose identifier is made of the alias.
    """
    named = "alias/aws/dynamodb" if key is None else key
    if not named.startswith("arn:"):
        _, partition, _, region, account, _ = table.split(":", 5)
        kind = "" if named.startswith("alias/") else "key/"
        named = f"arn:{partition}:kms:{region}:{account}:{kind}{named}"
    owner, is_alias, _ = named.partition(":alias/")
    if not is_alias:
        return named
    digits = xxh3_128_hexdigest(named.encode())
    return f"{owner}:key/{digits[:8]}-{digits[8:12]}-{digits[12:16]}-{digits[16:20]}-{digits[20:]}"


def parse_resource_arn(text: str) -> ResourceArn:
    """Read the ResourceArn of a tag operation.

    Raises ValidationException in DynamoDB's words (captured 2026-10; the words for an ARN that ends
    early are UNCONFIRMED). Whose ARN it is remains the caller's question: `check_owner`.
    """
    if not text.startswith("arn:"):
        raise ValidationException(f"{PREFIX}ARNs must start with 'arn:': {text}")
    parts = text.split(":", 5)
    if len(parts) < 6:
        raise ValidationException(f"{PREFIX}{_MISSING_PART[len(parts) - 1]}: {text}")
    _, _, service, region, account, resource = parts
    match = _RESOURCE.fullmatch(resource)
    if service != "dynamodb":
        raise ValidationException(f"{PREFIX}Provided Arn is not a DynamoDB resource arn: {text}")
    if match is None:
        raise ValidationException(
            f"{PREFIX}Invalid resource arn provided, only table or stream is accepted. "
            f"Provided resource arn: {text}"
        )
    return ResourceArn(text, region, account, match[1], match[2])
