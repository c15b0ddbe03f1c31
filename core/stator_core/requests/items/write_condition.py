"""What the three writes share: their members, and the slow path of PutItem and DeleteItem.

AWS: PutItem, request parameters; Legacy conditional parameters.
"""

from __future__ import annotations

from typing import Final

from stator_core.model.expressions.evaluate import Condition
from stator_core.requests.members.layers import Reading
from stator_core.requests.members.return_values import NONE, OLD_OR_NOTHING
from stator_core.requests.members.rules import OLD_OR_NOTHING_ONLY
from stator_core.requests.members.shapes import ATTRIBUTE_MAP, EXPECTED, STRING, STRING_MAP, Shape

# The members that all three writes have.
WRITE_MEMBERS: Final[dict[str, Shape]] = {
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
    """Check a put or delete in the order captured 2026-10.

    Return the size of `member`, which is Item or Key, and the condition.
    """
    reading.check_across_members()
    substitutions = reading.substitutions()
    size = reading.values_of(member)
    condition = reading.legacy_condition() or reading.condition(substitutions)
    substitutions.check_all_used(reading.layer)
    # The new layer of DeleteItem has refused this already, among the members.
    if reading.body.get("ReturnValues", NONE) not in OLD_OR_NOTHING:
        raise reading.layer.refused(OLD_OR_NOTHING_ONLY)
    return size, condition
