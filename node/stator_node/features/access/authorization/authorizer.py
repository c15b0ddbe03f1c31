"""The authorizer: an executor that passes on what the caller may do, and refuses the rest.

Only the servers call it, and Regions for what they forward, so what processes ask of each other is
not evaluated again. The usual request on items takes the fast path (`fast_path.py`), which can only
let through. Whatever it does not goes to `full_evaluation.py`, which is not even imported until it
is needed.

Start keys, NextTokens and iterators need no check, because each must lie within what its request
reads. Storage nodes check nothing, because they would need the account.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from stator_core.bounded_cache import BoundedCache
from stator_core.features.access.authorization.leading_keys import OF_BATCHES, OF_ONE_TABLE, UNUSUAL
from stator_core.requests.references.members import may_have_arn
from stator_core.services import SCALING, named
from stator_node.features.access.authorization.definitions import (
    EXPLAIN_OPERATIONS,
    POLICY_MEMBERS,
    GatewayParts,
)
from stator_node.interfaces import Caller, Executor
from stator_node.pending import Pending

if TYPE_CHECKING:
    from stator_core.model.policies.principal import Principal
    from stator_node.features.access.authorization.fast_path import FastPath
    from stator_node.features.access.authorization.full_evaluation import FullEvaluation


# These can touch a table in another Region, whose policy binds administrators too.
_ACROSS_REGIONS: Final = frozenset(
    (
        *("UpdateTable", "UpdateTimeToLive", "UpdateTableReplicaAutoScaling"),
        *("CreateGlobalTable", "UpdateGlobalTable", "UpdateGlobalTableSettings"),
        *("RestoreTableToPointInTime", "StatorRestore", "StatorUpdateReplication"),
        *named(SCALING, "RegisterScalableTarget", "PutScalingPolicy", "PutScheduledAction"),
        *named(SCALING, "DeregisterScalableTarget", "DeleteScalingPolicy", "DeleteScheduledAction"),
    )
)


class Authorizer:
    """An `interfaces.Executor` that passes on only the requests that the caller may make."""

    def __init__(self, executor: Executor, parts: GatewayParts) -> None:
        self.operations = executor.operations | EXPLAIN_OPERATIONS
        self._execute = executor.execute
        self._parts = parts
        self._known = parts.known
        self._others = parts.place.others or ()
        # A purge meets the policy of a deleted table, which is not among `with_policies`.
        self._always_evaluated = EXPLAIN_OPERATIONS.union(POLICY_MEMBERS, ("StatorPurgeTable",))
        if parts.place.others is not None:
            self._always_evaluated |= _ACROSS_REGIONS
        self._fast_paths: BoundedCache[tuple[Principal | None, str, str, str | None], FastPath] = (
            BoundedCache(parts.kept_max)
        )
        self._loaded: FullEvaluation | None = None
        parts.directory.watch(self._fast_paths.clear)

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        principal, known = caller.principal, self._known
        if principal is None and not known.with_policies and not known.unconfirmed:
            if operation not in self._always_evaluated or (
                operation in POLICY_MEMBERS and POLICY_MEMBERS[operation] not in body
            ):
                if may_have_arn(operation, body):
                    self._full_evaluation().check_account(operation, body, caller)
                return self._execute(operation, body, caller)
        try:
            if caller.region in self._others:
                passes = False
            elif operation in OF_ONE_TABLE:
                name, index = body["TableName"], body.get("IndexName")
                fast_path = self._fast_paths.entries.get((principal, operation, name, index))
                if fast_path is None or fast_path.table is not self._known.tables[name]:
                    fast_path = self._fast_path(principal, operation, name, index)
                passes = fast_path.passes(body, caller)
            else:
                passes = operation in OF_BATCHES and self._batch_passes(operation, body, caller)
        except UNUSUAL:
            passes = False
        if passes:
            return self._execute(operation, body, caller)
        return self._full_evaluation().execute(operation, body, caller)

    def _batch_passes(self, operation: str, body: dict[str, Any], caller: Caller) -> bool:
        parts = body["RequestItems"].items()
        return bool(parts) and all(
            self._fast_path(caller.principal, operation, name, None).passes(part, caller)
            for name, part in parts
        )

    def _fast_path(
        self, who: Principal | None, operation: str, name: str, index: str | None
    ) -> FastPath:
        """Return the cached fast path. Raises KeyError unless the table or read index exists."""
        table = self._known.tables[name]
        fast_path = self._fast_paths.entries.get((who, operation, name, index))
        if fast_path is None or fast_path.table is not table:
            fast_path = self._full_evaluation().fast_path(who, operation, table, index)
            self._fast_paths.put((who, operation, name, index), fast_path)
        return fast_path

    def _full_evaluation(self) -> FullEvaluation:
        """Return the full evaluation.

        It is loaded at its first use, because most servers on a laptop have no policy.
        """
        if self._loaded is None:
            from stator_node.features.access.authorization.full_evaluation import FullEvaluation

            self._loaded = FullEvaluation(self._execute, self._parts)
        return self._loaded
