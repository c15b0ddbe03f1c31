"""What stands between the doors and the rest, in every kind of gateway: wiring."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from stator_core.tables.table import Table
from stator_node.access.guard import Guard
from stator_node.accounts.directory import Directory
from stator_node.doors import Clock, Executor
from stator_node.gateway.access_keys import AccessKeys
from stator_node.sessions.keys import SessionKeys
from stator_node.sessions.service import TokenService


def behind_doors(
    executor: Executor,
    tables: Callable[[], Mapping[str, Table]],
    clock: Clock,
    access_keys: AccessKeys,
    directory: Directory,
) -> Executor:
    """What the doors ask. `executor` forwards to other Regions; `tables` are this one's."""
    sessions = SessionKeys(access_keys, clock)
    directory.sessions = sessions.find
    executor = Guard(executor, tables, clock)
    return TokenService(executor, directory.account, sessions, clock)
