"""The expressions that are written out for a statement."""

import pytest

from stator_core.requests.items import delete_item, update_item
from support.requests.statements import request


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
def test_a_usual_request_needs_no_wider_rules(start, parse):
    _, body = request(f"{start} WHERE ((pk = 'a')) AND ((a IS NULL OR NOT ((b = 1 OR c = 1))))")

    assert parse(dict(body)).condition.matches({"pk": {"S": "a"}})
