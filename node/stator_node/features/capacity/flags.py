"""The flag of cost estimates. The engine reads `--enforce-capacity` and `--strict` itself."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from stator_node.roles import topics
from stator_node.roles.settings import ServerSettings
from stator_node.roles.topics import group

SERVERS: Final = ("local", "supervisor")


@dataclass(frozen=True, slots=True)
class PriceSettings:
    file: Path | None = None  # None: the prices that come with Stator


def prices_of(settings: ServerSettings) -> Path | None:
    return (settings.of(PriceSettings) or PriceSettings()).file


def add(parser: argparse.ArgumentParser, command: str) -> None:
    default = "AWS's in us-east-1" if command in SERVERS else "the server's"
    group(parser, topics.CAPACITY).add_argument(
        "--prices", type=Path, metavar="FILE", help=f"the prices for cost estimates ({default})"
    )


def settings_of(_parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> PriceSettings:
    return PriceSettings(parsed.prices)
