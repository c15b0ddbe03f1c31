"""What Stator has beside tables and items. A feature is one directory, and one line of `FEATURES`.

Its `feature.py` says what it adds to the roles of a process. If it has a `flags.py`, that declares
its flags and the settings that they make. Both are imported by name, so that the command line can
have the flags without the rest. Features import each other only as `pyproject.toml` allows.
"""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from importlib import import_module
from importlib.machinery import PathFinder
from typing import Final, NamedTuple

# By directory, the class in its `feature.py`. Each stands after those that it builds on.
FEATURES: Final = {
    "global_tables": "GlobalTables",
    "backups": "Backups",
    "monitoring": "Monitoring",
    "capacity": "Capacity",
    "encryption": "EncryptionAtRest",
    "triggers": "Triggers",
    "vectors": "Vectors",
    "checks": "Checks",
    "deleted_tables": "DeletedTables",
    "upgrade": "Upgrade",
    "log_level": "LogLevelChanges",
    "quorum_recovery": "QuorumRecovery",
    "access": "Access",
    "cache": "Cache",
    "operator_api": "OperatorApi",
}


class Flags(NamedTuple):
    """A feature's flags for one command. Its `flags.py` lists them in `BY_COMMAND`.

    `settings` returns what `ServerSettings.of` will give, or None. It calls `parser.error` for
    wrong flags. Even `stator --help` imports each `flags.py`, so those must import little.
    """

    add: Callable[[ArgumentParser], None]
    settings: Callable[[ArgumentParser, Namespace], object] = lambda _parser, _parsed: None


def flags_of(command: str) -> list[Flags]:
    """Return the flags that features add to this command."""
    names = (name for name in FEATURES if PathFinder.find_spec("flags", [f"{__path__[0]}/{name}"]))
    listed = (import_module(f"{__name__}.{name}.flags").BY_COMMAND for name in names)
    return [each[command] for each in listed if command in each]
