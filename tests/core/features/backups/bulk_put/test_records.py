"""The values of a record's condition. The tests of `bulk_task.py` have each fault of an item."""

import pytest

from stator_core.features.backups.bulk_put.records import StopsObject, request_of

NO_NUMBER = {"Item": {"pk": {"N": "01"}}, "ExpressionAttributeValues": {":n": {"N": "one"}}}


def test_values_without_a_condition_are_ignored_whatever_they_are():
    request = request_of(dict(NO_NUMBER), "boats")
    assert (request.item, request.condition) == ({"pk": {"N": "1"}}, None)


def test_those_of_a_condition_stop_the_object_like_those_of_the_item():
    with pytest.raises(StopsObject, match="Expected a valid numeric"):
        request_of(NO_NUMBER | {"ConditionExpression": "pk = :n"}, "boats")
