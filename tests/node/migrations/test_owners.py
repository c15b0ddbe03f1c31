"""What 0.5.0 has stored gets the owner that it inferred, and no later prefix changes that."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_core.features.operator_api.specs.holder import Holder
from stator_core.model.tables import table as descriptors
from stator_core.model.tables.owner import POOL
from stator_core.records import to_json
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.retained_points import RetainedPoints
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.memory import MemoryItemStore
from stator_node.migrations import owners
from stator_node.migrations.feature_records import read, written
from support.access.kept_tables import STREAMED, kept
from support.backups.archived_table import away
from support.backups.memory_store import MemoryBucket
from support.virtual_hosts import in_virtual_time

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


def test_a_teams_trigger_gets_its_team_and_its_deleted_table_its_owner():
    gone = descriptors.to_json(STREAMED.changed(name="red.gone"))
    triggers = {
        b"trigger/1": {"trigger": {"owner": "red/a"}, "table": gone},
        b"trigger/2": {"trigger": {"owner": "home/a"}},
        b"trigger/3": {"trigger": {"owner": ""}},
    }

    migrate(store := store_with(TEAMS | triggers))

    records = [stored["record"] for _, stored in read(store, b"trigger/")]
    assert [record["trigger"].get("team") for record in records] == ["red", None, None]
    assert descriptors.from_json(records[0]["table"]).owner == "red"
    assert not list(owners.changes(store))


@in_virtual_time
async def test_the_stores_copy_of_a_teams_backup_gets_its_owner_once():
    migrate(store := store_with(TEAMS | RECORDS))
    record, bucket = ArchiveRecord(store), MemoryBucket()
    record.save_timeline(TimelineRecord("o/t", STREAMED))
    claims = SimpleNamespace(is_alone=lambda: asyncio.sleep(0, True), sightings=0)
    points = RetainedPoints(record, bucket, claims)

    await points.sweep(1)
    bucket.before = away
    await points.sweep(2)

    bucket.before = MemoryBucket().before
    copies, _ = await Reader(bucket).retained_points()
    of_teams = {name: owner for name, owner in OWNERS.items() if owner}
    assert {copy.name: copy.table.owner for copy in copies} == of_teams


def test_nothing_is_guessed_where_no_teams_were_recorded():
    migrate(store := store_with({}))

    assert {table.owner for table in Catalog(store).tables.values()} == {None}
