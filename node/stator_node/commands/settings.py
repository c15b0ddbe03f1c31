"""What each command of `stator` runs with.

Made from the command line by `arguments.py`; read by the module that does the command.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

from stator_node.audit.settings import AuditSettings
from stator_node.buckets.settings import StoreSettings
from stator_node.gateway.door_files import DoorFiles
from stator_node.telemetry.settings import TelemetrySettings
from stator_node.transport.links import Address
from stator_node.transport.tls_files import TlsFiles

Seed = tuple[str, int]  # a host's name, whose every address counts, and a port


@dataclass(frozen=True, slots=True)
class RegionSettings:
    """Which Region a process is of. Without these, all Regions are one."""

    own: str
    endpoints: dict[str, str]  # HOST:PORT by Region; the own may be among them
    tls: Path | None
    listens: Address | None  # None: it only calls


@dataclass(frozen=True, slots=True)
class LocalSettings:
    """What `stator local` runs with."""

    folder: Path
    host: str
    port: int
    grpc_port: int
    access_keys: Path | None
    region: str
    account: str
    sync: bool
    table_delay_seconds: float
    zones: int
    test_clock: bool
    ttl_round_seconds: float
    tls: TlsFiles | None = None
    https: DoorFiles | None = None
    memory: int | None = None  # bytes; None: by the container's limit
    deduplicate_retries: bool = False
    metrics_port: int | None = None  # None: nobody scrapes
    strict: bool = False
    store: StoreSettings | None = None
    regions: RegionSettings | None = None
    enforce_capacity: bool = False
    telemetry: TelemetrySettings = field(default_factory=TelemetrySettings)
    prices: Path | None = None  # None: those that come with Stator
    access: Path | None = None
    encryption_key: Path | None = None  # with neither, the folder is not encrypted
    kms_socket: Path | None = None
    old_kms_socket: Path | None = None
    audit: AuditSettings | None = None


@dataclass(frozen=True, slots=True)
class VerifySettings:
    """What `stator verify` looks at."""

    folder: Path
    encryption_key: Path | None = None  # None: only the files of an encrypted one are checked
    kms_socket: Path | None = None
    old_kms_socket: Path | None = None


@dataclass(frozen=True, slots=True)
class NodeSettings:
    """What `stator node` runs with."""

    folder: Path
    host: str
    port: int
    cluster_id: str
    zone: str
    with_parent: bool
    ttl_round_seconds: float
    test_clock: bool = False
    tls: TlsFiles | None = None
    health_port: int | None = None  # None: nobody asks
    seeds: tuple[Seed, ...] = ()
    fence_file: Path | None = None  # None: nobody can keep it out
    memory: int | None = None  # bytes; None: by the container's limit
    store: StoreSettings | None = None  # None: there is no archive
    regions: RegionSettings | None = None
    enforce_capacity: bool = False
    telemetry: TelemetrySettings = field(default_factory=TelemetrySettings)
    encryption_key: Path | None = None  # with neither, the folder is not encrypted
    kms_socket: Path | None = None
    old_kms_socket: Path | None = None


@dataclass(frozen=True, slots=True)
class GatewaySettings:
    """What `stator gateway` runs with."""

    host: str
    port: int
    grpc_port: int
    cluster_id: str
    zone: str
    seeds: tuple[Seed, ...]
    supervisor: tuple[Seed, ...]
    access_keys: Path | None
    region: str
    account: str
    health_port: int | None
    tls: TlsFiles | None
    https: DoorFiles | None
    deduplicate_retries: bool
    regions: RegionSettings | None = None
    enforce_capacity: bool = False
    telemetry: TelemetrySettings = field(default_factory=TelemetrySettings)
    account_patience_seconds: float = 3_600.0
    audit: AuditSettings | None = None


@dataclass(frozen=True, slots=True)
class SupervisorSettings:
    """What `stator supervisor` runs with."""

    folder: Path
    host: str
    port: int
    cluster_id: str
    seeds: tuple[Seed, ...]
    account: str
    table_delay_seconds: float
    operator_port: int | None  # None: there is no operator
    tables_by_operator: bool  # `Table` objects are the truth; clients ask them
    region: str
    health_port: int | None
    tls: TlsFiles | None
    store: StoreSettings | None = None  # None: there is no archive
    regions: RegionSettings | None = None
    enforce_capacity: bool = False
    telemetry: TelemetrySettings = field(default_factory=TelemetrySettings)
    prices: Path | None = None  # None: those that come with Stator
    encryption_key: Path | None = None  # with neither, the folder is not encrypted
    kms_socket: Path | None = None
    old_kms_socket: Path | None = None


@dataclass(frozen=True, slots=True)
class DrainSettings:
    """Which pod `stator drain` asks: the one of this port."""

    health_port: int


@dataclass(frozen=True, slots=True)
class ClusterSettings:
    """What `stator cluster` asks the supervisor for. What an action does not take is None."""

    folder: Path
    action: str  # "status", "drain", "remove", "split", "merge" or "transfer"
    output: str
    node: str | None = None
    subject: str | None = None  # a partition, or a table
    at: str | None = None
    cancel: bool = False
    minutes: int | None = None
    top: int | None = None


@dataclass(frozen=True, slots=True)
class ArchiveSettings:
    """What `stator archive` and `stator rehearse` ask a gateway for. Times are in seconds."""

    endpoint_url: str
    action: str  # "status", "list", "restore", "cancel" or "rehearse"
    output: str
    table: str | None = None
    table_id: str | None = None
    backup: str | None = None
    target: str | None = None
    time: float | None = None
    dry_run: bool = False
    every: float | None = None


@dataclass(frozen=True, slots=True)
class ReplicationSettings:
    """What `stator regions` asks a gateway for."""

    endpoint_url: str
    action: str
    output: str
    table: str | None = None
    region: str | None = None
    accept_loss: bool = False


@dataclass(frozen=True, slots=True)
class HotSettings:
    """What `stator hot` asks a gateway for. None leaves the choice to it."""

    endpoint_url: str
    output: str
    subject: str | None  # a table
    minutes: int | None
    top: int | None


@dataclass(frozen=True, slots=True)
class CostSettings:
    """What `stator cost` asks a gateway for. None leaves the choice to it."""

    endpoint_url: str
    output: str
    table: str | None
    window: float | None  # seconds
    prices: Path | None
    print_prices: bool


@dataclass(frozen=True, slots=True)
class ExplainSettings:
    """What `stator access explain` asks a gateway."""

    endpoint_url: str
    output: str
    user: str | None
    role: str | None  # NAME or NAME/SESSION
    action: str
    resource: str | None
    request: str | None  # JSON, or file://FILE
    context: list[tuple[str, str]]


Settings = (
    LocalSettings
    | VerifySettings
    | NodeSettings
    | GatewaySettings
    | SupervisorSettings
    | DrainSettings
    | ClusterSettings
    | ArchiveSettings
    | ReplicationSettings
    | HotSettings
    | CostSettings
    | ExplainSettings
)
