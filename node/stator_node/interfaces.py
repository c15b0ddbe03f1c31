"""Interfaces to execution, disk and clock: Protocols, each with a real and an in-memory form.

`Executor` stands between the two client servers (`api/http/server.py`, `api/grpc/server.py`)
and the router; `ItemStore` between the engine and the disk (`storage/rocksdb.py`, `memory.py`);
`Clock` between everybody and time (`clock.py`, `memory.py`).
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, Protocol, get_args

from stator_node.pending import Pending

if TYPE_CHECKING:
    from stator_core.model.policies.principal import Principal

Family = Literal["items", "indexes", "changes", "expiries", "transactions", "meta", "log"]
FAMILIES: Final[tuple[Family, ...]] = get_args(Family)

# (family, key, value); value None deletes the key.
Operation = tuple[Family, bytes, bytes | None]
KeyRange = tuple[Family, bytes, bytes]  # [start, end)

# What one `Cursor.take` reads, unless the caller gives another budget.
TAKE_BYTES: Final = 128 * 1024


class StorageFailed(Exception):
    """The disk or the database refused; the text is theirs."""


class StorageDamaged(StorageFailed):
    """What the disk holds is not what was written there: a checksum of the database is wrong."""


class StorageLocked(StorageFailed):
    """The value under `key` is intact, but its table's key is unavailable, perhaps `briefly`."""

    def __init__(self, text: str, key: bytes = b"", *, briefly: bool = False) -> None:
        super().__init__(text)
        self.key = key
        self.briefly = briefly


class TraceParent(NamedTuple):
    """A span of a trace, by the numbers of W3C Trace Context."""

    trace_id: int
    span_id: int


CachePort = Literal["", "http", "dax"]  # which of the cache's ports, if any


class Origin(NamedTuple):
    """The connection that a request came by. `address` is the peer's IP address, or empty."""

    address: str = ""
    is_secure: bool = False
    user_agent: str = ""
    cache: CachePort = ""


_NO_ORIGIN: Final = Origin()


@dataclass(slots=True)
class Receipt:
    """The id of the next answer on a connection, where that had to be known before the answer."""

    request_id: bytes | None = None

    def __init__(self, request_id: bytes | None = None) -> None:
        self.request_id = request_id


@dataclass(slots=True, unsafe_hash=True)
class Caller:
    """Who signed a request: the access key, and the account and Region that it acts in.

    `endpoint` is the host and port by which the client reached this server; it is needed
    for DescribeEndpoints only. `invocation` is the id that all attempts of the call share, if it is
    to be done once. `trace` is there if the request is traced. The request was authorized as if
    `absent_tables` did not exist, so a supervisor that has one of them answers `TABLE_APPEARED`.
    Requests share a caller, so it must not be changed.
    """

    access_key: str
    account: str
    region: str
    endpoint: str = ""
    invocation: str = ""
    trace: TraceParent | None = None
    origin: Origin = field(default=_NO_ORIGIN, compare=False)
    principal: Principal | None = field(default=None, compare=False)  # None: an administrator
    receipt: Receipt | None = field(default=None, compare=False)
    absent_tables: tuple[str, ...] = field(default=(), compare=False)
    reason: str = ""  # the operator's, for the audit of a deletion; no client can give one
    is_resent: bool = False  # an earlier attempt with this `invocation` may have taken effect
    invoked_at: float = 0.0  # when the server accepted this attempt, on the agreed clock; or 0

    def __init__(
        self,
        access_key: str,
        account: str,
        region: str,
        endpoint: str = "",
        invocation: str = "",
        trace: TraceParent | None = None,
        origin: Origin = _NO_ORIGIN,
        principal: Principal | None = None,
        receipt: Receipt | None = None,
        absent_tables: tuple[str, ...] = (),
        reason: str = "",
        is_resent: bool = False,
        invoked_at: float = 0.0,
    ) -> None:
        self.access_key = access_key
        self.account = account
        self.region = region
        self.endpoint = endpoint
        self.invocation = invocation
        self.trace = trace
        self.origin = origin
        self.principal = principal
        self.receipt = receipt
        self.absent_tables = absent_tables
        self.reason = reason
        self.is_resent = is_resent
        self.invoked_at = invoked_at


