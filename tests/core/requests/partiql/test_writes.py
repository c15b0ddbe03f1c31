"""The request that a write becomes."""

from __future__ import annotations

import pytest

from stator_core.requests.items import delete_item, update_item
from support.statements import refusal, request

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


def test_names_and_values_travel_as_placeholders_only():
    _, body = request("""UPDATE Music SET "#_0 REMOVE b" = ':_0, c = :_0' WHERE pk = 'a'""")

    assert body["UpdateExpression"] == "SET #_1=:_1"
    assert body["ExpressionAttributeNames"] == {"#_0": "pk", "#_1": "#_0 REMOVE b"}
    assert body["ExpressionAttributeValues"] == {":_1": {"S": ":_0, c = :_0"}}


@pytest.mark.parametrize(
    "start,parse",
    [
        ("UPDATE Music SET a = a + 1 REMOVE b[1] SET c = set_add(c, <<1>>)", update_item.parse),
        ("DELETE FROM Music", delete_item.parse),
    ],
)
def test_a_usual_request_needs_no_wider_rules_so_an_older_node_takes_it(start, parse):
    _, body = request(f"{start} WHERE ((pk = 'a')) AND ((a IS NULL OR NOT ((b = 1 OR c = 1))))")

    assert parse(dict(body)).condition.matches({"pk": {"S": "a"}})
