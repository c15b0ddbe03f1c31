"""Errors of the storage: InternalServerError for the client, table and key for the log."""

from __future__ import annotations

import pytest

from stator_core.errors import InternalServerError, ValidationException
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_node.engine.commit.storage_errors import for_client, name_of
from stator_node.interfaces import StorageFailed
from support.table_bodies import active, attributes, create_body, index
from support.table_bodies import keys as key_schema

CONTENT = {"pk": {"S": "x"}, "sk": {"S": "1"}, "a": {"S": "2"}}


@pytest.fixture
def table() -> Table:
    return active(
        create_body(
            KeySchema=key_schema("pk", "sk"),
            AttributeDefinitions=attributes(pk="S", sk="S", a="S"),
            LocalSecondaryIndexes=[index("by-a", "pk", "a")],
            GlobalSecondaryIndexes=[index("of-a", "a")],
        )
    )


def test_a_damaged_item_is_named_in_the_log_and_not_to_the_client(
    table: Table, caplog: pytest.LogCaptureFixture
) -> None:
    key = keys.item_key(table, CONTENT | {"pk": {"S": "a secret"}})
    answer = for_client(Damaged(key, "why"), [table])

    assert isinstance(answer, InternalServerError)
    assert "pk" not in str(answer)
    assert f"table Music, the item under {key[:12].hex()}... is damaged" in caplog.text
    assert "secret" not in caplog.text and b"secret".hex() not in caplog.text


def test_a_failed_storage_is_logged_in_its_own_words(
    table: Table, caplog: pytest.LogCaptureFixture
) -> None:
    assert isinstance(for_client(StorageFailed("no space"), [table]), InternalServerError)
    assert isinstance(for_client(StorageFailed("no space"), []), InternalServerError)
    assert "failed a request to table Music: no space" in caplog.text


def test_other_errors_pass_as_they_are(table: Table) -> None:
    for error in (ValidationException("x"), AssertionError()):
        assert for_client(error, [table]) is error


def test_an_entry_of_a_global_index_is_named_with_its_index(table: Table) -> None:
    named = name_of(keys.entry_key(table, table.global_indexes[0], CONTENT), [table])
    assert named.startswith("table Music, index of-a, the entry under ")


def test_a_key_of_no_known_table_is_named_by_its_bytes(table: Table) -> None:
    assert name_of(b"\xff\xff\xff\xff\x01", [table]) == "the value under ffffffff01"
