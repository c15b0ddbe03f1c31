"""The requestParameters of a data event: names and expressions, and values only as configured.

`values` is "none", "keys" (those of primary keys, as CloudTrail shows them) or "all".
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final

from stator_core.features.access.audit.event_selection import table_named
from stator_core.features.access.audit.statements import REDACTED, seen
from stator_core.json_types import Body
from stator_core.requests.references.members import PARTS_MAX, structures

_PLAIN_NAMES: Final = """
TableName IndexName Select Limit ConsistentRead ScanIndexForward Segment TotalSegments ReturnValues
ReturnConsumedCapacity ReturnItemCollectionMetrics ReturnValuesOnConditionCheckFailure
ConditionalOperator StreamArn ShardId ShardIteratorType SequenceNumber TopK
"""
_PLAIN: Final = frozenset(_PLAIN_NAMES.split())
_EXPRESSIONS: Final = frozenset(
    f"{kind}Expression"
    for kind in ("Condition", "Update", "Projection", "Filter", "KeyCondition", "SearchCondition")
)
_BY_ATTRIBUTE: Final = frozenset(
    ("Item", "Expected", "AttributeUpdates", "KeyConditions", "QueryFilter", "ScanFilter")
)
_KEYS: Final = frozenset(("Key", "ExclusiveStartKey"))
_OF_VALUES: Final = frozenset(
    ("Keys", "Statement", "Parameters", "ExpressionAttributeValues", "SearchVector")
)
_WITH_VALUES: Final = _EXPRESSIONS | _BY_ATTRIBUTE | _KEYS | _OF_VALUES
_ACTIONS: Final = {name: name for name in ("Get", "Put", "Update", "Delete", "ConditionCheck")} | {
    "PutRequest": "Put",
    "DeleteRequest": "Delete",
}
# The grammar of expressions has no literals, but a client may have written some.
_NO_LITERALS: Final = re.compile(r"(?>[#:]\w+|[A-Za-z_]\w*|\[\d+\]|[-\s.,()<>=+])*", re.ASCII)


def lowered(name: str) -> str:
    """Spell a member's name as CloudTrail does, such as `sSESpecification`."""
    return name[:1].lower() + name[1:]


@dataclass(frozen=True, slots=True)
class Showing:
    """Chooses what a record shows of a request.

    `is_malformed` says that the request was refused as malformed, so its texts may hold anything.
    """

    values: str
    key_names: Callable[[str], tuple[str, ...]]
    is_malformed: bool

    def parameters(self, body: Body) -> Body:
        shown, parts = self._part(body, body.get("TableName")), []
        by_table = body.get("RequestItems")
        for table, part in islice(by_table.items(), PARTS_MAX) if type(by_table) is dict else ():
            if isinstance(part, dict):
                parts.append({"tableName": table} | self._part(part, table))
            parts += [{"tableName": table} | each for each in self._actions(part, table)]
        parts += self._actions(body.get("TransactItems"), None)
        for member in ("Statements", "TransactStatements"):
            parts += [self._part(each, None) for each in structures(body.get(member))]
        return shown | {"requestItems": parts} if parts else shown

    def _actions(self, actions: Any, table: str | None) -> list[Body]:
        return [
            {"operation": _ACTIONS[kind]} | self._part(part, table or part.get("TableName"))
            for action in structures(actions)
            for kind, part in action.items()
            if kind in _ACTIONS and isinstance(part, dict)
        ]

    def _part(self, part: Body, table: Any) -> Body:
        keys = self.key_names(table_named(table) or "") if self.values == "keys" else ()
        members = ((name, self._member(name, value, keys)) for name, value in part.items())
        shown = {lowered(name): value for name, value in members if value is not None}
        if keys and isinstance(item := part.get("Item"), dict):
            shown["key"] = _key({name: item[name] for name in keys if name in item}, keys)
        return shown

    def _member(self, name: str, value: Any, keys: tuple[str, ...]) -> Any:
        """Return what the record shows of a member, or None if it is left out."""
        if self.values == "all" and name in _WITH_VALUES:
            return value
        if name == "Statement":
            return seen(value).text
        if isinstance(value, dict):
            if name == "ExpressionAttributeNames":
                return {short: each for short, each in value.items() if isinstance(each, str)}
            if name in _KEYS:
                return _key(value, keys)
            return [*value] if name in _BY_ATTRIBUTE else None
        if isinstance(value, list):
            if name == "AttributesToGet":
                return [each for each in value if isinstance(each, str)]
            return [_key(each, keys) for each in structures(value)] if name == "Keys" else None
        if name in _EXPRESSIONS and isinstance(value, str):
            return value if not self.is_malformed and _NO_LITERALS.fullmatch(value) else REDACTED
        return value if name in _PLAIN else None


def _key(key: Body, shown: tuple[str, ...]) -> Body:
    return {name: _untyped(value) if name in shown else REDACTED for name, value in key.items()}


def _untyped(value: Any) -> str:
    text = value.get("S", value.get("N", value.get("B"))) if isinstance(value, dict) else None
    return text if isinstance(text, str) else REDACTED
