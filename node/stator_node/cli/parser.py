"""The parser of `stator` and `kubectl stator`."""

from __future__ import annotations

import argparse
from typing import Any


class Parser(argparse.ArgumentParser):
    """Takes whole flags only, because any new flag could make an abbreviation ambiguous.

    argparse gives its subcommands parsers of this class too.
    """

    def __init__(self, **options: Any) -> None:
        super().__init__(allow_abbrev=False, **options)
