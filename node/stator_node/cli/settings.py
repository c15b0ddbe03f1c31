"""What each command that is no server runs with. `arguments.py` makes them."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from stator_node.features.migration.settings import MigrateSettings
from stator_node.roles.settings import ConsoleSettings, ServerSettings, TemplateSettings


@dataclass(frozen=True, slots=True)
class VerifySettings:
    """What `stator verify` looks at."""

    folder: Path
    others: tuple[Path, ...] = ()  # of other nodes of its cluster
    encryption_key: Path | None = None  # None: only the files of an encrypted one are checked
    kms_socket: Path | None = None
    old_kms_socket: Path | None = None


@dataclass(frozen=True, slots=True)
class ApplySettings:
    """What `stator apply` reads, and where its tables go."""

    templates: TemplateSettings
    region: str
    account: str
    endpoint: str | None  # None: they are printed as objects, for which the last two are
    dry_run: bool
    pool: str
    region_endpoints: dict[str, str]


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
    full_speed: bool = False
    every: float | None = None
    all: bool = False
    owner: str | None = None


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


@dataclass(frozen=True, slots=True)
class TriggersSettings:
    """What `stator triggers` asks a gateway for."""

    endpoint_url: str
    output: str
    action: str = "list"
    table: str | None = None
    uuid: str | None = None


Settings = (
    ServerSettings
    | ConsoleSettings
    | ApplySettings
    | VerifySettings
    | DrainSettings
    | ClusterSettings
    | ArchiveSettings
    | ReplicationSettings
    | HotSettings
    | CostSettings
    | ExplainSettings
    | TriggersSettings
    | MigrateSettings
)
