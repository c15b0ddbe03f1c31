"""A deleted table comes back only under a name of its own team."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from stator_core.errors import ValidationException
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.tables.deleted import table_purged, table_undeleted
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.operator_api.http_messages import OperatorRequest
from stator_node.features.operator_api.team_tables import TeamTables
from stator_node.memory import MemoryItemStore
from support.access.kept_tables import kept
from support.table_bodies import NOW
from support.virtual_time import run


def started(store):
    return TeamTables(store, Catalog(store), SimpleNamespace(storage_failed=None))


@pytest.mark.parametrize(
    "name, deleted_by, target, refusal",
    [
        ("red.a", None, "red.b", None),
        ("red.a", None, "blue.a", "begins with 'red.'"),
        ("red.a", "red", "plain", "begins with 'red.'"),
        ("plain", None, "red.a", "without any team's prefix"),
        ("red.dead-letters", None, "red.a", "without any team's prefix"),
        ("red.a", "home", "red.a", "without any team's prefix"),
        ("red.a", "home", "plain", None),
        ("red.a", "blue", "red.a", "begins with 'blue.'"),
        ("red.a", "blue", "blue.a", None),
        ("green.a", "green", "green.a", None),
    ],
)
def test_a_successor_without_an_operator_keeps_it_in_its_team(name, deleted_by, target, refusal):
    teams, table = started(store := MemoryItemStore()), kept(name=name)
    run(teams.put(OperatorRequest("PUT", ("teams",), members={"red.": "red", "blue.": "blue"})))
    if deleted_by:
        teams.note_deletion(table, deleted_by)

    with pytest.raises(ValidationException, match=refusal) if refusal else nullcontext():
        started(store).before_undeletion(table, table.changed(name=target))


def test_only_kept_tables_and_the_latest_stay_on_record():
    Catalog(store := MemoryItemStore()).save_deleted(kept(table_id="1"))
    for number in range(5):
        started(store).note_deletion(kept(table_id=str(number)), "red")

    keys = [key for key, _ in store.cursor("meta", b"deleted-by/", b"deleted-by0")]
    assert keys == [b"deleted-by/1", b"deleted-by/4"]


def test_a_name_is_held_while_a_purged_or_renamed_table_has_a_stream_under_it():
    catalog = Catalog(store := MemoryItemStore())
    purged = table_purged(kept(name="red.a", table_id="1", identifier=1))
    renamed = kept(name="red.b", table_id="2", identifier=2)
    for table in (purged, renamed):
        catalog.save_deleted(table)
        started(store).note_deletion(table, "home")
    catalog.save(table_undeleted(renamed, "plain", "3", NOW))
    started(store).note_deletion(kept(table_id="4"), "blue")

    assert started(store).holders(NOW) == {"red.a": "home", "red.b": "home"}
    catalog.remove_deleted(purged)
    assert started(store).holders(NOW + 2 * STREAM_RETENTION_SECONDS) == {}


def test_only_a_name_with_a_foreign_prefix_is_held_when_nothing_of_its_table_is_left():
    teams = started(store := MemoryItemStore())
    teams.note_deletion(kept(name="red.earlier", table_id="0"), "home")
    run(teams.put(OperatorRequest("PUT", ("teams",), members={"red.": "red"})))
    deletions = ("red.a", "home"), ("red.b", "home"), ("red.b", "red"), ("plain", "home")
    for number, (name, namespace) in enumerate(deletions, 1):
        teams.note_deletion(kept(name=name, table_id=str(number)), namespace)

    assert started(store).holders(NOW) == {"red.a": "home"}


@pytest.mark.parametrize("meanwhile", [None, "plain", "red.a"])
def test_a_purged_tables_name_is_still_held_when_its_prefixs_team_returns(meanwhile):
    teams = started(store := MemoryItemStore())
    with_red = OperatorRequest("PUT", ("teams",), members={"red.": "red"})
    run(teams.put(with_red))
    teams.note_deletion(kept(name="red.a", table_id="1"), "home")
    run(teams.put(OperatorRequest("PUT", ("teams",), members={})))
    if meanwhile:
        teams.note_deletion(kept(name=meanwhile, table_id="2"), "home")
    run(teams.put(with_red))

    assert started(store).holders(NOW) == {"red.a": "home"}
