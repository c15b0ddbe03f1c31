"""What the fields of a form become, and which field a refusal names."""

import pytest

from stator_node.features.console.tables import fields
from stator_node.features.console.web.visit import BadInput, Visit
from support.table_bodies import attributes, index, keys

TABLE = {"name": "Music", "partition": "pk", "sort": "sk", "sort-type": "N"}
LOCAL = {"index-0-name": "local", "index-0-kind": "local", "index-0-sort": "title"}
GLOBAL = {"index-12-name": "global", "index-12-partition": "genre", "index-12-sort": " "}


def form(filled):
    return Visit(None, None, filled, None, None, False)


def test_a_local_index_gets_the_tables_partition_key_and_a_global_one_its_units():
    provisioned = {"mode": "PROVISIONED", "read": "3", "write": "4"}
    units = {"ProvisionedThroughput": {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}}

    assert fields.new_table(form(TABLE | LOCAL | GLOBAL | provisioned)) == units | {
        "TableName": "Music",
        "BillingMode": "PROVISIONED",
        "KeySchema": keys("pk", "sk"),
        "AttributeDefinitions": attributes(pk="S", sk="N", title="S", genre="S"),
        "LocalSecondaryIndexes": [index("local", "pk", "title")],
        "GlobalSecondaryIndexes": [index("global", "genre") | units],
    }


@pytest.mark.parametrize(
    "filled, field",
    [
        ({"mode": "PROVISIONED", "read": "0"}, "write"),
        (LOCAL | {"index-0-sort": ""}, "index-0-sort"),
        (LOCAL | {"index-0-projection": "INCLUDE"}, "index-0-included"),
        (GLOBAL | {"index-12-partition": "sk"}, "index-12-partition-type"),
    ],
)
def test_a_refusal_names_the_field_to_change(filled, field):
    with pytest.raises(BadInput) as raised:
        fields.new_table(form(TABLE | filled))

    assert raised.value.field == field


@pytest.mark.parametrize("text", ["nan", "-inf", "1e999", "1,5"])
def test_an_amount_is_a_finite_number(text):
    with pytest.raises(BadInput, match="must be a number"):
        fields.amount(form({"n": text}), "n", "The threshold")


@pytest.mark.parametrize("text", ["1970-01-02", "1970-01-02T00:00Z", "1970-01-02T02:00+02:00"])
def test_a_time_is_in_utc_unless_it_names_a_zone(text):
    assert fields.second(form({"at": text}), "at") == 86_400


def test_json_stays_as_typed_and_its_lines_are_counted_as_typed():
    assert fields.json_text(form({"text": "\r\n{ }"}), "text", "It") == "\n{ }"
    with pytest.raises(BadInput) as raised:
        fields.json_text(form({"text": "\r\n{\r\n?}"}), "text", "It")

    assert raised.value.line == 3
