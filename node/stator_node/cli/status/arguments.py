"""The arguments of `stator status`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.server_flags import add_endpoint


@dataclass(frozen=True, slots=True)
class StatusSettings:
    endpoint_url: str
    folder: Path | None  # If it is given, the endpoint is not asked.
    output: str


def _add_status(parser: argparse.ArgumentParser) -> None:
    parser.epilog = (
        "The exit code is 0 if it is well, 1 if it is not, and 3 if that is unknown because it "
        "cannot be reached or answers only in part."
    )
    add_endpoint(parser)
    parser.add_argument(
        "--json", action="store_const", const="json", dest="output", help="short for --output json"
    )
    parser.add_argument(
        "--folder",
        type=Path,
        help="use no endpoint and no key, but the supervisor of the cluster in this directory",
    )


STATUS = Command(
    "say whether a server or a pool is well, and if not, what to do",
    _add_status,
    unchecked(StatusSettings),
    run_of("stator_node.cli.status.actions"),
)
