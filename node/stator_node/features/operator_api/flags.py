"""The flags that let the operator reach a supervisor, and the settings that they make."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from typing import Final

from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.topics import add_port, group


@dataclass(frozen=True, slots=True)
class OperatorSettings:
    """The settings of the operator's API. A server without them has no operator."""

    port: int
    defines_tables: bool  # `Table` objects are the truth, and clients' changes go through them.


def _add(parser: argparse.ArgumentParser) -> None:
    add_port(parser, topics.CLUSTER, "--operator-port", "HTTP port for the Kubernetes operator")
    group(parser, topics.CLUSTER).add_argument(
        "--tables-by-operator",
        action="store_true",
        help="let Table objects define the tables: a client's change to a table waits until "
        "the operator has written it into the object",
    )


def _settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> OperatorSettings | None:
    if parsed.operator_port is not None:
        return OperatorSettings(parsed.operator_port, parsed.tables_by_operator)
    if parsed.tables_by_operator:
        parser.error("--tables-by-operator needs --operator-port, where the operator asks")
    return None


BY_COMMAND: Final = {"supervisor": Flags(_add, _settings)}
