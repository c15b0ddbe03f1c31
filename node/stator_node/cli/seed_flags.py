"""The flags `--seed` and `--seed-option` of `stator local`, for `processes/table_seeds.py`."""

from __future__ import annotations

import argparse
from dataclasses import replace
from pathlib import Path
from typing import Any

from stator_node.roles import topics
from stator_node.roles.settings import SeedFile
from stator_node.roles.topics import group


def add(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.DATA).add_argument(
        "--seed",
        type=_seed,
        action="append",
        default=[],
        dest="seed_files",
        metavar="TABLE=FILE",
        help="fill a table that --template has just created with the items of FILE: JSON, CSV or "
        "an export's directory; may be repeated",
    )
    group(parser, topics.DATA).add_argument(
        "--seed-option",
        action=_SeedOption,
        dest=argparse.SUPPRESS,
        metavar="NAME=VALUE",
        help="how to read the preceding --seed, such as numbers=COLUMN,… for a CSV file's columns "
        "of numbers. If a file is ambiguous, the error says which option to give",
    )


def _seed(text: str) -> SeedFile:
    table, _, file = text.partition("=")
    if not table or not file:
        raise argparse.ArgumentTypeError(f"{text!r} is no TABLE=FILE")
    return SeedFile(table, Path(file).expanduser())  # A shell leaves a ~ behind = as it is.


class _SeedOption(argparse.Action):
    def __call__(self, parser: object, parsed: Any, text: Any, option_string: Any = None) -> None:
        name, _, value = text.partition("=")
        if not name or not value:
            raise argparse.ArgumentError(self, f"{text!r} is no NAME=VALUE")
        if not parsed.seed_files:
            raise argparse.ArgumentError(self, "it must come after the --seed that it is for")
        *earlier, last = parsed.seed_files
        parsed.seed_files = [*earlier, replace(last, options=(*last.options, (name, value)))]
