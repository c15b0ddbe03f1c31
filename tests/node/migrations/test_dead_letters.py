"""A table of dead letters of 0.5.0 gets a source only if no other table may have filled it."""

import pytest

from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.dead_letters import SHARED
from stator_core.model.tables.table import to_json
from stator_node.engine.tables.catalog import Catalog
from stator_node.memory import MemoryItemStore
from stator_node.migrations.dead_letters import changes
from stator_node.migrations.feature_records import read, written
from support.access.kept_tables import STREAMED, kept
from support.table_bodies import active

LETTERS = active(dead_letters.definition("Pay")).changed(identifier=5, table_id="letters")
OLD, PAY, LATER = (
    STREAMED.changed(name="Pay", identifier=identifier, table_id=table_id)
    for identifier, table_id in ((1, "old"), (3, "pay"), (7, "later"))
)
MADE = {"table_id": "letters", "is_ready": True}


def trigger_on(table, /, **members):
    return {"trigger": {"table_name": table.name, "table_id": table.table_id}} | members


def migrated(tables, triggers=(), record=MADE, letters=LETTERS):
    catalog = Catalog(store := MemoryItemStore())
    for table in (*tables, letters):
        (catalog.save_deleted if table.deletion else catalog.save)(table)
    records = {b"trigger/%d" % number: each for number, each in enumerate(triggers)}
    for key, each in (records | {b"dead-letters/Pay.dead-letters": record}).items():
        store.write([written(key, {"version": 1, "record": each})], sync=True)
    for operations in list(changes(store)):
        store.write(operations, sync=True)

    assert not list(read(store, b"dead-letters/")) and not list(changes(store))
    after = Catalog(store)
    table = after.tables.get(letters.name) or after.deleted[letters.identifier]
    assert (table.revision > catalog.revision) == (table.letters_of is not None)
    return table.letters_of


@pytest.mark.parametrize(
    "tables, triggers, source",
    [
        ([PAY], [trigger_on(PAY), trigger_on(OLD.changed(name="Other"))], "pay"),
        ([kept(PAY)], [trigger_on(PAY, table=to_json(kept(PAY)))], "pay"),
        ([], [trigger_on(PAY)], SHARED),
        ([LATER], [], SHARED),
        ([kept(OLD), PAY], [], SHARED),
        ([PAY], [trigger_on(OLD)], SHARED),
        ([PAY], [trigger_on(OLD, table=to_json(OLD))], SHARED),
    ],
)
def test_its_source_is_the_only_table_of_that_name(tables, triggers, source):
    assert migrated(tables, triggers) == source


def test_a_kept_one_gets_its_source_too():
    assert migrated([PAY], letters=kept(LETTERS)) == "pay"


def test_a_table_that_somebody_else_made_gets_none():
    assert migrated([PAY], record=MADE | {"table_id": "another"}) is None
