"""Descriptors of deleted tables that are kept."""

from stator_core.model.tables.deleted import table_deleted
from stator_core.model.tables.deletion import Deletion


def kept(table):
    deletion = Deletion(1.0, "REQUESTED", "a client asked for its deletion", 2e9)
    return table_deleted(table.changed(status="DELETING", deletion=deletion))
