"""The slow path that Query and Scan share: checks across members, in DynamoDB's order.

In: the JSON body. A `RangeReading` is made by `query.py` and `scan.py` for a body that their fast
lanes did not take; making it checks the JSON types and each member. Each method then is one check,
and its caller keeps the order, which differs between the two operations. Out: the compiled parts,
or the ValidationException in the words of the layer that reads the request (captured 2026-10).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.model.expressions.evaluate import Condition, compile_condition
from stator_core.model.expressions.legacy import compile_filter
from stator_core.model.expressions.projection import (
    Projection,
    compile_attributes_to_get,
    compile_projection,
)
from stator_core.model.expressions.substitutions import Layer, Substitutions, refuse_empty_names
from stator_core.model.values.item import Item
from stator_core.model.values.rules import EMPTY_NAME, check_names
from stator_core.requests.members.layers import SlowPath, mixing_text
from stator_core.requests.members.shapes import Structure, check
from stator_core.requests.ranges import selection, start_key
from stator_core.requests.ranges.members import (
    CONDITION_MEMBERS,
    Operation,
    check_members,
    is_read_by_old_layer,
)

# Parameters by operation, in DynamoDB's printing order.
LEGACY: Final[dict[Operation, tuple[str, ...]]] = {
    "Query": ("AttributesToGet", "QueryFilter", "ConditionalOperator", "KeyConditions"),
    "Scan": ("AttributesToGet", "ScanFilter", "ConditionalOperator"),
}
EXPRESSIONS: Final[dict[Operation, tuple[str, ...]]] = {
    "Query": ("ProjectionExpression", "FilterExpression", "KeyConditionExpression"),
    "Scan": ("ProjectionExpression", "FilterExpression"),
}
FILTER: Final[dict[Operation, str]] = {"Query": "QueryFilter", "Scan": "ScanFilter"}


class RangeReading(SlowPath):
    """One Query or Scan on its way through the slow path."""

    def __init__(self, operation: Operation, body: dict[str, Any], shape: Structure) -> None:
        """Check JSON types, then every member by itself; keep the members that DynamoDB knows.

        Raises SerializationException and ValidationException.
        """
        oddities = check(body, shape)
        self.operation = operation
        known = {name: member for name, member in body.items() if name in shape.members}
        self.body = type(body)(known)  # A `Translated` stays one.
        old_layer = is_read_by_old_layer(operation, self.body, oddities)
        self.layer = Layer.OLD if old_layer else Layer.NEW
        check_members(operation, self.body, old_layer)

    def refuse_empty_names(self) -> None:
        """DynamoDB looks for empty attribute names before all else that spans members."""
        if "" in self.body.get("AttributesToGet", ()):
            raise ValidationException(EMPTY_NAME)
        for value in self._named_values():
            self.step(check_names, value)
        refuse_empty_names(self.body, self.layer)

    def _named_values(self) -> Iterator[dict[str, Any]]:
        """Every AttributeValue; maps of attributes as the map values they are."""
        body = self.body
        yield {"M": body.get("ExclusiveStartKey", {})}
        yield from body.get("ExpressionAttributeValues", {}).values()
        for member in CONDITION_MEMBERS[self.operation]:
            for name, condition in body.get(member, {}).items():
                yield {"M": {name: {}}}
                yield from filter(None, condition.get("AttributeValueList", ()))

    def refuse_mixing(self) -> None:
        """Expressions beside the older parameters, or placeholders without an expression."""
        body = self.body
        expressions = [name for name in EXPRESSIONS[self.operation] if name in body]
        legacy = [name for name in LEGACY[self.operation] if name in body]
        if "KeyConditions" in legacy and "KeyConditionExpression" not in body:
            legacy.remove("KeyConditions")  # AWS's Java mapper sends it beside the other two.
        if expressions and legacy:
            raise ValidationException(mixing_text(legacy, expressions))
        if "ExpressionAttributeNames" in body and not expressions:
            raise ValidationException(
                "ExpressionAttributeNames can only be specified when using expressions"
            )
        # A projection has no values, so it does not make room for them.
        takes_values = [name for name in expressions if name != "ProjectionExpression"]
        if "ExpressionAttributeValues" in body and not takes_values:
            raise ValidationException(
                "ExpressionAttributeValues can only be specified when using expressions"
            )

    def legacy_filter(self) -> Condition | None:
        """The condition of QueryFilter or ScanFilter, or None without one."""
        member = FILTER[self.operation]
        conditions = self.body.get(member)
        if not conditions:
            return None
        operator = self.body.get("ConditionalOperator", "AND")
        return self.step(compile_filter, conditions, operator, member)

    def attributes_to_get(self) -> Projection | None:
        """The projection of AttributesToGet, or None without it."""
        names = self.body.get("AttributesToGet")
        return None if names is None else compile_attributes_to_get(names)

    def exclusive_start_key(self) -> Item | None:
        """ExclusiveStartKey with its values checked, or None."""
        key: Item | None = self.body.get("ExclusiveStartKey")
        if key is not None:
            start_key.check_values(key, self.operation, self.layer is Layer.OLD)
        return key

    def filter_expression(self, substitutions: Substitutions) -> Condition | None:
        """The condition of FilterExpression, or None without it."""
        text = self.body.get("FilterExpression")
        if text is None:
            return None
        return compile_condition(text, "FilterExpression", substitutions)

    def projection_expression(self, substitutions: Substitutions) -> Projection | None:
        """The projection of ProjectionExpression, or None without it."""
        text = self.body.get("ProjectionExpression")
        return None if text is None else compile_projection(text, substitutions)

    def check_select(self) -> None:
        """Select against the members that ask for attributes."""
        body = self.body
        asking = next(
            (name for name in ("AttributesToGet", "ProjectionExpression") if name in body), None
        )
        selection.check_select(body.get("Select"), asking, body.get("IndexName"))
