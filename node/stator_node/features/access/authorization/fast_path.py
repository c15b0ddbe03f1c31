"""The fast path: authorizes one principal's requests of one kind to one table, without parsing.

It evaluates its plan with the partition keys, the connection, the time, and the keys that follow
from the request's shape: each only if the plan needs it. It holds for one descriptor of its table.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from stator_core.features.access.authorization.leading_keys import LeadingKeysReader
from stator_core.features.access.authorization.required import Keys
from stator_core.json_types import Body
from stator_core.model.policies import context as keys
from stator_core.model.policies.context import LEADING_KEYS
from stator_core.model.policies.plans import Plan
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.table import KeySchema, Table
from stator_node.api.origins import connection_keys
from stator_node.interfaces import Caller, Clock

Passes = Callable[[Any, Caller], bool]  # may raise one of `leading_keys.UNUSUAL`
Shared = Callable[[Body], list[Keys]]  # of `Shapes`
_OF_SHAPE: Final = frozenset(
    (keys.ATTRIBUTES, keys.SELECT, keys.RETURN_VALUES, keys.RETURN_CONSUMED_CAPACITY)
)
_OF_SETTING: Final = frozenset(
    (
        *(keys.SOURCE_IP, keys.SECURE_TRANSPORT, keys.USER_AGENT),
        *(keys.REQUESTED_REGION, keys.CURRENT_TIME, keys.EPOCH_TIME),
    )
)


@dataclass(frozen=True, slots=True)
class FastPath:
    table: Table
    passes: Passes  # False is no verdict yet


def fast_path_of(
    plan: Plan,
    table: Table,
    read: KeySchema,
    leading_keys: LeadingKeysReader,
    shared: Shared | None,
    clock: Clock,
) -> FastPath:
    """Build the fast path for a plan.

    `read` is the key schema of the table or index. `shared` is None for the parts of a batch.
    """
    allows, name, region = plan.allows, read.hash[0].name, region_of(table.arn)
    needs_keys, needs_shape = LEADING_KEYS in plan.needs, bool(plan.needs & _OF_SHAPE)
    needs_setting = bool(plan.needs & _OF_SETTING)
    if plan.always is not None or (needs_shape and shared is None):
        always = bool(plan.always)
        return FastPath(table, lambda _part, _caller: always)
    if not needs_setting and not needs_shape:
        return FastPath(table, lambda part, _: allows({LEADING_KEYS: leading_keys(part, name)}))

    def passes(part: Any, caller: Caller) -> bool:
        context = connection_keys(caller, clock.now(), region) if needs_setting else {}
        if needs_keys:
            context[LEADING_KEYS] = leading_keys(part, name)
        if shared is None or not needs_shape:
            return allows(context)
        for each in shared(part):  # noqa: SIM110 -- the loop costs half of all()
            if not allows(each | context):
                return False
        return True

    return FastPath(table, passes)
