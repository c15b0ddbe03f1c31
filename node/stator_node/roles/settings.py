"""What each server process runs with. The command line makes them, and its roles read them."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from stator_node.api.certificate_files import CertificateFiles
from stator_node.engine.object_store.settings import StoreSettings
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.telemetry.settings import TelemetrySettings

if TYPE_CHECKING:
    from stator_node.engine.transport.links import Address
    from stator_node.roles.steps import Step

T = TypeVar("T")
Seed = tuple[str, int]  # a host's name, whose every address counts, and a port


@dataclass(frozen=True, slots=True)
class RegionSettings:
    """Which Region a process is of. Without these, all Regions are one."""

    own: str
    endpoints: dict[str, str]  # HOST:PORT by Region; the own may be among them
    tls: Path | None
    listens: Address | None  # None: it only calls


@dataclass(frozen=True, slots=True)
class TemplateSettings:
    """The files that tables are made from, and the values that those leave open."""

    files: tuple[Path, ...]
    parameters: tuple[tuple[str, str], ...] = field(default=(), repr=False)
    runs_functions: bool = False


@dataclass(frozen=True, slots=True)
class SeedFile:
    """The items for a table that a start creates. `options` say how the file is read."""

    table: str
    path: Path
    options: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerSettings:
    """What every server has. `features` holds what their own flags have made, by its type."""

    tls: TlsFiles | None = None
    enforce_capacity: bool = False
    strict: bool = False  # Only `stator local` has the flag.
    telemetry: TelemetrySettings = field(default_factory=TelemetrySettings)
    features: dict[type, Any] = field(default_factory=dict)

    def of(self, kind: type[T]) -> T | None:
        """A feature's settings. None: this server lacks its flags, or they leave it off."""
        return self.features.get(kind)

    @property
    def regions(self) -> RegionSettings | None:
        """The flags of global tables make these, and several other features read them."""
        return self.of(RegionSettings)


@dataclass(frozen=True, slots=True)
class LocalSettings(ServerSettings):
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
    in_memory: bool = False  # `folder` is temporary
    preload: bool = False  # Otherwise one process loads rare operations at their first request.
    templates: TemplateSettings | None = None
    seed_files: tuple[SeedFile, ...] = ()
    https: CertificateFiles | None = None
    memory: int | None = None  # bytes; None: by the container's limit
    disk_reserve: int | None = None  # bytes; None: by the sizes of the volume and of the data
    deduplicate_retries: bool = False
    cors_origins: tuple[str, ...] | None = None  # None: any, and the first foreign one is logged
    metrics_port: int | None = None  # None: nobody scrapes
    store: StoreSettings | None = None
    pool_key: Path | None = None  # None: the account is not sealed
    split_operations: int | None = None  # a second; None: as many as in a pool
    console_port: int | None = None  # None: there is no console
    steps: tuple[Step, ...] = ()  # that it takes as its own client, before the ready line


@dataclass(frozen=True, slots=True)
class NodeSettings(ServerSettings):
    """What `stator node` runs with."""

    folder: Path
    host: str
    port: int
    cluster_id: str
    zone: str
    with_parent: bool
    ttl_round_seconds: float
    test_clock: bool = False
    health_port: int | None = None  # None: nobody asks
    seeds: tuple[Seed, ...] = ()
    fence_file: Path | None = None  # None: nobody can keep it out
    memory: int | None = None  # bytes; None: by the container's limit
    memory_request: int | None = None  # bytes that its pod requests; None: nobody has said
    move_bytes_per_second: int | None = None  # None: no limit
    disk_reserve: int | None = None  # bytes; None: by the sizes of the volume and of the data
    store: StoreSettings | None = None  # None: there is no archive


@dataclass(frozen=True, slots=True)
class GatewaySettings(ServerSettings):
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
    https: CertificateFiles | None
    deduplicate_retries: bool
    cors_origins: tuple[str, ...] | None = None  # None: any, and the first foreign one is logged
    pool_key: Path | None = None  # None: the account is not sealed


@dataclass(frozen=True, slots=True)
class ConsoleSettings:
    """What `stator console` runs with."""

    host: str
    port: int
    endpoint: str
    region: str
    allowed_hosts: tuple[str, ...] = ()
    endpoint_certificate: Path | None = None  # None: authorities verify the endpoint
    with_parent: bool = False


@dataclass(frozen=True, slots=True)
class SupervisorSettings(ServerSettings):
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
    store: StoreSettings | None = None  # None: there is no archive
    pool_key: Path | None = None  # None: the account is not sealed
    moves_per_pod: int | None = None  # None: the planner's default
