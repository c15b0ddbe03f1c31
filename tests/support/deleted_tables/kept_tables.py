"""Descriptions of a table that is deleted and undeleted, and a small cluster that keeps them."""

from stator_core.model.evidence.purges import purge_requested
from stator_core.model.tables.deleted import table_deleted, table_undeleted
from stator_core.model.tables.deletion import Deletion
from stator_core.model.tables.status import table_active
from stator_node.engine.supervisor.deleted_tables import check_whole
from support.engine.two_tables import TwoTables
from support.small_cluster import QUIET

DELETION = Deletion(1_000.0, "REQUESTED", "DeleteTable", 1_060.0)


def deleting(table):
    return table.changed(status="DELETING", deletion=DELETION, revision=table.revision + 1)


def kept(table):
    return table_deleted(deleting(table)).changed(revision=table.revision + 2)


def undeleted(table, name="Back"):
    new = table_undeleted(kept(table), name, "id-of-the-undeleted", 1_030.0)
    return table_active(new).changed(revision=table.revision + 50)


class KeepingCluster(TwoTables):
    """Only `purge` ends a table's period."""

    def __init__(self, nodes=3):
        super().__init__(nodes, QUIET)

    def _put_together(self, clock):
        super()._put_together(clock)
        self.tables.kept_seconds = lambda _: 86_400

    async def delete(self, name="Music"):
        await self.execute("DeleteTable", TableName=name)
        await self.until(lambda: name not in self.catalog.tables)

    def begin_undeletion(self, name):
        (table,) = self.catalog.kept()
        check_whole(table, self.view)
        self.tables.save(table_undeleted(table, name, f"{table.table_id}+", self.clock.now()))

    async def undelete(self, name="Back"):
        self.begin_undeletion(name)
        await self.active(name)

    def purge(self):
        (table,) = self.catalog.kept()
        self.tables.purge(table, purge_requested(table))
