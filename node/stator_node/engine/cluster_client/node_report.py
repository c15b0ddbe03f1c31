"""What a storage node reports of itself. Its replicas are in `reported_replica.py`.

Each field is the member of that name, which `node_requests.py` or an entry of its `reported`
writes. A member that a node leaves out has its default.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from stator_core.json_types import Members
from stator_core.records import Record


@dataclass(frozen=True, slots=True)
class SeenSupervisor(Record):
    """The supervisor with the greatest epoch that has reached a node: `epoch_requests.py`."""

    epoch: int = 0
    host: str | None = None


@dataclass(frozen=True, slots=True)
class ReportedProblem(Record):
    """`cause` is text, so that a cause of a later release is shown too."""

    cause: str
    detail: str


@dataclass(frozen=True, slots=True)
class EmptyReplica(Record):
    """A replica that has never had a state, and so cannot say which table it belongs to."""

    partition_id: int
    replica_id: int


@dataclass(frozen=True, slots=True)
class WaitingLocks(Record):
    missed: tuple[int, ...] = ()  # the identifiers of the tables that the node's locks wait for


@dataclass(frozen=True, slots=True)
class LogOverride(Record):
    number: int
    level: str
    ends: int  # by the node's `life`


@dataclass(frozen=True, slots=True)
class LogRound(Record):
    """The latest question about log levels, which a node passes on: `log_level/rounds.py`."""

    round: int
    override: LogOverride | None = None


@dataclass(frozen=True, slots=True)
class NodeReport(Record):
    node_id: str = ""
    zone: str = ""
    pod: str = ""  # its host name
    life: int = 0  # monotonic milliseconds since its start
    ending: bool = False
    problems: tuple[ReportedProblem, ...] = ()
    notes: dict[str, list[dict[str, str]]] = field(default_factory=dict)  # `problem_notes.py`
    supervisors: SeenSupervisor = SeenSupervisor()
    excluded: tuple[str, ...] | None = None  # `transport/excluded_nodes.py`
    unreached: tuple[str, ...] = ()  # the nodes that it cannot call
    mark: int = 0  # of its volume: `volume_watch.py`
    free_bytes: int = 0
    reserve_bytes: int = 0
    resources: dict[str, float | str] = field(default_factory=dict)  # `resource_use.py`
    rebuilding: tuple[int, ...] = ()  # the partitions whose replicas get or await a snapshot
    empty: tuple[EmptyReplica, ...] = ()
    sealed: tuple[int, ...] = ()  # the identifiers of the tables that have a seal there
    transactions: WaitingLocks = WaitingLocks()
    format_level: int = 0  # the newest that it supports
    stored_format_level: int = 0  # of its directory
    older_processes: dict[str, int] = field(default_factory=dict)  # the levels of those linked
    # Of features.
    object_store: str | None = None  # the fingerprint of the store that it uses
    archive: str | None = None  # the archive's owner as it knows it; None without an archive
    tasks: bool = False  # It has the object store, and so can run tasks.
    replication: bool = False  # It can reach other Regions.
    only_counts: bool = False  # It enforces no capacity.
    encryption: Members | None = None  # an `EncryptionStatus`, if it has a key
    sources_of: tuple[str, ...] = ()  # the restores that have sealed something there
    log_round: LogRound | None = None
