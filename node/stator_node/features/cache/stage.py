"""The cache as the last stage of a gateway. Only requests of the cache's ports use it.

All stages before it have seen a hit as they see any request, so policies and the audit hold.
"""

from __future__ import annotations

from collections.abc import Sequence

from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.errors import DynamoDBError
from stator_core.features.cache.contents import Contents
from stator_core.json_types import Body
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import (
    TOTAL_SECONDS_MAX,
    KeySpan,
    PartitionCalls,
)
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.statements import StatementOperations
from stator_node.engine.routing.index_waits import IndexWaits
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.freshness import Freshness
from stator_node.features.cache.reads import Reads
from stator_node.features.cache.writes import Writes
from stator_node.interfaces import Caller, Executor
from stator_node.pending import Pending, then
from stator_node.roles.gateway import GatewayRole


class CacheStage:
    """An `interfaces.Executor` that sends the requests of the cache's ports through the cache."""

    def __init__(
        self,
        role: GatewayRole,
        contents: Contents,
        freshness: Freshness,
        counters: Counters,
        router: Executor,
        at_leaders: Executor | None = None,
        index_waits: IndexWaits | None = None,
    ) -> None:
        """`at_leaders` reads the misses, if `router` might ask a replica that is behind."""
        self.operations = router.operations
        self._execute = router.execute
        self._counters = counters
        serving, at_leaders = role.known.serving, at_leaders or router
        reads = Reads(
            contents, freshness, serving, at_leaders.execute, counters, role.clock, index_waits
        )
        writes = Writes(contents, freshness, serving, router.execute, role.clock)
        self._cached = reads.by_name() | writes.by_name()
        self._cached |= StatementOperations(serving, self._of_statement, None).operations()

    def execute(self, operation: str, body: Body, caller: Caller) -> Answer:
        if not caller.origin.cache:
            return self._execute(operation, body, caller)
        self._counters.requests[operation] += 1
        try:
            answer = self._through_cache(operation, body, caller)
        except Exception as error:
            self._count(error)
            raise
        if isinstance(answer, Pending):
            answer.listen(self._ended)
        return answer

    def _through_cache(self, operation: str, body: Body, caller: Caller) -> Answer:
        cached = self._cached.get(operation)
        return cached(body, caller) if cached else self._execute(operation, body, caller)

    def _of_statement(self, operation: str, body: Body, caller: Caller) -> Answer:
        """Execute a statement's request, and return plain bytes, because PartiQL parses them."""
        answer = self._through_cache(operation, body, caller)
        return bytes(answer) if isinstance(answer, bytes) else then(answer, bytes)

    def _ended(self, done: Pending[bytes]) -> None:
        if done.error is not None:
            self._count(done.error)

    def _count(self, error: BaseException) -> None:
        if isinstance(error, THROTTLED):
            self._counters.throttled += 1
        if isinstance(error, DynamoDBError) and error.http_status < 500:
            self._counters.errors += 1
        else:
            self._counters.faults += 1


class LeaderCalls(PartitionCalls):
    """Sends eventual reads to leaders too: another replica may be behind by any time."""

    def __init__(self, calls: PartitionCalls) -> None:
        super().__init__(calls.view, calls.clock, calls.chance, calls.look)
        self.make, self.read_catalog = calls.make, calls.read_catalog

    def send(
        self,
        identifier: int,
        places: Sequence[int],
        operation: OperationCode,
        body: bytes,
        *,
        eventual: bool = False,
        is_write: bool = False,
        seconds: float = TOTAL_SECONDS_MAX,
        span: KeySpan | None = None,
    ) -> Pending[bytes]:
        asked = identifier, places, operation, body
        return super().send(*asked, is_write=is_write, seconds=seconds, span=span)
