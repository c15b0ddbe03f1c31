"""The arguments of `stator hot` and `stator cost`, named in the table of `commands.py`.

The ranges of their numbers are the server's to check.
"""

from __future__ import annotations

import argparse
from pathlib import Path

from stator_node.cli.backups.arguments import add_endpoint, period
from stator_node.cli.settings import CostSettings, HotSettings
from stator_node.roles import topics
from stator_node.roles.topics import group

HOT_PURPOSE = "show the most accessed and throttled keys of tables with Contributor Insights"


def add_ranking(parser: argparse.ArgumentParser) -> None:
    """What `hot` takes, here and behind `stator cluster` and `kubectl stator`."""
    parser.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    parser.add_argument("--minutes", type=_count, help="how far to look back, up to a day (5)")
    parser.add_argument("--top", type=_count, help="how many keys to show, up to 100 (10)")


def add_hot(parser: argparse.ArgumentParser) -> None:
    add_ranking(parser)
    add_endpoint(parser)


def hot_settings(_: argparse.ArgumentParser, parsed: argparse.Namespace) -> HotSettings:
    return HotSettings(**{k: v for k, v in vars(parsed).items() if k != "command"})


def add_prices(parser: argparse.ArgumentParser, default: str = "AWS's in us-east-1") -> None:
    group(parser, topics.CAPACITY).add_argument(
        "--prices", type=Path, metavar="FILE", help=f"the prices for cost estimates ({default})"
    )


def add_cost(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("table", nargs="?", metavar="TABLE", help="show only this table")
    parser.add_argument(
        "--window", type=period, metavar="PERIOD", help="how far to look back: 1m to 14d (1d)"
    )
    add_prices(parser, "the server's")
    parser.add_argument(
        "--print-prices",
        action="store_true",
        help="only print Stator's price file, to edit for --prices",
    )
    add_endpoint(parser)


def cost_settings(_: argparse.ArgumentParser, parsed: argparse.Namespace) -> CostSettings:
    return CostSettings(**{k: v for k, v in vars(parsed).items() if k != "command"})


def _count(text: str) -> int:
    if not text.isdecimal() or len(text) > 9:
        raise argparse.ArgumentTypeError(f"{text} is no small whole number")
    return int(text)
