"""What 0.5.0 has stored gets the owner that it inferred, and no later prefix changes that."""

import pytest

from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.operator_api.specs.holder import Holder
from stator_core.model.tables.owner import POOL
from stator_core.records import to_json
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.memory import MemoryItemStore
from stator_node.migrations import owners
from stator_node.migrations.feature_records import read, written
from support.access.kept_tables import STREAMED, kept

TEAMS = {b"teams/prefixes": {"namespaces": {"red.": "red", "blue.": "blue"}}}
RECORDS = {
    b"holder/red.held": to_json(Holder(POOL, "held", "u1")),
    b"holder/red.released": to_json(Holder(None, "released", "u2")),
    b"holder/red.unsent": to_json(Holder(uid="u3")),
    b"deleted-by/id of red.kept": {"namespace": "blue", "name": "red.kept"},
    b"deleted-by/forgotten": {"namespace": "home", "name": "red.stays", "stays": True},
}
LIVING = {
    "plain": POOL,
    "red.a": "red",
    "red.held": POOL,
    "red.held.dead-letters": POOL,
    "red.released": "red",
    "red.unsent": None,
}
OWNERS = LIVING | {"red.kept": "blue", "red.stays": POOL, "red.gone": "red"}


def store_with(records):
    """Each table, living or not, has a backup, a window and an export."""
    catalog, archive = Catalog(store := MemoryItemStore()), ArchiveRecord(store)
    for identifier, name in enumerate(OWNERS, 1):
        table = STREAMED.changed(name=name, identifier=identifier, table_id=f"id of {name}")
        if name in LIVING:
            catalog.save(table)
        elif name == "red.kept":
            catalog.save_deleted(kept(table))
        archive.save_retained_point(RetainedPoint(name, Moment("o/t", 1), 0, table, {}, 1))
        archive.save_timeline(TimelineRecord(name, table))
        facts = {"shown": {"TableArn": f"arn:table/{name}", "TableId": table.table_id}}
        job = {"version": 1, "job": {"kind": "export", "facts": facts}}
        store.write([written(b"job/" + name.encode(), job)], sync=True)
    for key, record in records.items():
        store.write([written(key, {"version": 1, "record": record})], sync=True)
    return store


def migrate(store, writes=None):
    for operations in list(owners.changes(store))[:writes]:
        store.write(operations, sync=True)


@pytest.mark.parametrize("writes_before_a_crash", [0, 3, 10, 28])
def test_tables_backups_windows_and_exports_get_their_owners(writes_before_a_crash):
    store = store_with(TEAMS | RECORDS)
    before = Catalog(store).tables

    migrate(store, writes_before_a_crash)
    migrate(store)

    catalog, archive = Catalog(store), ArchiveRecord(store)
    assert {name: table.owner for name, table in catalog.tables.items()} == LIVING
    assert [table.owner for table in catalog.kept()] == ["blue"]
    assert catalog.tables["red.a"].revision > max(table.revision for table in before.values())
    for copies in archive.retained_points, archive.timelines:
        assert {name: copy.table.owner for name, copy in copies.items()} == OWNERS
    exports = {key[4:].decode(): job["job"]["facts"] for key, job in read(store, b"job/")}
    assert {name: facts["table_owner"] for name, facts in exports.items()} == OWNERS
    assert not list(read(store, b"deleted-by/")) and not list(owners.changes(store))


def test_nothing_is_guessed_where_no_teams_were_recorded():
    migrate(store := store_with({}))

    assert {table.owner for table in Catalog(store).tables.values()} == {None}
