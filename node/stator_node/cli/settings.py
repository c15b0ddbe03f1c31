"""What `stator verify`, `drain` and `cluster` run with. `arguments.py` makes them."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.features.encryption.flags import KeySettings

if TYPE_CHECKING:
    from stator_node.engine.transport.tls_files import TlsFiles


@dataclass(frozen=True, slots=True)
class VerifySettings:
    """What `stator verify` looks at."""

    folder: Path
    others: tuple[Path, ...] = ()  # of other nodes of its cluster
    accept_loss: bool = False
    # Without keys, only the files of an encrypted directory are checked.
    keys: KeySettings = field(default_factory=KeySettings)


@dataclass(frozen=True, slots=True)
class DrainSettings:
    """Which pod `stator drain` asks: the one of this port."""

    health_port: int


@dataclass(frozen=True, slots=True)
class InitSettings:
    """Which storage nodes `stator cluster init` makes a pool of."""

    cluster_id: str
    seeds: tuple[tuple[str, int], ...]
    tls: TlsFiles | None
    output: str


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
    status: bool = False
    minutes: int | None = None
    top: int | None = None
    audit: str | None = None  # the sink that records `finalize`, `undelete` or `purge`
    user: str | None = None
    table_id: str | None = None
    new_name: str | None = None
    level: str | None = None
    endpoint_url: str | None = None  # If it is given, the folder is not used.
