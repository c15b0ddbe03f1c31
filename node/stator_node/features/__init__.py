"""What Stator has beside tables and items. A feature is one folder, and one line of `FEATURES`.

Its `feature.py` says what it adds to the roles of a process. If it has a `flags.py`, that declares
its flags and the settings that they make. Both are imported by name, so that the command line can
have the flags without the rest. Features import each other only as `pyproject.toml` allows.
"""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from importlib import import_module
from importlib.machinery import PathFinder
from typing import Final, Protocol

# By folder, the class in its `feature.py`. Each stands after those that it builds on.
FEATURES: Final = {
    "global_tables": "GlobalTables",
    "backups": "Backups",
    "monitoring": "Monitoring",
    "capacity": "Capacity",
    "encryption": "EncryptionAtRest",
    "triggers": "Triggers",
    "vectors": "Vectors",
    "access": "Access",
    "cache": "Cache",
    "operator_api": "OperatorApi",
}


class Flags(Protocol):
    """A `flags.py`. Even `stator --help` imports it, so it must import little itself."""

    SERVERS: tuple[str, ...]  # the commands that have these flags

    def add(self, parser: ArgumentParser, server: str, /) -> None: ...

    def settings_of(self, parser: ArgumentParser, parsed: Namespace, /) -> object:
        """What `ServerSettings.of` will give, or None. Calls `parser.error` for wrong flags."""


def flags_of(server: str) -> list[Flags]:
    """The flags that features add to this command."""
    names = (name for name in FEATURES if PathFinder.find_spec("flags", [f"{__path__[0]}/{name}"]))
    modules: list[Flags] = [import_module(f"{__name__}.{name}.flags") for name in names]
    return [each for each in modules if server in each.SERVERS]
