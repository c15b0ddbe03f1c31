"""One action by itself: from its members to the single request that does the same.

In: members that `members.py` has passed. Values, sizes and expressions are refused in the words of
the single requests, without their envelope. Values are made canonical in place, so reading an
action again, as a storage node does, gives the same request.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_core.limits import ITEM_SIZE_BYTES_MAX
from stator_core.model.expressions import substitutions as placeholders
from stator_core.model.expressions.evaluate import compile_condition
from stator_core.model.expressions.projection import compile_projection
from stator_core.model.expressions.substitutions import VALUES, Layer, Substitutions
from stator_core.model.expressions.translated import from_gateway
from stator_core.model.expressions.update import compile_update
from stator_core.model.refusals import ValueRefused
from stator_core.model.values.item import TOO_LARGE, UPDATE_TOO_LARGE, item_size, validate_item
from stator_core.model.values.rules import check_names
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.items.update_item import UpdateItem
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.members.return_values import NONE
from stator_core.requests.transactions.actions import ConditionCheck
from stator_core.requests.transactions.members import CONDITION, ON_FAILURE

Write = PutItem | UpdateItem | DeleteItem
Sent = tuple[str, Members, str, str]  # the arguments of `read_write`
_BARE = Layer.NEW


def parse_action(sent: Sequence[Any], size: int = 0) -> Write:
    """Rebuild the request of an `Action.sent`, also from JSON. `size` is `Action.size`."""
    kind, members, capacity, metrics = sent
    return read_write(kind, from_gateway(members), capacity, metrics, size)[0]


def read_write(
    kind: str, members: Members, capacity: str, metrics: str, size: int = 0
) -> tuple[Write, int]:
    """Return a write's request, and the bytes that it adds to the payload. Raises DynamoDBError.

    `capacity` and `metrics` are its ReturnConsumedCapacity and ReturnItemCollectionMetrics. An item
    whose `size` is given has been checked before.
    """
    is_put = kind == "Put"
    item = members["Item" if is_put else "Key"]
    size = size or validate_item(item)
    substitutions = Substitutions.parse(members, _BARE) if len(members) > 2 else None
    if is_put and size > ITEM_SIZE_BYTES_MAX:
        raise ValidationException(TOO_LARGE)
    update = condition = None
    if substitutions is not None:
        if not is_put:
            size += item_size(substitutions.values)
        if kind == "Update":
            update = compile_update(members["UpdateExpression"], substitutions)
            if (
                update.charge_bound(size) > ITEM_SIZE_BYTES_MAX
                and update.request_charge() > ITEM_SIZE_BYTES_MAX
            ):
                raise ValidationException(UPDATE_TOO_LARGE)
        if CONDITION in members:
            condition = compile_condition(members[CONDITION], CONDITION, substitutions)
        if update is not None or condition is not None:
            substitutions.check_all_used(_BARE)
    sent_name, old = members["TableName"], members.get(ON_FAILURE, NONE)
    name = table_name_of(sent_name) if ":" in sent_name else sent_name
    write: Write
    if is_put:
        write = PutItem(name, item, size, condition, NONE, old, capacity, metrics, sent_name)
    elif update is not None:
        write = UpdateItem(
            name, item, update, condition, NONE, old, capacity, metrics, 0, sent_name
        )
    elif kind == "Delete":
        write = DeleteItem(name, item, condition, NONE, old, capacity, metrics, sent_name)
    else:
        write = ConditionCheck(name, item, condition, NONE, old, capacity, NONE, sent_name)
    return write, size


def read_get(members: Members) -> GetItem:
    """Return a Get action as a GetItem. Raises DynamoDBError."""
    sent_name, key = members["TableName"], members["Key"]
    validate_item(key)
    projection = None
    if len(members) > 2:
        substitutions = Substitutions.parse(members, _BARE)
        if "ProjectionExpression" in members:
            projection = compile_projection(members["ProjectionExpression"], substitutions)
            substitutions.check_all_used(_BARE)
    name = table_name_of(sent_name) if ":" in sent_name else sent_name
    return GetItem(name, key, projection, True, NONE, sent_name)


def refuse_empty_names(members: Members) -> None:
    """Raise ValidationException for an empty attribute name anywhere in an action."""
    check_names({"M": members["Item" if "Item" in members else "Key"]})
    placeholders.refuse_empty_names(members, _BARE)
    for placeholder, value in members.get(VALUES, {}).items():
        try:
            check_names(value)
        except ValueRefused as refused:
            raise ValidationException(
                f"{VALUES} contains invalid value: {refused.message} for key {placeholder}"
            ) from None
