"""Tracks how many partitions tables and indexes need for their units, and which have them.

The numbers go to the planner (`specification.py`), and decide what DescribeTable shows as UPDATING.
Nothing here is recorded, because it follows from the catalog and the reports.
"""

from __future__ import annotations

from collections.abc import Iterator

from stator_core.engine.placement.readiness import is_too_wide, partitions_needed, partitions_usable
from stator_core.engine.placement.types import Configuration
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.reports import cover_all_hashes
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.membership import Membership
from stator_node.engine.tables.catalog import Catalog


class Warming:
    def __init__(
        self, catalog: Catalog, view: ClusterView, members: Membership, configuration: Configuration
    ) -> None:
        self._catalog = catalog
        self._view = view
        self._members = members
        self._configuration = configuration
        # The most partitions that one table can use, at the last plan.
        self._usable: int | None = None
        # (identifier, count) of those seen ready, so that a later election shows no UPDATING.
        self._ready: set[tuple[int, int]] = set()

    def partitions(self) -> dict[int, int]:
        """Return the number of partitions wanted, by identifier, for today's tables and nodes."""
        needed = {
            part.identifier: partitions_needed(part, self._configuration)
            for table in self._catalog.tables.values()
            for part in _parts(table)
        }
        nodes = self._view.nodes.keys() - self._members.replaced - self._members.draining
        self._usable = usable = partitions_usable(needed.values(), len(nodes), self._configuration)
        wanted = {identifier: min(count, usable) for identifier, count in needed.items()}
        self._ready &= wanted.items()
        return wanted

    def unready(self, table: Table) -> frozenset[int]:
        """Return the identifiers of the table and its indexes whose partitions do not all lead yet.

        The description need not be on record yet, as in UpdateTable's answer.
        """
        if self._usable is None:
            self.partitions()
        if table.status == "DELETING":
            return frozenset()
        return frozenset(part.identifier for part in _parts(table) if not self._is_ready(part))

    def _is_ready(self, part: Table | Index) -> bool:
        count = min(partitions_needed(part, self._configuration), self._usable or 1)
        if count == 1 or (part.identifier, count) in self._ready:
            return True
        led = [leader.descriptor.range for leader in self._view.leaders_of(part.identifier)]
        if not cover_all_hashes(led) or any(is_too_wide(it.end - it.start, count) for it in led):
            return False
        self._ready.add((part.identifier, count))
        return True


def _parts(table: Table) -> Iterator[Table | Index]:
    """Yield the table and those of its indexes that have units. A witness has none."""
    if not table.is_witness:
        yield table
        yield from (each for each in table.global_secondary_indexes if each.status != "DELETING")
