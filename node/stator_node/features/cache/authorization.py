"""A stage that judges requests by DAX's protocol: each needs its `dax:` actions on the cache.

The stage behind it judges the caller's rights on the tables, as for any request.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import AccessDeniedException
from stator_core.features.access.authorization.evaluator import Evaluator
from stator_core.features.access.authorization.required import Keys, Permission
from stator_core.features.cache import permissions
from stator_core.model.policies.principal import Principal
from stator_node.api.origins import connection_keys
from stator_node.engine.operations.items import Answer
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.interfaces import Caller, Executor
from stator_node.roles.gateway import GatewayRole

PLANS_MAX: Final = 8_192


class DaxAuthorizer:
    """A stage that checks `dax:` actions. `arn` returns the cache's ARN.

    It is an `interfaces.Executor` once `before` has given it the next one.
    """

    operations: frozenset[str]

    def __init__(self, role: GatewayRole, directory: AccountCache, arn: Callable[[], str]) -> None:
        self._role = role
        self._arn = arn
        self._evaluator = Evaluator(PLANS_MAX)
        self._always: BoundedCache[tuple[Principal, str], None] = BoundedCache(PLANS_MAX)  # allowed
        directory.watch(self.forget)

    def before(self, executor: Executor) -> Executor:
        self.operations, self._execute = executor.operations, executor.execute
        return self

    def forget(self) -> None:
        """Forget cached decisions, because policies or the cache's name have changed."""
        self._evaluator.plans.clear()
        self._always.clear()

    def execute(self, operation: str, body: dict[str, Any], caller: Caller) -> Answer:
        who = caller.principal
        if (
            who is not None
            and caller.origin.cache == "dax"
            and (who, operation) not in self._always.entries
        ):
            self._check(who, operation, body, caller)
        return self._execute(operation, body, caller)

    def admit(self, caller: Caller) -> None:
        """Raise AccessDeniedException unless the caller may use the cache in some way."""
        if (who := caller.principal) is None:
            return
        refusals = []
        for action in permissions.ACTIONS:
            for enclosing in ("", *permissions.TRANSACTIONS):
                if (refusal := self._refusal(who, f"dax:{action}", enclosing, caller)) is None:
                    return
                refusals.append(refusal)
        raise refusals[0]

    def _check(self, who: Principal, operation: str, body: dict[str, Any], caller: Caller) -> None:
        enclosing = operation if operation in permissions.TRANSACTIONS else ""
        for action in permissions.actions_of(operation, body):
            if (refusal := self._refusal(who, action, enclosing, caller)) is not None:
                self._role.turned_away(operation, body, refusal, caller)
                raise refusal
        plain = Permission(f"dax:{operation}", self._arn())
        if not enclosing and self._evaluator.plan_of(who, plain).always:
            self._always.put((who, operation), None)

    def _refusal(
        self, who: Principal, action: str, enclosing: str, caller: Caller
    ) -> AccessDeniedException | None:
        keys: Keys = {permissions.ENCLOSING_OPERATION: enclosing} if enclosing else {}
        need = Permission(action, self._arn(), keys)
        setting = connection_keys(caller, self._role.clock.now(), need.region)
        return self._evaluator.refusal(who, need, setting)
