"""Records against Python's own writer of CSV."""

import csv
import io
import re

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from stator_node.item_files.csv_records import Records
from stator_node.item_files.rows import Unreadable


@given(st.lists(st.lists(st.text('a ;"\r\n'), min_size=1)))
@example([['"', "", 'a;"\r\n"'], [""], ["a", ""]])
def test_what_was_written_is_read_wherever_the_text_is_cut(rows):
    file = io.StringIO()
    csv.writer(file, delimiter=";").writerows(rows)

    for pieces in ([file.getvalue()], re.findall(r"\r\n|.|\n", file.getvalue())):
        records = Records(";")
        assert [row for piece in pieces for row in records.feed(piece, False)] == rows


def test_it_tells_which_fields_had_quotes():
    records = Records(",")

    found = [(fields, records.quoted) for fields in records.feed('"a",b"",""\n1,"2"\n', True)]

    assert found == [(["a", 'b""', ""], {0, 2}), (["1", "2"], {1})]


@pytest.mark.parametrize("cut", [list, str.splitlines], ids=["characters", "whole"])
def test_blanks_between_two_quotes_do_not_make_a_doubled_one(cut):
    def read(text):
        records = Records(",")
        return [row for piece in [*cut(text), "\n"] for row in records.feed(piece, False)]

    assert read('"a"  ,"b" ') == [["a", "b"]]
    with pytest.raises(Unreadable, match="follows a closing quote"):
        read('"a" "b"')
