"""A bulk put's JSON is a stream of records, not of lines."""

import json

import pytest

from stator_node.features.backups.files.json_records import JsonRecords
from stator_node.item_files import rows
from stator_node.item_files.rows import Unreadable

RECORDS = [{"Item": {"Item": {"S": text}}} for text in ("a", '}"{\\', "\\", "ü\n")]
TEXT = "\r\n\n {}{} \r\n{}\n\n{}".format(
    *(json.dumps(it, indent=n // 3 or None) for n, it in enumerate(RECORDS))
)


def read(*pieces):
    reader = JsonRecords()
    found = [row for piece in pieces for row in reader.feed(piece, False)]
    return [row.item or row.fault for row in (*found, *reader.feed("\n", True))]


def test_records_may_share_and_span_lines_wherever_the_text_is_cut():
    for at in range(len(TEXT) + 1):
        assert read(TEXT[:at], TEXT[at:]) == RECORDS, at
    assert read(*TEXT) == RECORDS
    assert read("") == []


def test_an_object_that_ends_anywhere_within_a_record_says_so():
    text = '{"Item": {"a": {"BOOL": true}, "b": {"L": [{"S": "x\\\\y"}]}}}'
    for end in range(1, len(text)):
        with pytest.raises(Unreadable, match="Unexpected end of item"):
            read(text[:end])


def test_a_record_that_is_too_long_too_deep_or_no_utf8_hides_no_other(monkeypatch):
    monkeypatch.setattr(rows, "ROW_CHARACTERS_MAX", 10_000)
    wrong = ['"' + "x" * 10_000 + '"', "[" * 2000 + "]" * 2000, '"\udce4"']
    found = read(*(f'{{"Item": {each}}}' for each in wrong), json.dumps(RECORDS[0]))

    assert found.pop() == RECORDS[0]
    assert [fault[:12] for fault in found] == ["Item size ha", "Nesting Leve", "The byte 0xE"]
