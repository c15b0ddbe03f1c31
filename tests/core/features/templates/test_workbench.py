"""The sample items of a NoSQL Workbench model."""

from __future__ import annotations

import json

import pytest

from support.templates import EXAMPLES, read


def test_a_model_has_the_items_of_its_facets_and_a_wrong_one_is_named():
    text = (EXAMPLES / "workbench.json").read_text()

    assert read(text).tables[0].items[1]["Returned"] == {"BOOL": False}
    assert len(read(text.replace("LOAN#Ada", "TITLE#Emma")).tables[0].items) == 1
    (said,) = read(text.replace('{"N": "1815"}', '{"S": "1815"}')).warnings
    assert said.startswith("app/0.yaml, line 22: an item of Library: ")


def model(*items):
    key = {"PartitionKey": {"AttributeName": "id", "AttributeType": "S"}}
    table = {"TableName": "Books", "KeyAttributes": key, "TableData": items}
    return json.dumps({"DataModel": [table]})


@pytest.mark.parametrize(
    "attributes, cause",
    [
        ({"loan": {"M": {"returned": False}}}, "returned lacks its type"),
        ({"loan": {"M": {"M": {"to": {"S": "Ada"}}}}}, "M lacks its type"),
        ({"tags": {"SS": []}}, "an item of Books: "),
        ({"id": {"S": ""}}, "an item of Books: "),
        ({"text": {"S": "x" * 409_600}}, "an item of Books: Item size has exceeded"),
        ({"id": {"S": "sound"}, "year": {"N": "1"}}, "replaces an earlier one"),
    ],
)
def test_an_invalid_sample_item_is_a_warning_and_the_others_stay(attributes, cause):
    found = read(model({"id": {"S": "loose"}} | attributes, {"id": {"S": "sound"}}))

    assert found.tables[0].items == ({"id": {"S": "sound"}},)
    (warning,) = found.warnings
    assert warning.startswith("app/0.yaml, line 1: ") and cause in warning


def test_many_invalid_items_are_counted():
    assert "15 more items of Books are left out" in read(model(*[{}] * 25)).warnings[-1]
