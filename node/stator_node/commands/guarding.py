"""What stands between the doors and the rest, in every kind of gateway: wiring."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from stator_core.tables.table import Table
from stator_node.access.guard import Guard
from stator_node.doors import Clock, Executor


def behind_doors(
    executor: Executor, tables: Callable[[], Mapping[str, Table]], clock: Clock
) -> Executor:
    """What the doors ask. `executor` forwards to other Regions; `tables` are this one's."""
    return Guard(executor, tables, clock)
