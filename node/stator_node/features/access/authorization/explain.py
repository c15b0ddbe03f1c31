"""Answers StatorExplainAccess and IAM's simulator from this gateway's current state."""

from __future__ import annotations

import orjson

from stator_core.features.access.accounts import simulations
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization import explain_access
from stator_core.features.access.authorization.evaluator import Evaluator
from stator_core.features.access.authorization.required import (
    Body,
    Permission,
    Readers,
    TableLookup,
)
from stator_node.api.origins import connection_keys
from stator_node.interfaces import Caller


def answer(
    operation: str,
    body: Body,
    caller: Caller,
    account: Account,
    table_lookup: TableLookup,
    judge: Evaluator,
    readers: Readers,
    now: float,
) -> bytes:
    """Raises AccessDeniedException if the caller may not ask, and other DynamoDBErrors."""
    setting = connection_keys(caller, now, table_lookup.region)
    is_simulation = operation in simulations.OPERATIONS
    if is_simulation:
        needs = [Permission(operation, simulations.resource_of(operation, body))]
    else:
        needs = explain_access.permissions_of(body, account)
    for need in needs:
        if caller.principal and (error := judge.refusal(caller.principal, need, setting)):
            raise error
    if is_simulation:
        return orjson.dumps(simulations.simulate(operation, body, account))
    return orjson.dumps(explain_access.answer(body, account, table_lookup, readers, setting))
