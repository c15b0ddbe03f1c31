"""The flags of throttling, strict rules and cost estimates.

`--enforce-capacity` and `--strict` become members of `ServerSettings`, since the engine needs them.
"""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.settings import ServerSettings
from stator_node.roles.topics import group


@dataclass(frozen=True, slots=True)
class PriceSettings:
    file: Path | None = None  # None: the prices that come with Stator


def prices_of(settings: ServerSettings) -> Path | None:
    return (settings.of(PriceSettings) or PriceSettings()).file


def _add_to_local(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.CAPACITY).add_argument(
        "--strict",
        action="store_true",
        help="enforce DynamoDB's rules that are otherwise relaxed: capacity, quotas, "
        "delays, separate Regions",
    )
    _add_to_supervisor(parser)


def _add_to_supervisor(parser: argparse.ArgumentParser) -> None:
    _add_enforce(parser)
    add_prices(parser, "AWS's in us-east-1")


def _add_enforce(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.CAPACITY).add_argument(
        "--enforce-capacity",
        action="store_true",
        help="throttle requests beyond a table's capacity; otherwise they are only counted",
    )


def add_prices(parser: argparse.ArgumentParser, default: str) -> None:
    group(parser, topics.CAPACITY).add_argument(
        "--prices", type=Path, metavar="FILE", help=f"the prices for cost estimates ({default})"
    )


def _prices(_parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> PriceSettings:
    return PriceSettings(parsed.prices)


def _of_local(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> PriceSettings:
    parsed.enforce_capacity |= parsed.strict
    return _prices(parser, parsed)


BY_COMMAND: Final = {
    "local": Flags(_add_to_local, _of_local),
    "supervisor": Flags(_add_to_supervisor, _prices),
    "node": Flags(_add_enforce),
    "gateway": Flags(_add_enforce),
}
