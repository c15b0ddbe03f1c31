"""Which Ion a bulk put takes, and what stops its object."""

import pytest

from stator_core.features.backups.bulk_put import records
from stator_node.features.backups.files.ion_records import IonRecords
from stator_node.features.backups.files.writing import item_line
from stator_node.item_files.rows import Unreadable
from support.backups.file_rows import EVERY_TYPE


def read(text):
    return [records.request_of(row.item, "boats").item for row in IonRecords().feed(text, True)]


def test_every_type_of_an_export_is_read_with_and_without_the_marker():
    line = item_line("ION", EVERY_TYPE).decode()
    assert read(line + line.removeprefix("$ion_1_0")) == [EVERY_TYPE] * 2


@pytest.mark.parametrize(
    "value",
    [
        *("1", "0x1f", "1e0", "1.5e3", "nan", "2026-01-01T", "2026-01-01T10:00Z", "name", "'name'"),
        *('{{"clob"}}', "(a b)", "null.string", 'other::"a"', '$dynamodb_NS::["a"]'),
        '$dynamodb_SS::"a"',
    ],
)
def test_another_type_stops_the_object(value):
    with pytest.raises(Unreadable):
        read(f"{{Item:{{a:{value}}}}}\n")


@pytest.mark.parametrize(
    "text,said",
    [
        ("[{Item:{}}]", "Unexpected token"),
        ("{Item:{}, other:1.}", "Unexpected top-level field"),
        ("{}", "Expected 'Item' top level container"),
        ("{Item:{}, Item:{}}", "Expected character"),
        ("{Item:null}", "Expected character"),
        ("{Item:{a:{{a}}}}", "Expected a binary value in base64"),
        ("{Item:{}, ConditionExpression:1.}", "Expected a quoted char sequence"),
        ('{Item:{a:"b', "Unexpected end of item"),
    ],
)
def test_what_is_no_record_stops_the_object(text, said):
    with pytest.raises((Unreadable, records.StopsObject), match=said):
        read(text + "\n")
