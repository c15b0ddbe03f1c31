"""Keeps what `GlobalTable` objects ask for, which the operator repeats every few seconds.

Invariant: a spec ends when its object retracts it, when it is not repeated, and when its table is
replaced or gets another owner. That is always safe, since a restart ends all specs too.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from stator_core.model.tables.table import Table
from stator_node.silence_timers import SilenceTimers

LAPSE_SECONDS = 60.0

type _Identity = tuple[str, str | None] | None  # TableId and owner


class _Entry[S](NamedTuple):
    spec: S
    object_uid: str | None
    table: _Identity


class RepeatedSpecs[S](Mapping[str, S]):
    """The specs that hold now, by their tables' names."""

    def __init__(self, tables: Mapping[str, Table]) -> None:
        self._tables = tables
        self._entries: dict[str, _Entry[S]] = {}
        self._timers = SilenceTimers[str](LAPSE_SECONDS, self.forget)

    def put(self, name: str, spec: S, object_uid: str | None) -> None:
        self._entries[name] = _Entry(spec, object_uid, self._identity(name))
        self._timers.restart(name)

    def retract(self, name: str, object_uid: str) -> None:
        """Forget a spec, unless another object has sent it."""
        if name in self._entries and self._entries[name].object_uid == object_uid:
            self.forget(name)

    def forget(self, name: str) -> None:
        self._entries.pop(name, None)
        self._timers.cancel(name)

    def __getitem__(self, name: str) -> S:
        entry = self._entries[name]
        if entry.table != self._identity(name):
            raise KeyError(name)
        return entry.spec

    def __iter__(self) -> Iterator[str]:
        return iter([name for name in self._entries if name in self])

    def __len__(self) -> int:
        return sum(name in self for name in self._entries)

    def _identity(self, name: str) -> _Identity:
        """A witness's spec is for no table, also once the invitation has made one."""
        table = self._tables.get(name)
        return None if table is None or table.is_witness else (table.table_id, table.owner)