TABLE_APPEARED: Final = "The table has appeared since the request was authorized: try again."


# Answers one of the API's operations: it gets the request's members, and gives the answer's JSON.
ApiOperation = Callable[[dict[str, Any], Caller], bytes | Pending[bytes]]


class ObjectCaller(Caller):
    """A Table object, whose spec is carried out as a client would. No server makes one."""

    __slots__ = ()


class ScalingCaller(Caller):
    """Auto scaling, which changes units as a client would. No server makes one."""

    __slots__ = ()


class RestoringCaller(Caller):
    """A pool's restore, which makes its tables as a client would. No server makes one."""

    __slots__ = ()


class Executor(Protocol):
    """Answers DynamoDB operations. `router.Router` is the product's."""

    @property
    def operations(self) -> frozenset[str]:
        """The names of the operations it knows."""

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        """Return the JSON answer, at once or later. Raises (or fails with) DynamoDBError."""


# Sends a message to the controller of another Region. None: no such Region is known.
AskRegion = Callable[[str, dict[str, Any]], Awaitable[dict[str, Any] | None]]
# Answers one member of such a message. It is given the sender's Region first.
RegionListener = Callable[[str, Any], Awaitable[dict[str, Any]]]


class RefusalCallback(Protocol):
    """Is called for a request that is refused before it is executed. `operation` may be empty."""

    def __call__(
        self,
        operation: str,
        body: dict[str, Any],
        error: BaseException,
        caller: Caller | None = None,
    ) -> None: ...


def stranger_at(address: str) -> Caller:
    """Return the caller of a request that was not authenticated, for a `RefusalCallback`."""
    return Caller("", "", "", origin=Origin(address))


def ignore_refusal(
    operation: str, body: dict[str, Any], error: BaseException, caller: Caller | None = None
) -> None:
    """A `RefusalCallback` for where nothing is counted."""


class Clock(Protocol):
    """Wall time and monotonic time, in seconds."""

    def now(self) -> float:
        """Seconds since the epoch."""

    def monotonic(self) -> float:
        """Seconds since some fixed moment; never goes back, and counts the machine's sleep."""


class Cursor(Protocol):
    """A scan of the entries of a range in key order, or against it, as they were at its start."""

    is_exhausted: bool  # whether the last `take` has met the end of the range

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[tuple[bytes, bytes]]:
        """Return up to `count` entries, ending with the one that brings the values to `bytes_max`.

        So a short result does not mean that no entry is left. Only an empty result or
        `is_exhausted` does. Raises StorageFailed.
        """

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        """Yield the entries one by one. Raises StorageFailed."""


class SeekingCursor(Cursor, Protocol):
    def seek(self, key: bytes) -> None:
        """Go on from the first entry at or above `key`; in reverse, from the last one below it."""


class ItemStore(Protocol):
    """Ordered bytes in families, atomic batches, explicit durability."""

    get: Callable[[bytes], bytes | None]  # of the family "items": the hot path's point read
    disk_reads: object  # None, until the process sets the `DiskReads` of a store on a disk

    def get_from(self, family: Family, key: bytes) -> bytes | None: ...

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> Cursor: ...

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None: ...

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        """Write, unless the store is behind with its own work: then False, and nothing is done."""

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        """Durable no later than any write that follows it."""

    def sync(self) -> None: ...

    def reopen(self) -> None: ...

    def close(self) -> None: ...


class DiskStore(ItemStore, Protocol):
    """An item store as the process sees it that has opened it."""

    def flush(self) -> None:
        """Leave no log to replay."""


class SeekingStore(DiskStore, Protocol):
    """What an encrypted store needs below it."""

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> SeekingCursor: ...


class ScratchCipher(Protocol):
    """Encrypts the scratch files of an encrypted directory: `encryption/scratch.py`."""

    def encrypt(self, plain: bytes) -> bytes: ...

    def decrypt(self, encrypted: bytes) -> bytes: ...
