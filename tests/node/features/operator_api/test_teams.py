"""A table gets its owner when it is created, and a prefix decides only about new names."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from stator_core.errors import ValidationException
from stator_core.model.tables.deleted import table_undeleted
from stator_core.model.tables.owner import POOL
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.operator_api.http_messages import OperatorRequest
from stator_node.features.operator_api.teams import Teams
from stator_node.memory import MemoryItemStore
from support.access.kept_tables import STREAMED, kept
from support.table_bodies import NOW
from support.virtual_time import run


def successor(*tables):
    """Return the teams as a supervisor knows them that has not heard from the operator."""
    catalog, life = Catalog(store := MemoryItemStore()), SimpleNamespace(storage_failed=None)
    for table in tables:
        (catalog.save_deleted if table.deletion else catalog.save)(table)
    members = {"red.": "red", "blue.": "blue", "s": "s"}
    run(Teams(store, catalog, life).put(OperatorRequest("PUT", ("teams",), members=members)))
    return Teams(store, Catalog(store), life)


@pytest.mark.parametrize(
    "name, owner",
    [
        ("red.new", "red"),
        ("red.new.dead-letters", "red"),
        ("red.deleted", "red"),
        ("red.wanted", "blue"),
        ("red.living.dead-letters", "blue"),
        ("red.deleted.dead-letters", POOL),
        ("red.dead-letters", POOL),
        ("stator-rehearsal-1", POOL),
        ("plain", POOL),
    ],
)
def test_a_new_table_goes_to_its_source_or_its_object_or_else_by_its_prefix(name, owner):
    teams = successor(
        kept(name="red.living", owner="green", identifier=7),
        kept(name="red.deleted", owner=POOL, identifier=8),
        STREAMED.changed(name="red.living", owner="blue"),
    )
    teams.waiting_for = {"red.wanted": "blue"}.get

    assert teams.owner_of_new(name) == owner


@pytest.mark.parametrize(
    "name, at_source, owner",
    [
        ("red.a", "blue", "blue"),
        ("red.a", POOL, POOL),
        ("red.a", "unknown", POOL),
        ("red.a", None, "red"),
        ("red.wanted", POOL, "red"),
    ],
)
def test_a_replica_goes_to_no_team_that_lacks_its_source(name, at_source, owner):
    teams = successor()
    teams.waiting_for = {"red.wanted": "red"}.get

    assert teams.owner_of_replica(name, at_source) == owner


@pytest.mark.parametrize(
    "name, owner, target, refusal",
    [
        ("red.a", "red", "red.b", None),
        ("red.a", "red", "blue.a", "begins with 'red.'"),
        ("red.a", "red", "plain", "begins with 'red.'"),
        ("plain", POOL, "red.a", "without any team's prefix"),
        ("red.a", POOL, "red.b", "without any team's prefix"),
        ("red.a", POOL, "red.a", None),
        ("red.a", POOL, "plain", None),
        ("red.a", "blue", "red.b", "begins with 'blue.'"),
        ("red.a", "blue", "blue.a", None),
        ("green.a", "green", "green.b", None),
    ],
)
def test_an_undeleted_table_keeps_its_owner_and_takes_no_foreign_name(name, owner, target, refusal):
    deleted = kept(name=name, owner=owner)
    table = table_undeleted(deleted, target, "new", NOW)

    assert table.owner == owner
    with pytest.raises(ValidationException, match=refusal) if refusal else nullcontext():
        successor().before_undeletion(deleted, table)


def test_a_new_pool_has_its_predecessors_prefixes_before_the_operator_speaks():
    life, request = SimpleNamespace(storage_failed=None), {"red.": "red"}
    former, store = MemoryItemStore(), MemoryItemStore()
    run(Teams(former, Catalog(former), life).put(OperatorRequest("PUT", (), members=request)))
    teams = Teams(store, Catalog(store), life)
    assert teams.owner_of_new("red.new") == POOL

    teams.inherit(former)

    assert Teams(store, Catalog(store), life).owner_of_new("red.new") == "red"
