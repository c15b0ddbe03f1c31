"""The arguments of `stator upgrade`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.server_flags import add_endpoint

FINALIZE_PURPOSE = "finalize an upgrade: allow the new formats, and give up the rollback"


@dataclass(frozen=True, slots=True)
class UpgradeSettings:
    action: str  # "status" or "finalize"
    endpoint_url: str
    output: str


def _add_upgrade(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    status = "show the format level, and what stands in the way of finalizing"
    add_endpoint(actions.add_parser("status", help=status))
    add_endpoint(actions.add_parser("finalize", help=FINALIZE_PURPOSE))


UPGRADE = Command(
    "show whether an upgrade can still be rolled back, or finalize it",
    _add_upgrade,
    unchecked(UpgradeSettings),
    run_of("stator_node.cli.upgrade.actions"),
)
