"""ExecuteStatement of a write: the options that it hands on, and its answer."""

import orjson
import pytest

from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.single import first_step
from support.requests.statements import asked, refusal, request, serving

DELETE = "DELETE FROM Music WHERE pk = 'a' RETURNING ALL OLD *"
ITEM, UNITS = {"pk": {"S": "a"}}, {"ConsumedCapacity": {"CapacityUnits": 1.0}}


def test_the_options_of_one_call_do_not_stay_with_the_cached_plan():
    options = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD", "ReturnConsumedCapacity": "TOTAL"}
    plans = Plans(serving)

    assert options.items() < request(DELETE, plans=plans, **options)[1].items()
    assert options.keys().isdisjoint(request(DELETE, plans=plans)[1])


@pytest.mark.parametrize("written, items", [(UNITS, []), (UNITS | {"Attributes": ITEM}, [ITEM])])
def test_the_returned_attributes_become_the_one_item_and_the_units_stay(written, items):
    _, _, answer_of = first_step(asked(DELETE), Plans(serving))

    assert orjson.loads(answer_of(orjson.dumps(written))) == {"Items": items, **UNITS}


def test_a_write_with_a_token_is_refused():
    assert "NextToken" in refusal(DELETE, NextToken="AAAA")
