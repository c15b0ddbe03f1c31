"""The fast path for the members of both calls: it accepts the usual JSON in one pass.

It raises nothing. For any other body, `members.py` finds the error that DynamoDB reports first.
"""

from __future__ import annotations

from collections.abc import Mapping

from stator_core.json_types import Members
from stator_core.limits import CLIENT_REQUEST_TOKEN_CHARACTERS_MAX, TRANSACTION_ACTIONS_MAX
from stator_core.requests.members.constraints import (
    RETURN_CONSUMED_CAPACITY,
    RETURN_ITEM_COLLECTION_METRICS,
    is_table_name,
)
from stator_core.requests.members.return_values import NONE
from stator_core.requests.transactions.members import CAPACITY, METRICS, TOKEN, Asked, Kind


def usual_actions(body: Members, kinds: Mapping[str, Kind]) -> list[Asked] | None:
    """Return the actions if all members are usual and valid, or None. Maps are not looked into."""
    elements, token = body.get("TransactItems"), body.get(TOKEN, NONE)
    if (
        type(elements) is not list
        or not 0 < len(elements) <= TRANSACTION_ACTIONS_MAX
        or type(token) is not str
        or not 0 < len(token) <= CLIENT_REQUEST_TOKEN_CHARACTERS_MAX
        or body.get(CAPACITY, NONE) not in RETURN_CONSUMED_CAPACITY
        or body.get(METRICS, NONE) not in RETURN_ITEM_COLLECTION_METRICS
    ):
        return None
    asked: list[Asked] = []
    try:
        for element in elements:
            ((name, members),) = element.items()
            kind = kinds[name]
            types = kind.types
            for member, value in members.items():
                if type(value) is not types[member]:
                    return None
            if not (members.keys() >= kind.required and is_table_name(members["TableName"])):
                return None
            asked.append((name, members))
    except AttributeError, KeyError, ValueError:  # no map; an unknown name; not just one kind
        return None
    return asked
