"""Items are cut out of an answer without being parsed, and pages lose none of them."""

import orjson
import pytest

from stator_core.requests.partiql import single
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.ranges.page import taken_apart
from support.requests.statements import asked, serving

MISLEADING = {
    "a": {"L": []},
    "LastEvaluatedKey": {"S": '],"LastEvaluatedKey":]}'},
    "ConsumedCapacity": {"SS": ["],", "ConsumedCapacity"]},
}
KEY = {"LastEvaluatedKey": {"pk": MISLEADING["LastEvaluatedKey"]}}
UNITS = {"ConsumedCapacity": {"CapacityUnits": 1}}


@pytest.mark.parametrize("rest", [{}, KEY, UNITS, KEY | UNITS])
def test_no_name_or_value_is_taken_for_the_end_of_the_items(rest):
    others, items = taken_apart(orjson.dumps({"Count": 1, "Items": [MISLEADING], **rest}))

    assert (orjson.loads(items), others) == (MISLEADING, {"Count": 1, "Items": [], **rest})


def test_an_item_that_would_pass_a_megabyte_begins_the_next_page():
    def page(**members):
        body = asked("SELECT * FROM Music WHERE pk IN ['a', 'b', 'c']", **members)
        step = single.first_step(body, Plans(serving))
        while not isinstance(step, bytes):
            _, request, take = step
            step = take(orjson.dumps({"Item": request["Key"] | {"x": {"S": "x" * 400_000}}}))
        answer = orjson.loads(step)
        return [each["pk"]["S"] for each in answer["Items"]], answer.get("NextToken")

    first, token = page()
    second, end = page(NextToken=token)

    assert (len(first), sorted(first + second), end) == (2, ["a", "b", "c"], None)
