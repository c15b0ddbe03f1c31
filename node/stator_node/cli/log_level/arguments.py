"""The arguments of `stator log-level`, which `stator cluster` and `kubectl stator` share."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of
from stator_node.cli.server_flags import add_endpoint
from stator_node.telemetry.log_level import LEVELS, MINUTES, MINUTES_MAX, RESET

LOG_LEVEL_PURPOSE = "show the log level of all processes, or change it for a while"


@dataclass(frozen=True, slots=True)
class LogLevelSettings:
    level: str | None
    minutes: int | None
    endpoint_url: str
    output: str


def add_log_level(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "level",
        nargs="?",
        choices=(*LEVELS, RESET),
        metavar="LEVEL",
        help=f"{', '.join(LEVELS)}, or {RESET} to end a change now (only show the levels)",
    )
    parser.add_argument(
        "--minutes",
        type=_minutes,
        metavar="N",
        help=f"after so many minutes each process returns to its own level ({MINUTES})",
    )


def check_log_level(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> None:
    if parsed.minutes is not None and parsed.level not in LEVELS:
        parser.error("--minutes needs a level, as in `log-level debug --minutes 10`")


def _minutes(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= MINUTES_MAX:
        raise argparse.ArgumentTypeError(f"{text} is no number of minutes from 1 to {MINUTES_MAX}")
    return int(text)


def _add_arguments(parser: argparse.ArgumentParser) -> None:
    add_log_level(parser)
    add_endpoint(parser)


def _settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> LogLevelSettings:
    check_log_level(parser, parsed)
    return LogLevelSettings(parsed.level, parsed.minutes, parsed.endpoint_url, parsed.output)


LOG_LEVEL = Command(
    LOG_LEVEL_PURPOSE, _add_arguments, _settings, run_of("stator_node.cli.log_level.actions")
)
