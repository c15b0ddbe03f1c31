"""The gateway role: the stages that a request passes between the servers and the router."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Mapping, Set
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Protocol

from stator_core.exposition import Family, one
from stator_core.model.tables.table import Table
from stator_node.engine.operations.caller_counts import CallerCounts
from stator_node.engine.operations.request_metrics import CountedExecutor
from stator_node.engine.usage.deltas import Sources
from stator_node.interfaces import (
    ApiOperation,
    Clock,
    Executor,
    RefusalCallback,
    ignore_refusal,
)
from stator_node.pending import Pending
from stator_node.problems import Problems
from stator_node.roles.role import Role
from stator_node.roles.settings import GatewaySettings, LocalSettings

if TYPE_CHECKING:
    from ssl import SSLContext

    from stator_node.api.access_keys import AccessKeys
    from stator_node.api.http.request import ExtraEndpoint
    from stator_node.api.http.server import HttpServer
    from stator_node.engine.routing.remote_tables import RemoteTables

# In the order in which a request passes them. A stage that no feature adds costs nothing.
STAGES: Final = (
    "failed requests",  # logs them at the level debug
    "provisional pool",  # answers 503 until a new incarnation has its predecessor's data
    "audit",
    "sessions",
    "unknown tables",  # reads the catalog before a table is denied
    "DAX authorization",
    "authorization",
    "forwarding",  # to the Region that the request is signed for
    "counting",
    "fairness",
    "own Region",  # refuses the names and ARNs of others
    "strict rules",
    "cache",
)

Stage = Callable[[Executor], Executor]  # is given what stands behind it


class KnownTables(Protocol):
    """The catalog, or a gateway's view."""

    @property
    def tables(self) -> Mapping[str, Table]: ...
    @property
    def deleted(self) -> Mapping[int, Table]:
        """The deleted tables whose streams can still be read, by identifier."""

    @property
    def with_policies(self) -> Set[str]: ...
    @property
    def unconfirmed(self) -> Set[str]:
        """The tables whose policies and tags may be of any age, while there is no catalog."""

    def serving(self, name: str) -> Table:
        """Return the table that item operations reach by this name or ARN. Raises DynamoDBError."""

    def check_catalog(self) -> None:
        """Raise ServiceUnavailable while `tables` may lack any table, however old."""


class RequestQueue(Protocol):
    """Where requests wait before they are begun: `api/admission.py`, `throttling/fairness.py`."""

    @property
    def waiting(self) -> int: ...
    @property
    def shed(self) -> int: ...
    @property
    def late(self) -> int:
        """How many requests were begun after waiting for over a second."""


class FurtherPorts(Protocol):
    """A feature's own ports for clients. They open after HTTP's and gRPC's, and close first."""

    async def open(
        self, keys: AccessKeys, make_http: Callable[..., HttpServer], tls: SSLContext | None
    ) -> None:
        """Listen on the ports. Raises CannotStart. `close` follows either way."""

    async def close(self, grace_seconds: float) -> None: ...

    def where(self) -> str:
        """Return a sentence that is printed with the ready line."""


@dataclass(frozen=True, slots=True)
class ControlLink:
    """How a gateway reaches the control role. `remote` is None where that is in this process."""

    operation: Callable[[str], ApiOperation]  # by name, the internal ones too
    remote: RemoteTables | None = None
    seeks_supervisor: bool = False  # whether `remote` has been told where to look for one


class GatewayRole(Role):
    front: Executor  # what the servers ask, once it has started
    callers: CallerCounts  # there once the stages are assembled

    def __init__(
        self,
        settings: LocalSettings | GatewaySettings,
        known: KnownTables,
        control: ControlLink,
        operations: Mapping[str, ApiOperation],
        sources: Sources,
        clock: Clock,
        problems: Problems | None = None,
    ) -> None:
        """`operations` are the control role's. A feature may wrap them."""
        super().__init__(problems)
        self.settings = settings
        self.known = known
        self.control = control
        self.operations = dict(operations)
        self.sources = sources
        self.clock = clock
        self.checks_keys = False  # whether a key that it does not know is refused
        self.turned_away: RefusalCallback = ignore_refusal
        # Brings `known` up to date where that may lag: `CatalogReader.confirm`.
        self.read_catalog: Callable[[], Pending[None]] | None = None
        self.answered: Callable[[], float] = float  # counts requests, once it is assembled
        # With an audit, this is `Auditor.record_event` once the stages are assembled.
        self.record_event: Callable[[str, dict[str, Any], str, float], None] | None = None
        self.ready: list[Callable[[], Awaitable[object]]] = []  # awaited before it says so
        self.stages: dict[str, Executor] = {}  # by name: each with all behind it, once it is made
        self._stages: dict[str, Stage] = {"counting": self._counting}
        self.endpoints: dict[bytes, ExtraEndpoint] = {}  # further paths of the HTTP port
        self.ports: list[FurtherPorts] = []
        self.queues: list[RequestQueue] = []
        self.idle_pages: Callable[[], int] = lambda: 0  # counts the Queries that wait for an index
        self.add_metrics(self._queue_families)

    def add_stage(self, name: str, stage: Stage) -> None:
        if name not in STAGES or name in self._stages:
            raise ValueError(f"{name!r} is no stage, or is taken")
        self._stages[name] = stage

    def assemble(self, router: Executor) -> None:
        """Put the stages before the router. Call it before `start`."""
        self.front = router
        for name in reversed(STAGES):
            if name in self._stages:
                self.front = self._stages[name](self.front)
            self.stages[name] = self.front

    def _queue_families(self) -> Iterator[Family]:
        waiting = one(sum(queue.waiting for queue in self.queues))
        said = "requests that wait for their table's turn"
        yield Family("stator_gateway_waiting_requests", "gauge", said, waiting)
        shed = one(sum(queue.shed for queue in self.queues))
        said = "requests that were refused because they would have waited too long"
        yield Family("stator_gateway_shed_requests_total", "counter", said, shed)

    def _counting(self, executor: Executor) -> Executor:
        counted = CountedExecutor(executor, self.clock, lambda: self.known.tables)
        self.sources.add_samples(counted.samples)
        self.add_metrics(counted.families)
        self.turned_away, self.answered = counted.turned_away, counted.answered
        self.callers = counted.callers
        return counted
