"""The settings that `cli/console_flags.py` and `kubectl stator console` make."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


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
