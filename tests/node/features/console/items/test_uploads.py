"""Files of items, as tools and people write them."""

import pytest

from stator_node.features.console.items.uploads import Upload
from stator_node.features.console.web.visit import BadInput
from stator_node.item_files.schemas import Key, Schema
from support.console_items import SCHEMA

A, B = '{"pk": {"S": "a"}, "n": {"N": "1"}}', '{"pk": {"S": "b"}}'
BOTH = [{"pk": {"S": "a"}, "n": {"N": "1"}}, {"pk": {"S": "b"}}]


@pytest.mark.parametrize(
    "text",
    [
        '[{"pk": "a", "n": 1}, {"pk": "b"}]',
        '{"pk": "a", "n": 1}\r\n\r\n{"pk": "b"}\r\n',
        f"[{A}]\n\ufeff[{B}]",
        f'{{"Item": {A}}}\n{{"Item": {B}}}',
        f'{{"Items": [{A}, {B}], "Count": 2}}',
        f'{{"Things": [{{"PutRequest": {{"Item": {A}}}}}, {{"PutRequest": {{"Item": {B}}}}}]}}',
        "pk,n\na,1\nb,",
        "My things\r\n\r\nn;pk\r\n1;a\r\n;b\r\n",
    ],
)
def test_each_format_gives_the_items(text):
    upload = Upload(text, SCHEMA, ("n",))

    assert (upload.check(), list(upload.items())) == ((2, []), BOTH)


@pytest.mark.parametrize(
    "text, said",
    [
        ('[{"pk": "a"},\n{"pk": "b"}\n{"pk": "c"}]', "Line 3, column 1: Expecting ',' or ']'."),
        ('[{"pk": "a"},\n]', "Line 1, column 13: Remove this last comma."),
        ('[{"pk": "a"},\n', "Line 1, column 14: The JSON ends too early."),
        ('// Monday\n[{"pk": "a"}]', "Line 1, column 1: JSON has no comments."),
        ('```json\n{"pk": "a"}\n```', "Line 1, column 1: JSON has no backticks."),
        ('{"pk": "a"}\n{"pk": "a"}', "Line 2: An earlier item has the key a too."),
        ('{"Items": [{"pk": "a"},\n{"id": "b"}]}', 'Line 2: The key "pk" is missing.'),
        ('{"pk": "a"}\n{"pk": "\udce9"}', "Line 2: The byte 0xE9 is not UTF-8."),
        ('pk,n\n"a\nb",1\nc,"1,5"', 'Line 4: In the column "n": "1,5" is no number.'),
        ("pk,n\na,1,2", "Line 2: The header has 2 columns and this row has 3."),
        ("id,n\na,1", "Line 1: None of the first 20 rows is a header with the key 'pk'."),
    ],
)
def test_a_fault_has_its_line_and_cause(text, said):
    (fault,) = Upload(text, SCHEMA, ("n",)).check().faults

    assert str(fault).startswith(said)
    assert "HeaderList" not in str(fault)


def test_the_check_ends_after_ten_faults():
    assert len(Upload("{}\n" * 1000, SCHEMA).check().faults) == 10


def test_a_misspelt_column_of_numbers_is_noticed():
    with pytest.raises(BadInput, match='column "m"'):
        Upload("pk,n\na,1", SCHEMA, ("m",)).check()


def test_csv_loses_the_apostrophes_of_a_download_and_guesses_no_type():
    schema = Schema("Things", {"": (Key("@id", "N", False),)})

    (item,) = Upload("'@id,zip,sum\n-5,007,'=1+1", schema).items()

    assert item == {"@id": {"N": "-5"}, "zip": {"S": "007"}, "sum": {"S": "=1+1"}}


def test_a_key_may_be_named_item():
    schema = Schema("Things", {"": (Key("Item", "S", False),)})
    text = '{"Item": "a"} {"Item": {"S": "a"}} {"Item": {"Item": {"S": "a"}}}'

    assert list(Upload(text, schema).items()) == [{"Item": {"S": "a"}}] * 3
