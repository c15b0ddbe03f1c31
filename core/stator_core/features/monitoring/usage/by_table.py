"""Keeps running totals by table, and limits how many tables have their own.

Ten thousand tables' histograms would be half a million lines in every scrape. Invariants: nothing
that is counted is left out; a table in use keeps its place, so its counters do not jump.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Container, Iterator
from typing import Final

TABLES_MAX: Final = 250
IDLE_SECONDS: Final = 900.0  # After so long, an idle table's place may go to another.
OTHER: Final = "(other)"  # no table can have this name


class ByTable[T]:
    """Holds the totals of up to TABLES_MAX tables. `make` returns empty totals."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._own: OrderedDict[str, tuple[float, T]] = OrderedDict()  # the longest idle first
        self.other = make()

    def of(self, table: str, now: float) -> T:
        """Return the table's own totals, or `other` if there is no place for them."""
        own = self._own
        found = own.pop(table, None)
        if found is None and len(own) >= TABLES_MAX:
            used, _ = next(iter(own.values()))
            if now - used < IDLE_SECONDS:
                return self.other
            own.popitem(last=False)
        totals = self._make() if found is None else found[1]
        own[table] = now, totals
        return totals

    def keep(self, tables: Container[str]) -> None:
        """Drop the totals of all other tables."""
        for table in [table for table in self._own if table not in tables]:
            del self._own[table]

    def items(self) -> Iterator[tuple[str, T]]:
        for table in sorted(self._own):
            yield table, self._own[table][1]
        yield OTHER, self.other
