"""Items in JSON, as tools and people write them."""

import json

import pytest

from stator_node.item_files.schemas import Key, Schema
from support.backups.item_files import checked, fault_in, items_in, question_in, thing

A, B = '{"pk": {"S": "a"}, "n": {"N": "1"}}', '{"pk": {"S": "b"}}'
BOTH = [thing("a", n=1), thing("b")]
PUTS = f'[{{"PutRequest": {{"Item": {A}}}}}, {{"PutRequest": {{"Item": {B}}}}}]'
CAPACITY = '"ConsumedCapacity": {"TableName": "Things", "CapacityUnits": 0.5}'


def model(**tables):
    listed = [{"TableName": name, "KeyAttributes": {}, **rest} for name, rest in tables.items()]
    return json.dumps({"ModelName": "Shed", "ModelMetadata": {}, "DataModel": listed}, indent=1)


@pytest.mark.parametrize(
    "text",
    [
        '[{"pk": "a", "n": 1}, {"pk": "b"}]',
        '{"pk": "a", "n": 1}\r\n\r\n{"pk": "b"}\r\n',
        f"[{A}]\n\ufeff[{B}]",
        f'{{"Item": {A}}}\n{{"Item": {B}}}',
        f'{{"Item": {A}, {CAPACITY}}}\n{{"Item": {B}, "ResponseMetadata": {{}}}}',
        f'{{"Items": [{A}, {B}], "Count": 2, "ConsumedCapacity": null}}',
        f'{{"Things": {PUTS}}}',
        f'{{"RequestItems": {{"Things": {PUTS}}}, "ReturnConsumedCapacity": "NONE"}}',
        f'{{"Responses": {{"Things": [{A}, {B}]}}, "UnprocessedKeys": {{}}}}',
        model(Things={"TableData": BOTH}),
        model(Things={"TableData": BOTH[:1], "TableFacets": [{"TableData": BOTH}, {}]}),
    ],
)
def test_each_wrapping_gives_the_items(text):
    assert items_in(text) == BOTH


@pytest.mark.parametrize(
    "text, said",
    [
        ('[{"pk": "a"},\n{"pk": "b"}\n{"pk": "c"}]', "Line 3, column 1: Expecting ',' or ']'."),
        ('[{"pk": "a"},\n]', "Line 1, column 13: Remove this last comma."),
        ('[{"pk": "a"},\n', "Line 1, column 14: The JSON ends too early."),
        ('// Monday\n[{"pk": "a"}]', "Line 1, column 1: JSON has no comments."),
        ('```json\n{"pk": "a"}\n```', "Line 1, column 1: JSON has no backticks."),
        ('{"Items": [{"pk": "a"},\n{"id": "b"}]}', 'Line 2: The key "pk" is missing.'),
        (f'{{"Item": {A}, "crew": 1}}', 'Line 1: "crew" stands next to Item.'),
        ('{"T": [\n{"DeleteRequest": {"Key": {}}}]}', "Line 2: This is a DeleteRequest"),
        (f'{{"Keys": {B}, "NewImage": {B}}}', "Line 1: This is a change from an incremental"),
        ('{"itemCount": 1, "dataFileS3Key": "a"}', "Line 1: This is an export's manifest."),
        (model(T={"TableData": [{"pk": {"N": "1"}}]}), 'Line 10: The key "pk" must be a string'),
        ('{"Item":' * 500 + "1" + "}" * 500, "Line 1: An item has at most 32 levels"),
    ],
    ids=lambda text: text[:30],
)
def test_a_fault_has_its_line_and_cause(text, said):
    assert fault_in(text).startswith(said)


@pytest.mark.parametrize(
    "text",
    [
        model(Others={"TableData": [thing("x")]}, Things={"TableData": BOTH}),
        f'{{"Others": [{B}], "Things": {PUTS}}}',
    ],
)
def test_one_of_several_tables_is_chosen(text):
    assert question_in(text).options == {
        "Others": "Others, with 1 item",
        "Things": "Things, with 2 items",
    }
    assert items_in(text, table="Things") == BOTH


def test_a_key_in_another_case_is_renamed_only_if_asked():
    text = '{"pk": "b"}\n{"PK": "a", "Items": [{"pk": "c"}]}'

    question = question_in(text)

    assert question.line == 2 and 'has "PK", but the key is "pk"' in question.cause
    assert [it["pk"]["S"] for it in items_in(text, **{question.name: "rename"})] == ["b", "a"]


def test_a_scan_that_is_not_whole_is_noted():
    (note,) = checked(f'{{"Items": [{A}], "LastEvaluatedKey": {B}}}').notes

    assert "had more pages" in note


def test_a_key_may_be_named_like_a_wrapping():
    item, count = (Schema("Things", {"": (Key(it, "S", False),)}) for it in ("Item", "count"))

    for text in ('{"Item": "a"}', '{"Item": {"S": "a"}}', '{"Item": {"Item": {"S": "a"}}}'):
        assert items_in(text, item) == [{"Item": {"S": "a"}}]
    assert items_in('{"Items": [{"count": "a"}], "Count": 1}', count) == [{"count": {"S": "a"}}]


def test_a_binary_key_has_its_type_in_plain_json():
    schema = Schema("Things", {"": (Key("pk", "B", False),)})

    assert items_in('{"pk": "AA=="}', schema) == [{"pk": {"B": "AA=="}}]
