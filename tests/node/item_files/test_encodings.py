"""A file that is not Unicode is read only in the encoding that the person names."""

import pytest

from support.backups.item_files import fault_in, items_in, thing


@pytest.mark.parametrize(
    "encoding, name",
    [("cp1252", "Jörg Weiß"), ("cp1251", "Пётр"), ("mac_roman", "Zoë"), ("cp932", "山田")],
)
@pytest.mark.parametrize("form", ["pk;name\r\na;{}\r\n", '\n{{"pk": "a", "name": "{}"}}'])
def test_the_fault_names_the_line_and_the_option_that_ends_it(encoding, name, form):
    content = form.format(name).encode(encoding)

    fault = fault_in(content)

    assert fault.startswith("Line 2: The byte") and "name its encoding under Encoding" in fault
    assert items_in(content, encoding=encoding) == [thing("a", name=name)]


def test_a_byte_order_mark_goes_before_the_option():
    assert items_in("pk\nKöln".encode("utf-8-sig"), encoding="cp1252") == [thing("Köln")]


def test_utf_16_without_its_mark_must_be_named():
    content = "pk\na".encode("utf-16-le")

    assert "begins with a zero byte" in fault_in(content)
    assert items_in(content, encoding="utf-16-le") == [thing("a")]


@pytest.mark.parametrize("name", ["ansi 1", "zlib", "punycode", "unicode_escape", "a\0"])
def test_what_is_no_character_set_is_refused(name):
    assert "is no encoding" in fault_in("pk\na", encoding=name)
