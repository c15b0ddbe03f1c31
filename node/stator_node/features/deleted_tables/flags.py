"""The flag for how long deleted tables are kept."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from typing import Final

from stator_core.features.deleted_tables.period import KEPT_SECONDS, KEPT_SECONDS_MAX
from stator_node.features import Flags
from stator_node.roles import topics


@dataclass(frozen=True, slots=True)
class KeptPeriod:
    seconds: int


def add(parser: argparse.ArgumentParser) -> None:
    topics.group(parser, topics.DATA).add_argument(
        "--keep-deleted-seconds",
        type=_period,
        metavar="SECONDS",
        help="how long a deleted table can be brought back; 0 keeps none (a day, but "
        "`stator local` keeps no table that a client deletes)",
    )


def _period(text: str) -> KeptPeriod:
    if not (text.isdecimal() and int(text) <= KEPT_SECONDS_MAX):
        raise argparse.ArgumentTypeError(f"{text!r} is no number from 0 to {KEPT_SECONDS_MAX}")
    return KeptPeriod(int(text))


BY_COMMAND: Final = {
    "local": Flags(add, lambda _, parsed: parsed.keep_deleted_seconds),
    "supervisor": Flags(add, lambda _, it: it.keep_deleted_seconds or KeptPeriod(KEPT_SECONDS)),
}
