"""Request members against their constraints: DynamoDB's collected `validation error detected`.

In: members whose JSON types `shapes.py` has checked. Out: nothing, or one ValidationException that
lists every violation. Called second by the slow path of every request module, before anything looks
at several members together.

DynamoDB answers by two validation layers. The old one prints value and path (`Value '0' at
'limit'`); the new one, which most single-item and read operations have moved to, prints lengths and
ranges without the value and with the member's own spelling (`Value at 'Limit'`). The caller picks
the words per rule; the tables of enum members here are in DynamoDB's printing order.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Any, Final, TypeGuard

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import ValidationException
from stator_core.limits import (
    CONSTRAINT_VIOLATIONS_SHOWN_MAX,
    TABLE_ARN_CHARACTERS_MAX,
    TABLE_NAME_CHARACTERS_MAX,
    TABLE_NAME_CHARACTERS_MIN,
)
from stator_core.model.tables.arn import TABLE_ARN_PATTERN

NAME_PATTERN_TEXT = "[a-zA-Z0-9_.-]+"
ENVELOPE = "1 validation error detected: "

NOT_NULL = "not be null"
TABLE_NAME = re.compile(r"[a-zA-Z0-9_.-]{3,255}")
TABLE_ARN = re.compile(TABLE_ARN_PATTERN)
_ANY_ARN = re.compile(r"arn:(?:[^:]*:){4}([^/]*)")  # up to the type of its resource
_ARN_FORMAT = (
    "Valid ARN format is 'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/"
    "resourceName', where Resource name must have length less than or equal to 255, Resource name "
    "must have length greater than or equal to 3, Resource name must satisfy regular expression "
    f"pattern: {NAME_PATTERN_TEXT}"
)
_TABLE_NAMES_KEPT_MAX = 1_024
_table_names: BoundedCache[str, None] = BoundedCache(_TABLE_NAMES_KEPT_MAX)  # that came lately
_NAME_CHARACTERS = re.compile(NAME_PATTERN_TEXT)

# Enum members in the order in which DynamoDB prints them.
RETURN_CONSUMED_CAPACITY: Final = ("INDEXES", "TOTAL", "NONE")
RETURN_VALUES: Final = ("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW")
RETURN_ITEM_COLLECTION_METRICS: Final = ("SIZE", "NONE")
RETURN_VALUES_ON_CONDITION_CHECK_FAILURE: Final = ("ALL_OLD", "NONE")
SELECT: Final = ("SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES")
KEY_TYPE: Final = ("HASH", "RANGE")
ATTRIBUTE_TYPE: Final = ("B", "N", "S")
BILLING_MODE: Final = ("PROVISIONED", "PAY_PER_REQUEST")
TABLE_CLASS: Final = ("STANDARD", "STANDARD_INFREQUENT_ACCESS")
PROJECTION_TYPE: Final = ("ALL", "INCLUDE", "KEYS_ONLY")
CONDITIONAL_OPERATOR: Final = ("OR", "AND")


def length_at_least(characters: int) -> str:
    return f"have length greater than or equal to {characters}"


def length_at_most(characters: int) -> str:
    return f"have length less than or equal to {characters}"


def value_at_least(number: int) -> str:
    return f"have value greater than or equal to {number}"


def value_at_most(number: int) -> str:
    return f"have value less than or equal to {number}"


def length_rule(length: int, minimum: int, maximum: int | None) -> str | None:
    """Return the rule that this length breaks, or None."""
    if length < minimum:
        return length_at_least(minimum)
    return length_at_most(maximum) if maximum is not None and length > maximum else None


def range_rule(number: int, minimum: int, maximum: int | None) -> str | None:
    """Return the rule that this number breaks, or None."""
    if number < minimum:
        return value_at_least(minimum)
    return value_at_most(maximum) if maximum is not None and number > maximum else None


def in_enum(members: Collection[str]) -> str:
    return f"satisfy enum value set: [{', '.join(members)}]"


def match_pattern(pattern: str) -> str:
    return f"satisfy regular expression pattern: {pattern}"


def path_name(member: str) -> str:
    """Return a member's name as the old wording prints it in a path, such as `keySchema`."""
    return member[0].lower() + member[1:]


MATCH_NAME_PATTERN = match_pattern(NAME_PATTERN_TEXT)


