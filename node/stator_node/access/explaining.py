"""Answers StatorExplainAccess and IAM's simulator from this gateway's current state."""

from __future__ import annotations

import orjson

from stator_core.accounts import simulations
from stator_core.accounts.account import Account
from stator_core.permissions import inquiries
from stator_core.permissions.judge import Judge
from stator_core.permissions.needs import Body, Ground, Need
from stator_node.doors import Caller
from stator_node.gateway.origins import connection_keys


def answer(
    operation: str,
    body: Body,
    caller: Caller,
    account: Account,
    table_lookup: Ground,
    judge: Judge,
    now: float,
) -> bytes:
    """Raises AccessDeniedException if the caller may not ask, and other DynamoDBErrors."""
    setting = connection_keys(caller, now, table_lookup.region)
    is_simulation = operation in simulations.OPERATIONS
    if is_simulation:
        needs = [Need(operation, simulations.resource_of(operation, body))]
    else:
        needs = inquiries.needs_of(body, account)
    for need in needs:
        if caller.principal and (error := judge.refusal(caller.principal, need, setting)):
            raise error
    if is_simulation:
        return orjson.dumps(simulations.simulate(operation, body, account))
    return orjson.dumps(inquiries.answer(body, account, table_lookup, setting))
