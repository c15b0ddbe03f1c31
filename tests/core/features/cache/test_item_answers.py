"""The kept form of an answer, and the answers that are made of it."""

import orjson
import pytest

from stator_core.features.cache import item_answers
from stator_core.requests.items import get_item

ITEM = {"pk": {"S": 'a"ConsumedCapacity":'}, "ConsumedCapacity": {"N": "1"}}
KEPT = item_answers.answer_of(orjson.dumps(ITEM))
UNITS = {"ConsumedCapacity": {"TableName": "Music", "CapacityUnits": 0.5}}


@pytest.mark.parametrize("found, kept", [({"Item": ITEM}, KEPT), ({}, item_answers.ABSENT)])
def test_an_answer_is_kept_without_its_units_whatever_the_item_says(found, kept):
    assert item_answers.item_and_units(orjson.dumps(found | UNITS)) == (kept, 0.5)


@pytest.mark.parametrize(
    "asked, kept, answer",
    [
        ({}, KEPT, {"Item": ITEM}),
        ({"ProjectionExpression": "pk"}, KEPT, {"Item": {"pk": ITEM["pk"]}}),
        ({"ProjectionExpression": "absent"}, KEPT, {"Item": {}}),
        ({"ProjectionExpression": "pk"}, item_answers.ABSENT, {}),
        ({"ReturnConsumedCapacity": "TOTAL"}, KEPT, {"Item": ITEM} | UNITS),
    ],
)
def test_an_answer_is_made_as_it_is_asked_for(asked, kept, answer):
    request = get_item.parse({"TableName": "Music", "Key": {"pk": {"S": "a"}}} | asked)

    assert orjson.loads(item_answers.as_asked(request, kept, 0.5)) == answer


def test_a_kept_page_costs_nothing_anywhere():
    def page(units):
        index = {"by": {"CapacityUnits": units}}
        consumed = {"TableName": "Music", "CapacityUnits": units, "GlobalSecondaryIndexes": index}
        return orjson.dumps({"Items": [ITEM], "Count": 1, "ConsumedCapacity": consumed})

    assert item_answers.without_units(page(2.0)) == page(0.0)
