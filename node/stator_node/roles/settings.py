"""What each server process runs with. The command line makes them, and its roles read them.

Only `processes/` and `cli/` ask which of these classes they have. Where commands differ, the
difference is a member with a name of its own, such as `refuses_mistakes`.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Self

from stator_node.api.certificate_files import CertificateFiles
from stator_node.engine.object_store.settings import StoreSettings
from stator_node.engine.transport.tls_files import TlsFiles, is_loopback
from stator_node.telemetry.settings import TelemetrySettings

if TYPE_CHECKING:
    from stator_node.engine.transport.links import Address
    from stator_node.roles.steps import Step

Seed = tuple[str, int]  # a host's name, whose every address counts, and a port


@dataclass(frozen=True, slots=True)
class RegionSettings:
    """Which Region a process is of. Without these, all Regions are one."""

    own: str
    endpoints: dict[str, str]  # HOST:PORT by Region; the own may be among them
    tls: Path | None
    listens: Address | None  # None: it only calls
    own_flag: str = "--own-region"  # the flag that gave `own`, for messages

    @property
    def others(self) -> frozenset[str]:
        return frozenset(self.endpoints) - {self.own}


@dataclass(frozen=True, slots=True)
class SeedFile:
    """The items for a table that a start creates. `options` say how the file is read."""

    table: str
    path: Path
    options: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerSettings:
    """What every server has. `features` holds what their own flags have made, by its type."""

    # Whether a wrong price file, Region name or Region certificate ends the start. A pod only logs
    # the mistake, because its pool needs it all the same.
    refuses_mistakes: ClassVar[bool] = False

    host: str
    memory: int | None = None  # bytes; None: by the container's limit
    tls: TlsFiles | None = None
    link_compression: bool = True
    enforce_capacity: bool = False
    strict: bool = False  # Only `stator local` has the flag.
    telemetry: TelemetrySettings = field(default_factory=TelemetrySettings)
    features: dict[type, Any] = field(default_factory=dict)

    def of[T](self, kind: type[T]) -> T | None:
        """Return a feature's settings, or None if this server lacks its flags or has it off."""
        return self.features.get(kind)

    def including(self, of_feature: object) -> Self:
        """Return a copy that has these settings of a feature. None adds nothing."""
        if of_feature is None:
            return self
        return replace(self, features=self.features | {type(of_feature): of_feature})

    @property
    def regions(self) -> RegionSettings | None:
        """The flags of global tables make these, and several other features read them."""
        return self.of(RegionSettings)

    @property
    def store(self) -> StoreSettings | None:
        """The flags of backups make these, and triggers use the same store. None: there is none."""
        return self.of(StoreSettings)

    @property
    def has_private_links(self) -> bool:
        """Whether no other machine can overhear what the cluster's processes tell each other."""
        return self.tls is not None or is_loopback(self.host)

    def node_seeds(self) -> tuple[Seed, ...]:
        """Return the names under which this process finds storage nodes, if it needs any."""
        return ()


@dataclass(frozen=True, slots=True)
class LocalSettings(ServerSettings):
    """What `stator local` runs with."""

    refuses_mistakes: ClassVar[bool] = True
    caller_name: ClassVar[str] = "stator"  # who the control role acts as by itself
    label: ClassVar[str] = "stator local"  # names it in a listing of the archive

    folder: Path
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
    has_jar: bool = False  # The command line has `-jar`, so its caller expects DynamoDB Local.
    preload: bool = False  # Otherwise one process loads rare operations at their first request.
    seed_files: tuple[SeedFile, ...] = ()
    https: CertificateFiles | None = None
    disk_reserve: int | None = None  # bytes; None: by the sizes of the volume and of the data
    deduplicate_retries: bool = False
    cors_origins: tuple[str, ...] | None = None  # None: any, if the server has keys
    metrics_port: int | None = None  # None: nobody scrapes
    pool_key: Path | None = None  # None: the account is not sealed
    split_operations: int | None = None  # a second; None: as many as in a pool
    console_port: int | None = None  # None: there is no console
    steps: tuple[Step, ...] = ()  # that it takes as its own client, before the ready line

    @property
    def has_private_links(self) -> bool:
        return True  # Its `host` is for clients. The zones are on loopback.


@dataclass(frozen=True, slots=True)
class NodeSettings(ServerSettings):
    """What `stator node` runs with."""

    folder: Path
    port: int
    cluster_id: str
    zone: str
    with_parent: bool
    ttl_round_seconds: float
    test_clock: bool = False
    health_port: int | None = None  # None: nobody asks
    seeds: tuple[Seed, ...] = ()
    fence_file: Path | None = None  # None: nobody can keep it out
    memory_request: int | None = None  # bytes that its pod requests; None: nobody has said
    move_bytes_per_second: int | None = None  # None: no limit
    disk_reserve: int | None = None  # bytes; None: by the sizes of the volume and of the data

    def node_seeds(self) -> tuple[Seed, ...]:
        return self.seeds


@dataclass(frozen=True, slots=True)
class GatewaySettings(ServerSettings):
    """What `stator gateway` runs with."""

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
    cors_origins: tuple[str, ...] | None = None  # None: any, if the server has keys
    pool_key: Path | None = None  # None: the account is not sealed

    def node_seeds(self) -> tuple[Seed, ...]:
        return self.seeds


@dataclass(frozen=True, slots=True)
class SupervisorSettings(ServerSettings):
    """What `stator supervisor` runs with."""

    caller_name: ClassVar[str] = "operator"

    folder: Path
    port: int
    cluster_id: str
    seeds: tuple[Seed, ...]
    account: str
    table_delay_seconds: float
    region: str
    health_port: int | None
    pool_key: Path | None = None  # None: the account is not sealed
    moves_per_pod: int | None = None  # None: the planner's default
    split_operations: int | None = None  # a second; likewise

    @property
    def label(self) -> str:
        return f"cluster {self.cluster_id}"

    def node_seeds(self) -> tuple[Seed, ...]:
        return self.seeds
