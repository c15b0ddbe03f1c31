"""Each statement of a batch gets its own outcome, in whatever order the outcomes come."""

import orjson
import pytest

from stator_core import errors
from stator_core.requests.partiql.batch import Batch
from stator_core.requests.partiql.plans import Plans
from support.requests.statements import asked, serving

DELETE = "DELETE FROM Music WHERE pk = ? RETURNING ALL OLD *"
ITEM = {"pk": {"S": "a"}}


def test_outcomes_keep_the_places_of_their_statements():
    batch = Batch(
        {"Statements": [asked(DELETE, "a"), asked("?!"), asked(DELETE, "b")]}, Plans(serving)
    )
    first, last = batch.requests

    batch.fail(last, errors.ServiceUnavailable("away"))
    batch.take(first, orjson.dumps({"Attributes": ITEM}))

    done, *failed = orjson.loads(batch.answer())["Responses"]
    assert done == {"TableName": "Music", "Item": ITEM}
    assert [each["Error"]["Code"] for each in failed] == ["ValidationError", "InternalServerError"]


@pytest.mark.parametrize("wanted, shown", [("NONE", None), ("ALL_OLD", ITEM)])
def test_an_item_that_is_read_for_its_units_is_shown_only_if_it_was_asked_for(wanted, shown):
    statement = asked(DELETE, "a", ReturnValuesOnConditionCheckFailure=wanted)
    batch = Batch({"Statements": [statement], "ReturnConsumedCapacity": "TOTAL"}, Plans(serving))

    batch.fail(batch.requests[0], errors.ConditionalCheckFailedException("no", Item=ITEM))

    assert orjson.loads(batch.answer())["Responses"][0]["Error"].get("Item") == shown
