"""Which object takes up a client's change, and that taking it up twice is taking it up once."""

from __future__ import annotations

from typing import Any

from samples.sample_table import an_entry, ending, table_body, with_metadata
from stator_core.features.operator_api.specs.table_objects import desired_body
from stator_operator.tables.change_plan import (
    ChangeRequest,
    DeleteObject,
    MakeObject,
    PatchObject,
    RefuseChange,
    decide,
)
from stator_operator.tables.last_seen import last_seen

Object = dict[str, Any]
BODY = desired_body(table_body()["spec"])
TAGGED = BODY | {"Tags": [{"Key": "team", "Value": "records"}]}
OTHER = with_metadata(table_body("older", "u-0"), creationTimestamp="2026-11-20T09:00:00Z")


def ask(
    before: Object | None, after: Object | None, operation: str = "UpdateTable"
) -> ChangeRequest:
    return {
        "id": "ask-1",
        "operation": operation,
        "name": "Music",
        "before": before,
        "after": after,
        "is_carried_out": False,
    }


def decided(asked: ChangeRequest, *found: Object, owner: str | None = "u-1") -> object:
    known = owner and {"uid": owner, "generation": 1}
    return decide(asked, list(found), an_entry(object=known, holder={}), "shop", "default")


def patch_of(decision):
    assert isinstance(decision, PatchObject)
    return decision.found, decision.patch["spec"]


def test_a_clients_new_table_becomes_an_object() -> None:
    decision = decided(ask(None, BODY), owner=None)

    assert isinstance(decision, MakeObject)
    first, second = decision.bodies[0], decision.bodies[-1]
    assert first["spec"] == {
        "tableName": "Music",
        "pool": "default",
        "attributeDefinitions": [{"attributeName": "Artist", "attributeType": "S"}],
        "keySchema": [{"attributeName": "Artist", "keyType": "HASH"}],
        "billingMode": "PAY_PER_REQUEST",
    }
    assert last_seen(first).table_id == last_seen(second).table_id == an_entry().table_id
    assert first["metadata"]["namespace"] == "shop"
    assert second["metadata"]["name"].startswith("music-")


def test_a_name_that_an_object_has_is_refused_in_dynamodbs_words() -> None:
    decision = decided(ask(None, BODY), table_body(), owner=None)

    assert decision == RefuseChange("ResourceInUseException", "Table already exists: Music")


def test_an_object_that_was_made_for_this_very_ask_is_the_one() -> None:
    made = with_metadata(decided(ask(None, BODY), owner=None).bodies[0], uid="u-2", generation=1)

    assert decided(ask(None, BODY) | {"is_carried_out": True}, made, owner=None) is None


def test_a_change_is_written_into_the_object_that_has_the_table() -> None:
    body = table_body()

    decision = decided(ask(BODY, TAGGED), OTHER, body)
    assert patch_of(decision) == (body, {"tags": [{"key": "team", "value": "records"}]})
    said = table_body(tags=[{"key": "team", "value": "records"}])
    assert decided(ask(BODY, TAGGED), said) is None


def test_a_table_whose_object_is_gone_is_changed_in_the_next_one() -> None:
    assert patch_of(decided(ask(BODY, TAGGED), table_body(), OTHER, owner="u-9")) == (
        OTHER,
        {"tags": [{"key": "team", "value": "records"}]},
    )
    decision = decided(ask(BODY, TAGGED), owner="u-9")
    assert isinstance(decision, MakeObject)
    assert decision.bodies[0]["spec"]["tags"] == [{"key": "team", "value": "records"}]


def test_an_object_that_goes_takes_no_change() -> None:
    decision = decided(ask(BODY, TAGGED), ending(table_body()))

    assert isinstance(decision, RefuseChange)
    assert decision.message.endswith("Table is being deleted: Music")


def test_a_deleted_table_takes_its_object_along() -> None:
    gone = ask(BODY, None, "DeleteTable")

    assert decided(gone, OTHER, table_body()) == DeleteObject(table_body())
    assert decided(gone, ending(table_body())) == DeleteObject(ending(table_body()))
    assert decided(gone, owner="u-9") is None
    assert decided(gone, owner=None) is None


def test_the_object_of_a_namesake_in_another_pool_is_neither_deleted_nor_changed() -> None:
    """This pool's table was retained or restored, so it has no object."""
    elsewhere = table_body(pool="other")

    assert decided(ask(BODY, None, "DeleteTable"), elsewhere, owner="u-9") is None
    decision = decided(ask(BODY, TAGGED), elsewhere, owner="u-9")
    assert isinstance(decision, RefuseChange)
    assert decision.error == "ResourceInUseException"
