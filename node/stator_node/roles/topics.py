"""The topics by which `--help` groups the flags of a server."""

from __future__ import annotations

import argparse
from typing import Final

from stator_node.roles.flag_values import port_of

DATA: Final = "data"
CLIENTS: Final = "clients"
CLUSTER: Final = "cluster"
ACCESS: Final = "access and audit"
CAPACITY: Final = "capacity"
ENCRYPTION: Final = "encryption at rest"
BACKUPS: Final = "object store, for backups, exports and imports"
GLOBAL_TABLES: Final = "global tables"
TRIGGERS: Final = "triggers"
CACHE: Final = "cache"
MONITORING: Final = "monitoring (OpenTelemetry's OTEL_* variables count too)"
TIMING: Final = "timing, mostly for tests"
_ORDER: Final = (
    *(DATA, CLIENTS, CLUSTER, ACCESS, CAPACITY, ENCRYPTION),
    *(BACKUPS, GLOBAL_TABLES, TRIGGERS, CACHE, MONITORING, TIMING),
)


def group(parser: argparse.ArgumentParser, topic: str) -> argparse._ArgumentGroup:
    """Return the parser's group for a topic. One that stays empty is not shown."""
    groups = {each.title: each for each in parser._action_groups}
    if topic not in groups:
        groups = {each: parser.add_argument_group(each) for each in _ORDER}
    return groups[topic]


def add_port(
    parser: argparse.ArgumentParser, topic: str, flag: str, purpose: str, default: int | None = None
) -> None:
    group(parser, topic).add_argument(flag, type=port_of, default=default, help=purpose)
