"""Declares the arguments of `stator callers`, `stator hot` and `stator cost`.

The server checks the ranges of their numbers.
"""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

from stator_node.cli.backups.arguments import period
from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.server_flags import add_endpoint
from stator_node.features.capacity import flags as capacity_flags

CALLERS_PURPOSE = "show who consumes the most units, and whose requests fail"
HOT_PURPOSE = "show the most accessed and throttled keys of tables with Contributor Insights"


@dataclass(frozen=True, slots=True)
class RankingSettings:
    """The arguments of `stator callers` and `stator hot`. None means the server's default."""

    endpoint_url: str
    output: str
    subject: str | None  # a table
    minutes: int | None
    top: int | None


@dataclass(frozen=True, slots=True)
class CallersSettings(RankingSettings):
    pass


@dataclass(frozen=True, slots=True)
class HotSettings(RankingSettings):
    pass


@dataclass(frozen=True, slots=True)
class CostSettings:
    """The arguments of `stator cost`. None means the server's default."""

    endpoint_url: str
    output: str
    table: str | None
    window: float | None  # seconds
    prices: Path | None
    print_prices: bool


def add_ranking(parser: argparse.ArgumentParser) -> None:
    """Add the arguments that `hot` has under `stator`, `stator cluster` and `kubectl stator`."""
    parser.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    parser.add_argument("--minutes", type=_count, help="how far to look back, up to a day (5)")
    parser.add_argument("--top", type=_count, help="how many keys to show, up to 100 (10)")


def add_caller_ranking(parser: argparse.ArgumentParser) -> None:
    """Add the arguments that `callers` has under those three commands."""
    parser.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    parser.add_argument("--minutes", type=_count, help="how far to look back, up to 15 (5)")
    parser.add_argument("--top", type=_count, help="how many of each kind to show, up to 100 (10)")
    parser.add_argument(
        "--json",
        action="store_const",
        const="json",
        dest="output",
        default=argparse.SUPPRESS,
        help="short for --output json",
    )


def add_callers(parser: argparse.ArgumentParser) -> None:
    add_caller_ranking(parser)
    add_endpoint(parser)


def add_hot(parser: argparse.ArgumentParser) -> None:
    add_ranking(parser)
    add_endpoint(parser)


def add_cost(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("table", nargs="?", metavar="TABLE", help="show only this table")
    parser.add_argument(
        "--window", type=period, metavar="PERIOD", help="how far to look back: 1m to 14d (1d)"
    )
    capacity_flags.add_prices(parser, "the server's")
    parser.add_argument(
        "--print-prices",
        action="store_true",
        help="only print Stator's price file, to edit for --prices",
    )
    add_endpoint(parser)


def _count(text: str) -> int:
    if not text.isdecimal() or len(text) > 9:
        raise argparse.ArgumentTypeError(f"{text} is no small whole number")
    return int(text)


_RUN = run_of("stator_node.cli.usage.actions")

CALLERS = Command(CALLERS_PURPOSE, add_callers, unchecked(CallersSettings), _RUN)

HOT = Command(HOT_PURPOSE, add_hot, unchecked(HotSettings), _RUN)

COST = Command(
    "estimate what the measured traffic and storage would cost on AWS",
    add_cost,
    unchecked(CostSettings),
    _RUN,
)
