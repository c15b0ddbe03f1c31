"""The arguments of `stator hot` and `stator cost`.

The ranges of their numbers are the server's to check.
"""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

from stator_node.cli.backups.arguments import period
from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.server_flags import add_endpoint
from stator_node.features.capacity import flags as capacity_flags

HOT_PURPOSE = "show the most accessed and throttled keys of tables with Contributor Insights"


@dataclass(frozen=True, slots=True)
class HotSettings:
    """What `stator hot` asks a gateway for. None leaves the choice to it."""

    endpoint_url: str
    output: str
    subject: str | None  # a table
    minutes: int | None
    top: int | None


@dataclass(frozen=True, slots=True)
class CostSettings:
    """What `stator cost` asks a gateway for. None leaves the choice to it."""

    endpoint_url: str
    output: str
    table: str | None
    window: float | None  # seconds
    prices: Path | None
    print_prices: bool


def add_ranking(parser: argparse.ArgumentParser) -> None:
    """What `hot` takes, here and behind `stator cluster` and `kubectl stator`."""
    parser.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    parser.add_argument("--minutes", type=_count, help="how far to look back, up to a day (5)")
    parser.add_argument("--top", type=_count, help="how many keys to show, up to 100 (10)")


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


HOT = Command(HOT_PURPOSE, add_hot, unchecked(HotSettings), run_of("stator_node.cli.usage.actions"))

COST = Command(
    "estimate what the measured traffic and storage would cost on AWS",
    add_cost,
    unchecked(CostSettings),
    run_of("stator_node.cli.usage.actions"),
)
