"""What an earlier release had begun to destroy is collected, and nothing else."""

import orjson
import pytest

from stator_core.model.formats import log_format
from stator_core.model.tables.deletion import Deletion
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.record import RECORD_KEY, SupervisorRecord
from stator_node.engine.tables.catalog import Catalog
from stator_node.memory import MemoryItemStore
from stator_node.migrations import half_deleted
from support.storage.catalogs import catalog_of
from support.table_bodies import NOW, active, create_body

NOT_KEPT = active(create_body()).changed(status="DELETING", deletion=Deletion(NOW, "REQUESTED", ""))
KEPT = NOT_KEPT.changed(deletion=Deletion(NOW, "REQUESTED", "", NOW + 60))


def migrated(tables=(), unnamed=(), **old_members):
    """With `old_members` of the supervisor's record, it is a cluster's."""
    store = MemoryItemStore()
    store.write(catalog_of(tables, unnamed, 9), sync=True)
    if old_members:
        content = log_format.without_checksum(RECORD_KEY, SupervisorRecord().operation()[2])
        old = orjson.dumps(orjson.loads(content) | old_members)
        store.write([("meta", RECORD_KEY, log_format.with_checksum(RECORD_KEY, old))], sync=True)
    for _ in range(2):  # An interrupted step runs again.
        for operations in list(half_deleted.changes(store)):
            store.write(operations, sync=True)
    return store


@pytest.mark.parametrize(
    "table, old_members, kept_until",
    [
        (KEPT, {}, NOW + 60),
        (NOT_KEPT.changed(archive_timeline="line"), {}, NOW),
        (NOT_KEPT, {"leaving": [7]}, NOW),
        (NOT_KEPT, {}, NOW),  # One process collects it with the write that closes its stream.
    ],
)
def test_a_deletion_goes_on_unless_partitions_were_let_go(table, old_members, kept_until):
    (found,) = Catalog(migrated([table], **old_members)).tables.values()

    assert (found.status, found.deletion.kept_until) == ("DELETING", kept_until)


@pytest.mark.parametrize(
    "given",
    [
        {"tables": [NOT_KEPT.changed(deletion=None)], "leaving": [NOT_KEPT.identifier]},
        {"unnamed": [NOT_KEPT]},
        {"unnamed": [NOT_KEPT.changed(status="DELETED", deletion=None)]},
    ],
)
def test_a_table_whose_partitions_may_be_gone_is_collected(given):
    catalog = Catalog(migrated(**given))

    (found,) = catalog.deleted.values()
    assert found.status == "DELETED" and found.deletion and not found.is_kept
    assert not catalog.tables


def test_the_deletions_that_the_supervisor_remembered_stay():
    store = migrated(deleted=[[3, "a"], [4, "b"]])

    assert supervisor_record.read(store).gone.ranges == ((3, 5),)
