"""Which of DynamoDB's validation layers reads a request, and how that one words its errors.

DynamoDB is moving from an old validation layer to a new one. The new one puts `1 validation error
detected: ` before many refusals of PutItem, UpdateItem and DeleteItem (`ENVELOPED`); the other
operations say the same bare. A request with a boolean written as a string, or a value with two
members, is read by the old layer whatever the operation (captured 2026-10).

A `Reading` carries a request for one item, a Query or a Scan through the slow path. Each method is
one check. The request's module calls them in DynamoDB's order, which differs between operations.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.model.expressions.evaluate import Condition, compile_condition
from stator_core.model.expressions.legacy import compile_expected, compile_filter
from stator_core.model.expressions.projection import (
    Projection,
    compile_attributes_to_get,
    compile_projection,
)
from stator_core.model.expressions.substitutions import (
    NAMES,
    VALUES,
    Layer,
    Substitutions,
    refuse_empty_names,
)
from stator_core.model.refusals import ValueRefused
from stator_core.model.values.item import validate_item
from stator_core.model.values.rules import EMPTY_NAME, check_names
from stator_core.requests.members.constraints import CONDITIONAL_OPERATOR
from stator_core.requests.members.return_values import ANY_RETURN_VALUES, Options, options
from stator_core.requests.members.rules import (
    CONDITION_MEMBERS,
    RANGES,
    Operation,
    check_members,
    is_read_by_old_layer,
)
from stator_core.requests.members.shapes import Oddities, Structure, check, note_oddities

ENVELOPED: Final = ("PutItem", "UpdateItem", "DeleteItem")
# Parameters by operation, in DynamoDB's printing order.
EXPRESSIONS: Final[dict[Operation, tuple[str, ...]]] = {
    "PutItem": ("ConditionExpression",),
    "UpdateItem": ("UpdateExpression", "ConditionExpression"),
    "DeleteItem": ("ConditionExpression",),
    "GetItem": ("ProjectionExpression",),
    "Query": ("ProjectionExpression", "FilterExpression", "KeyConditionExpression"),
    "Scan": ("ProjectionExpression", "FilterExpression"),
}
LEGACY: Final[dict[Operation, tuple[str, ...]]] = {
    "PutItem": ("Expected", "ConditionalOperator"),
    "UpdateItem": ("AttributeUpdates", "Expected", "ConditionalOperator"),
    "DeleteItem": ("Expected", "ConditionalOperator"),
    "GetItem": ("AttributesToGet",),
    "Query": ("AttributesToGet", "QueryFilter", "ConditionalOperator", "KeyConditions"),
    "Scan": ("AttributesToGet", "ScanFilter", "ConditionalOperator"),
}
# As DynamoDB answers (captured 2026-10). Sic: ALL for AND.
UNKNOWN_OPERATOR = "Failed to satisfy constraint: Member must satisfy enum value set: [ALL, OR]"
WITHOUT_EXPRESSION: Final = " can only be specified when using expressions"
NOTHING_TO_JOIN: Final = "ConditionalOperator cannot be used without Filter or Expected"
ONE_CONDITION_TO_JOIN: Final = (
    "ConditionalOperator can only be used when Filter or Expected has two or more elements"
)
# Values with these members are what they seem; others may hide a boolean written as a string.
_PLAIN = frozenset(("S", "N", "B", "SS", "NS", "BS"))


class Reading:
    """One request on its way through the slow path. Errors are in the words of its layer."""

    def __init__(self, operation: Operation, body: dict[str, Any], shape: Structure) -> None:
        """Check JSON types, then every member by itself; keep the members that DynamoDB knows.

        Raises SerializationException, then the collected ValidationException.
        """
        oddities = check(body, shape)
        self.operation = operation
        self.body = {name: member for name, member in body.items() if name in shape.members}
        if operation in RANGES:
            self.body = type(body)(self.body)  # A `Translated` stays one.
        old_layer = is_read_by_old_layer(operation, self.body, oddities)
        new_layer = Layer.NEW_ENVELOPED if operation in ENVELOPED else Layer.NEW
        self.layer = Layer.OLD if old_layer else new_layer
        # The member with the legacy conditions that ConditionalOperator joins.
        self._joined = f"{operation}Filter" if operation in RANGES else "Expected"
        check_members(operation, self.body, old_layer)

    def step[**Parameters, Result](
        self,
        action: Callable[Parameters, Result],
        *arguments: Parameters.args,
        **named: Parameters.kwargs,
    ) -> Result:
        """Do one check whose refusals the new layer envelopes, in the words of the request's layer.

        Raises ValidationException.
        """
        try:
            return action(*arguments, **named)
        except ValueRefused as refused:
            raise self.layer.refused_value(refused) from None
        except ValidationException as error:
            raise self.layer.refused(error.message or "") from None

    def check_across_members(self) -> None:
        """Make the checks across members, which follow those of each member by itself."""
        self.refuse_empty_names()
        self.refuse_mixing()
        self.check_conditional_operator()

    def refuse_empty_names(self) -> None:
        """Refuse empty attribute names, which DynamoDB does before other checks across members."""
        gets_empty_name = "" in self.body.get("AttributesToGet", ())
        if not (gets_empty_name and self.operation in RANGES):  # These two report that first.
            for value in self._named_values():
                self.step(check_names, value)
        if gets_empty_name:
            raise ValidationException(EMPTY_NAME)
        refuse_empty_names(self.body, self.layer)

    def _named_values(self) -> Iterator[dict[str, Any]]:
        """Yield every AttributeValue of the request, with maps of attributes as map values."""
        body = self.body
        for member in ("Item", "Key", "ExclusiveStartKey"):
            if member in body:
                yield {"M": body[member]}
        if self.layer is not Layer.OLD or self.operation in RANGES:
            yield from body.get(VALUES, {}).values()
        for name, update in body.get("AttributeUpdates", {}).items():
            yield {"M": {name: update.get("Value", {})}}
        for member in ("Expected", *CONDITION_MEMBERS):
            for name, condition in body.get(member, {}).items():
                yield {"M": {name: condition.get("Value", {}) if member == "Expected" else {}}}
                yield from condition.get("AttributeValueList", ())

    def refuse_mixing(self) -> None:
        """Refuse expressions beside legacy parameters, and placeholders without an expression."""
        body, possible = self.body, EXPRESSIONS[self.operation]
        expressions = [name for name in possible if name in body]
        legacy = [name for name in LEGACY[self.operation] if name in body]
        if "KeyConditions" in legacy and "KeyConditionExpression" not in body:
            legacy.remove("KeyConditions")  # AWS's Java mapper sends it beside the other two.
        if expressions and legacy:
            raise self.layer.refused(mixing_text(legacy, expressions))
        if NAMES in body and not expressions:
            raise self.layer.refused(NAMES + WITHOUT_EXPRESSION)
        # A projection has no values, so it does not make room for them.
        if VALUES in body and expressions in ([], ["ProjectionExpression"]):
            text = VALUES + WITHOUT_EXPRESSION
            if self.layer is Layer.OLD and self.operation not in RANGES:
                text += f": {' and '.join(possible)} {'is' if len(possible) == 1 else 'are'} null"
            raise self.layer.refused(text)

    def check_conditional_operator(self) -> None:
        """Check ConditionalOperator against the number of conditions that it could join."""
        operator = self.body.get("ConditionalOperator")
        if operator is None:
            return
        conditions = len(self.body.get(self._joined, {}))
        if conditions == 0:
            raise self.layer.refused(NOTHING_TO_JOIN)
        if conditions == 1:
            raise self.layer.refused(ONE_CONDITION_TO_JOIN)
        if operator not in CONDITIONAL_OPERATOR:
            raise self.layer.refused(UNKNOWN_OPERATOR)

    def substitutions(self) -> Substitutions:
        """Parse the request's placeholders for names and values. Raises ValidationException."""
        return Substitutions.parse(self.body, self.layer)

    def values_of(self, member: str) -> int:
        """Check the Item or the Key, in place; its size in bytes. Raises ValidationException."""
        return self.step(validate_item, self.body[member])

    def legacy_condition(self) -> Condition | None:
        """Return the condition of Expected, QueryFilter or ScanFilter, or None without one."""
        conditions = self.body.get(self._joined)
        if not conditions:
            return None
        operator = self.body.get("ConditionalOperator", "AND")
        if self._joined == "Expected":
            return self.step(compile_expected, conditions, operator)
        return self.step(compile_filter, conditions, operator, self._joined)

    def condition(self, substitutions: Substitutions) -> Condition | None:
        """Return the condition of ConditionExpression or FilterExpression, or None without one."""
        member = "FilterExpression" if self.operation in RANGES else "ConditionExpression"
        text = self.body.get(member)
        return None if text is None else self.step(compile_condition, text, member, substitutions)

    def attributes_to_get(self) -> Projection | None:
        """Return the projection of AttributesToGet, or None without it."""
        names = self.body.get("AttributesToGet")
        return None if names is None else compile_attributes_to_get(names)

    def projection(self, substitutions: Substitutions) -> Projection | None:
        """Return the projection of ProjectionExpression, or None without it."""
        text = self.body.get("ProjectionExpression")
        return None if text is None else compile_projection(text, substitutions)

    def options(self) -> Options:
        """Return the four options of a write, which have passed the members' rules."""
        read = options(self.body, ANY_RETURN_VALUES)
        assert read is not None
        return read


def mixing_text(legacy: list[str], expressions: list[str]) -> str:
    """Return the refusal of a request that has parameters of both kinds."""
    return (
        "Can not use both expression and non-expression parameters in the same request: "
        f"Non-expression parameters: {{{', '.join(legacy)}}} "
        f"Expression parameters: {{{', '.join(expressions)}}}"
    )


def plain_values(values: Any) -> bool:
    """Return whether the fast path may take these values, because all layers read them alike.

    Otherwise the slow path must see them before anything is normalised.
    """
    if values is None:
        return True
    if type(values) is not dict:
        return False
    for value in values.values():
        if type(value) is not dict or len(value) != 1:
            return False
        for kind in value:
            if kind not in _PLAIN and _odd(value):
                return False
    return True


def _odd(value: dict[str, Any]) -> bool:
    oddities = Oddities()
    note_oddities(value, oddities)
    return oddities.old_layer
