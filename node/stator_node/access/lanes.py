"""What is left to ask of one principal's requests of one kind to one table, without parsing them.

A lane serves plans that need no more than the partition keys, the connection and the time. It holds
for one descriptor of its table.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from stator_core.permissions.glances import Glance
from stator_core.policies import context as keys
from stator_core.policies.context import LEADING_KEYS
from stator_core.policies.plans import Plan
from stator_core.tables.arn import region_of
from stator_core.tables.table import Table
from stator_node.doors import Caller, Clock
from stator_node.gateway.origins import connection_keys

Passes = Callable[[Any, Caller], bool]  # may raise one of `glances.UNUSUAL`
_OF_PARSERS: Final = frozenset(
    (keys.ATTRIBUTES, keys.SELECT, keys.RETURN_VALUES, keys.RETURN_CONSUMED_CAPACITY)
)
_OF_SETTING: Final = frozenset(
    (
        *(keys.SOURCE_IP, keys.SECURE_TRANSPORT, keys.USER_AGENT),
        *(keys.REQUESTED_REGION, keys.CURRENT_TIME, keys.EPOCH_TIME),
    )
)


@dataclass(frozen=True, slots=True)
class Lane:
    table: Table
    passes: Passes  # False is no verdict yet


def lane_of(plan: Plan, table: Table, glance: Glance, clock: Clock) -> Lane:
    allows, name, region = plan.allows, table.hash_key.name, region_of(table.arn)
    if plan.always is not None or plan.needs & _OF_PARSERS:
        always = bool(plan.always)
        return Lane(table, lambda _part, _caller: always)
    if not plan.needs & _OF_SETTING:
        return Lane(table, lambda part, _: allows({LEADING_KEYS: glance(part, name)}))
    needs_keys = LEADING_KEYS in plan.needs

    def passes(part: Any, caller: Caller) -> bool:
        context = connection_keys(caller, clock.now(), region)
        if needs_keys:
            context[LEADING_KEYS] = glance(part, name)
        return allows(context)

    return Lane(table, passes)
