"""Node's Buffers in a seed."""

import json

import pytest

from stator_node.item_files.item_file import ItemFile
from stator_node.item_files.schemas import Schema
from support.api.control_plane import table_body

BUFFER, BINARY = {"type": "Buffer", "data": [0, 104, 255]}, {"B": "AGj/"}


def read(item, key_type="S", is_seed=True):
    body = table_body(AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": key_type}])
    file = ItemFile(json.dumps(item).encode(), Schema.of(body), 1 << 20, is_seed=is_seed)
    checked = file.check()
    return next(file.items()) if checked.is_sound else None, checked


def test_a_buffer_is_binary_as_a_key_at_any_depth_and_in_dynamodb_json():
    plain, _ = read({"pk": BUFFER, "list": [{"inner": BUFFER}]}, "B")
    typed, _ = read({"pk": {"B": BUFFER}, "set": {"BS": [BUFFER]}}, "B")

    assert plain == {"pk": BINARY, "list": {"L": [{"M": {"inner": BINARY}}]}}
    assert typed == {"pk": BINARY, "set": {"BS": ["AGj/"]}}
    assert "cannot be a string" in str(read({"pk": {"S": BUFFER}})[1].faults[0])


@pytest.mark.parametrize("data", [[104.0, 105], "hi"])
def test_other_spellings_of_the_bytes_mean_what_they_mean_in_node(data):
    assert read({"pk": "a", "value": BUFFER | {"data": data}})[0]["value"] == {"B": "aGk="}


@pytest.mark.parametrize("data", [[256], [1.5], ["1"], 7, None])
def test_a_buffer_without_bytes_stays_a_map_with_a_warning(data):
    item, checked = read({"pk": "a", "value": BUFFER | {"data": data}})

    assert "M" in item["value"] and "stays a map" in checked.warnings[0]


def test_a_map_with_more_members_stays_and_so_does_one_that_the_console_downloaded():
    assert "M" in read({"pk": "a", "value": BUFFER | {"size": 3}})[0]["value"]
    assert "M" in read({"pk": "a", "value": BUFFER}, is_seed=False)[0]["value"]
