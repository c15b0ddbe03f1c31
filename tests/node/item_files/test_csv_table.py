"""A second header is told from a row of data."""

import pytest

from support.backups.file_rows import boat, read


@pytest.mark.parametrize("second", ["crew,name", "name,flag", "\ufeffflag,Name"])
def test_a_second_header_with_other_columns_ends_the_file(second):
    *items, fault = read("name,crew\n" + "Pip,Jo\n" * 30 + second + "\nJo,Lena\n", "CSV")

    assert items == [boat("Pip", crew="Jo")] * 30
    assert fault.startswith("32: This row looks like a second header")


def test_data_may_hold_the_name_of_a_key():
    assert read("name,kind\n1,name\n", "CSV") == [boat("1", kind="name")]
    assert read("name,crew\nname,Jo", "CSV", HeaderList=["name", "crew"]) == [
        boat("name", crew="Jo")
    ]
