"""ExecuteStatement: from its body to the first request, and what follows on the answer.

Called by the node's `operations/statements.py`. AWS: API reference, ExecuteStatement.
"""

from __future__ import annotations

import orjson

from stator_core.json_types import Body
from stator_core.requests.members.return_values import NONE
from stator_core.requests.partiql import members, next_token, pages
from stator_core.requests.partiql.forms import Step
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.select import Select
from stator_core.requests.partiql.writes import ON_FAILURE


def first_step(body: Body, plans: Plans) -> Step:
    """Return the first step of an ExecuteStatement. Raises DynamoDBError."""
    asked = members.of_single(body)
    known, values = plans.read(asked)
    plan = plans.plan(known)
    if isinstance(plan, Select):
        return pages.first_step(plan, values, asked)
    if asked.token is not None:
        next_token.decode(asked.token, asked, plan.table)  # No write has handed one out.
    request = plan.body(values)
    if asked.on_failure != NONE:
        request[ON_FAILURE] = asked.on_failure
    if asked.capacity != NONE:
        request["ReturnConsumedCapacity"] = asked.capacity
    return plan.operation, request, _written


def _written(answer: bytes) -> bytes:
    if answer == b"{}":
        return pages.NO_ITEMS
    told = orjson.loads(answer)
    item = told.pop("Attributes", None)
    return orjson.dumps({"Items": [item] if item else [], **told})
