"""The arguments of `stator check`, which `stator cluster` and `kubectl stator` share."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of, settings_from
from stator_node.cli.server_flags import add_endpoint

CHECK_PURPOSE = "check a table's indexes now and repair them, and compare its Regions"


@dataclass(frozen=True, slots=True)
class CheckSettings:
    subject: str | None  # the table
    status: bool
    endpoint_url: str
    output: str


def add_check(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("subject", nargs="?", metavar="TABLE", help="the table's name")
    purpose = "start nothing, and show the last check of this table or of all"
    parser.add_argument("--status", action="store_true", help=purpose)


def require_table(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> None:
    if parsed.subject is None and not parsed.status:
        parser.error("name the TABLE to check, or add --status to see the last checks")


def _add(parser: argparse.ArgumentParser) -> None:
    add_check(parser)
    add_endpoint(parser)


def _settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> CheckSettings:
    require_table(parser, parsed)
    return settings_from(CheckSettings, parsed)


CHECK = Command(CHECK_PURPOSE, _add, _settings, run_of("stator_node.cli.checks.actions"))
