"""Shows an undeletion, or a change of a stream or key, as under way until all partitions have it.

The supervisor sends partitions the description that the table will have once it is ACTIVE again.
A gateway that showed it as it is would promise a stream that still misses some partitions' writes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence

from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reports import FeedView
from stator_node.engine.cluster_client.view import ClusterView


class ShownTables(Mapping[str, Table]):
    """All tables by name, for clients. Only a table that is asked for has its partitions read."""

    def __init__(self, view: ClusterView) -> None:
        """Raises ServiceUnavailable if some tables may be missing."""
        self._view = view
        self._tables = view.all_tables()

    def __getitem__(self, name: str) -> Table:
        table = self._tables[name]
        return shown(table, self._view.feeds_of(table.identifier))

    def __iter__(self) -> Iterator[str]:
        return iter(self._tables)

    def __len__(self) -> int:
        return len(self._tables)


def shown(table: Table, feeds: Sequence[FeedView]) -> Table:
    """Return the table as clients should see it, given the feeds of its partitions."""
    if not table.is_served:
        return table
    if _is_partial(table, feeds, lambda it: it.undeletions):
        return table.changed(status="CREATING")
    if _is_partial(table, feeds, lambda it: (it.stream_view, it.latest_stream_label)):
        return table.changed(status="UPDATING", change_under_way="STREAM")
    if _is_partial(table, feeds, lambda it: it.key_name):
        return table.changed(change_under_way="ENCRYPTION")
    return table


def _is_partial(
    table: Table, feeds: Sequence[FeedView], setting: Callable[[Table], object]
) -> bool:
    """An outdated replica of a merged partition does not count, since others hold its hashes."""
    wanted = setting(table)
    agreeing = [it.descriptor.range for it in feeds if setting(it.table) == wanted]
    return len(agreeing) < len(feeds) and any(gaps_between(sorted(agreeing)))
