"""The header is the first row that names the keys. Where another could be it, none is guessed."""

import pytest

from stator_node.item_files.csv_header import HEAD_ROWS, Header, find_header
from stator_node.item_files.rows import Unreadable
from support.backups.file_rows import read


@pytest.mark.parametrize(
    "content,cause",
    [
        ("Name,berth\nPip,1", "header with the key 'name'. The file begins 'Name,berth'"),
        ("NAME,kind\n1,x\n2,name\n3,y", "line 1 is as wide"),
        ("boat,kind\n1,x\n2,name\n3,y", "line 1 is as wide"),
        ("boat,kind\r\r\n2,name\r\r\n3,y", "line 1 is as wide"),
        (",kind,x\n1,name,z\n2,a,b", "line 1 is as wide"),
    ],
)
def test_a_header_that_is_missing_or_in_doubt_ends_the_file(content, cause):
    (fault,) = read(content, "CSV")
    assert fault.startswith("1: ") and cause in fault


def test_a_title_that_names_the_key_is_not_taken_for_the_header():
    (fault,) = read("Sorted by,name\nname,crew\nPip,Jo", "CSV")
    assert fault.startswith("2: This row looks like a second header") and "title" in fault


def test_it_is_looked_for_only_in_the_first_rows():
    text = "Boats\n" * (HEAD_ROWS - 1) + "berth| name\n"

    assert find_header(text, ["name", "berth"], None) == Header(HEAD_ROWS, "|", is_spaced=True)
    with pytest.raises(Unreadable, match="None of the first 20 rows"):
        find_header("Boats\n" + text, ["name", "berth"], None)