class Violations:
    """The violations of one request so far, in the order in which the caller found them."""

    __slots__ = ("sentences",)

    def __init__(self) -> None:
        self.sentences: list[str] = []

    def __bool__(self) -> bool:
        return bool(self.sentences)

    @property
    def full(self) -> bool:
        """Whether a further violation would not be shown."""
        return len(self.sentences) >= CONSTRAINT_VIOLATIONS_SHOWN_MAX

    def add(self, path: str, value: Any, rule: str) -> None:
        """Add a violation in the old wording, with a `path` like `keySchema.1.member.keyType`."""
        shown = "null" if value is None else f"'{echo(value)}'"
        self.add_sentence(
            f"Value {shown} at '{path}' failed to satisfy constraint: Member must {rule}"
        )

    def add_without_value(self, member: str, rule: str) -> None:
        """Add a violation of a length or range in the new wording. `member` is like `Limit`."""
        self.add_sentence(f"Value at '{member}' failed to satisfy constraint: Member must {rule}")

    def add_sentence(self, sentence: str) -> None:
        """Add a violation in words of its own."""
        self.sentences.append(sentence)

    def require(self, path: str, value: Any) -> None:
        """Check that a member is not null."""
        if value is None:
            self.add(path, None, NOT_NULL)

    def enum(self, path: str, value: str | None, members: Collection[str]) -> None:
        """Check that an optional member is one of `members`, which are in printing order."""
        if value is not None and value not in members:
            self.add(path, value, in_enum(members))

    def length(self, path: str, value: Any, minimum: int, maximum: int | None = None) -> None:
        """Check that an optional string, list or map has a length from `minimum` to `maximum`."""
        if value is not None and (rule := length_rule(len(value), minimum, maximum)):
            self.add(path, value, rule)

    def length_without_value(
        self, member: str, value: Any, minimum: int, maximum: int | None = None
    ) -> None:
        """Check a length as `length` does, but in the new wording."""
        if value is not None and (rule := length_rule(len(value), minimum, maximum)):
            self.add_without_value(member, rule)

    def range(self, path: str, value: int | None, minimum: int, maximum: int | None = None) -> None:
        """Check that an optional number is from `minimum` to `maximum`."""
        if value is not None and (rule := range_rule(value, minimum, maximum)):
            self.add(path, value, rule)

    def name(self, path: str, value: str, *, both: bool = False) -> None:
        """Check that a table or index name has 3 to 255 of `[a-zA-Z0-9_.-]`.

        It adds one violation, that of the length first. With `both` it adds both, that of the
        pattern first, as UpdateItem and the old layer list them.
        """
        length = length_rule(len(value), TABLE_NAME_CHARACTERS_MIN, TABLE_NAME_CHARACTERS_MAX)
        misspelt = _NAME_CHARACTERS.fullmatch(value) is None
        if misspelt and (both or length is None):
            self.add(path, value, MATCH_NAME_PATTERN)
        if length is not None:
            self.add(path, value, length)

    def raise_any(self) -> None:
        """Raise what was found, at most ten sentences, under one count."""
        if not self.sentences:
            return
        shown = self.sentences[:CONSTRAINT_VIOLATIONS_SHOWN_MAX]
        plural = "" if len(shown) == 1 else "s"
        raise ValidationException(
            f"{len(shown)} validation error{plural} detected: {'; '.join(shown)}"
        )


def echo(value: Any) -> str:
    """Print a value as the old layer does, which is as in Java: `[a, b]`, `{T=[x]}`."""
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(echo, value))}]"
    if isinstance(value, dict):
        members = (f"{name}={echo(member)}" for name, member in value.items())
        return "{" + ", ".join(members) + "}"
    return str(value)


def is_table_name(text: object) -> TypeGuard[str]:
    """Return quickly whether it is a plain table name of valid length and characters."""
    if type(text) is not str:
        return False
    if text in _table_names.entries:
        return True
    if TABLE_NAME.fullmatch(text) is None:
        return False
    _table_names.put(text, None)
    return True


def table_name_of(text: str) -> str:
    """Return the table's name from a name or an ARN. Callers may pass either (AWS: TableArn)."""
    match = TABLE_ARN.fullmatch(text)
    return text if match is None else match[1]


def collect_table_arn(violations: Violations, name: str, path: str = "tableName") -> bool:
    """Add the violations of a TableName that is an ARN. Return False if it is not an ARN."""
    match = _ANY_ARN.match(name)
    if name.startswith("arn:") and len(name) > TABLE_ARN_CHARACTERS_MAX:
        violations.add(path, name, length_at_most(TABLE_ARN_CHARACTERS_MAX))
    elif match is None:
        return False
    elif TABLE_ARN.fullmatch(name) is None:
        why = _ARN_FORMAT if match[1] == "table" else "Invalid resource type"
        violations.add_sentence(f"Value '{name}' at '{path}' failed to satisfy constraint: {why}")
    return True


def check_table_name(violations: Violations, name: str | None, *, both: bool = False) -> None:
    """Check an item operation's TableName, if missing or misspelt (captured 2026-10).

    An empty name is the caller's first question, and an ARN passes.
    """
    if name is None:
        violations.add("tableName", None, NOT_NULL)
    elif name and not collect_table_arn(violations, name):
        violations.name("tableName", name, both=both)
