"""What `stator verify`, `drain` and `cluster` run with. `arguments.py` makes them."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class VerifySettings:
    """What `stator verify` looks at."""

    folder: Path
    others: tuple[Path, ...] = ()  # of other nodes of its cluster
    encryption_key: Path | None = None  # None: only the files of an encrypted one are checked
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
