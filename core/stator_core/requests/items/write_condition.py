"""What the three writes share: members, and a condition as ConditionExpression or as Expected.

Called by `put_item.py`, `update_item.py` and `delete_item.py` in their slow paths. AWS: PutItem,
request parameters; Legacy conditional parameters.
"""

from __future__ import annotations

from stator_core.model.expressions.evaluate import Condition, compile_condition
from stator_core.model.expressions.legacy import compile_expected
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.requests.members.layers import Reading
from stator_core.requests.members.return_values import NONE, OLD_OR_NOTHING
from stator_core.requests.members.rules import OLD_OR_NOTHING_ONLY
from stator_core.requests.members.shapes import ATTRIBUTE_MAP, EXPECTED, STRING, STRING_MAP, Shape

# The members that all three writes have.
WRITE_MEMBERS: dict[str, Shape] = {
    "TableName": STRING,
    "Expected": EXPECTED,
    "ReturnValues": STRING,
    "ReturnConsumedCapacity": STRING,
    "ReturnItemCollectionMetrics": STRING,
    "ConditionalOperator": STRING,
    "ConditionExpression": STRING,
    "ExpressionAttributeNames": STRING_MAP,
    "ExpressionAttributeValues": ATTRIBUTE_MAP,
    "ReturnValuesOnConditionCheckFailure": STRING,
}


def checked_put_or_delete(reading: Reading, member: str) -> tuple[int, Condition | None]:
    """The size of `member`, Item or Key, and the condition. The order is as captured 2026-10."""
    reading.refuse_empty_names()
    reading.refuse_mixing()
    reading.check_conditional_operator("Expected")
    substitutions = reading.substitutions()
    size = reading.values_of(member)
    condition = expected_condition(reading) or expression_condition(reading, substitutions)
    reading.refuse_unused(substitutions)
    # The new layer of DeleteItem has refused this already, among the members.
    if reading.body.get("ReturnValues", NONE) not in OLD_OR_NOTHING:
        raise reading.refused(OLD_OR_NOTHING_ONLY)
    return size, condition


def expected_condition(reading: Reading) -> Condition | None:
    """The condition of Expected, or None without it."""
    expected = reading.body.get("Expected")
    if not expected:
        return None
    operator = reading.body.get("ConditionalOperator", "AND")
    return reading.step(compile_expected, expected, operator)


def expression_condition(reading: Reading, substitutions: Substitutions) -> Condition | None:
    """The condition of ConditionExpression, or None without it."""
    text = reading.body.get("ConditionExpression")
    if text is None:
        return None
    return reading.step(compile_condition, text, "ConditionExpression", substitutions)
