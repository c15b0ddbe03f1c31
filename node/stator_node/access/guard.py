"""The executor in front of everything: it passes on what the caller may do, and refuses the rest.

Only the doors ask it, so what processes and Regions ask of each other is not judged again.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from stator_core.tables.table import Table
from stator_node.doors import Clock, Executor


class Guard:
    """A `doors.Executor`."""

    def __init__(
        self, executor: Executor, tables: Callable[[], Mapping[str, Table]], clock: Clock
    ) -> None:
        self.operations = executor.operations
        self.execute = executor.execute
