"""The request that a write becomes."""

from __future__ import annotations

import pytest

from support.requests.statements import refusal

NO_KEY = "Where clause does not contain a mandatory equality on all key attributes"


@pytest.mark.parametrize(
    "text,words",
    [
        ("DELETE FROM Music", NO_KEY),
        ("DELETE FROM Indexed WHERE pk = 'a' AND sk > 1", NO_KEY),
        ("DELETE FROM Music WHERE pk IN ['a', 'b']", NO_KEY),
        ("DELETE FROM Music WHERE pk = 'a' OR pk = 'a'", NO_KEY),
        ("DELETE FROM Music WHERE pk = 'a' AND pk = 'b'", "Multiple conditions on same key"),
        ("DELETE FROM Music WHERE pk = 1", "data type in table's schema: Key pk"),
        ("DELETE FROM Indexed.lean", "This operation is not supported on an index"),
        ("INSERT INTO Indexed VALUE {'pk': 'a'}", "should be present in the item: Key sk"),
        ('INSERT INTO "Indexed".lean VALUE {}', "in data manipulation statements at 1:13:9"),
    ],
)
def test_a_write_names_one_item_of_a_table(text, words):
    assert refusal(text).endswith(words)
