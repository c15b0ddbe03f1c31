"""Files that are not Unicode."""

import pytest

from support.backups.item_files import fault_in, items_in, question_in, thing


@pytest.mark.parametrize(
    "page, name",
    [("cp1252", "Jörg Weiß"), ("cp1251", "Пётр"), ("mac_roman", "Zoë"), ("cp932", "山田")],
)
@pytest.mark.parametrize("form", ["pk;name\r\na;{}\r\n", '\n{{"pk": "a", "name": "{}"}}'])
def test_each_choice_shows_how_the_text_would_look(page, name, form):
    content = form.format(name).encode(page)

    question = question_in(content)

    assert question.line == 2 and "is not UTF-8" in question.cause
    assert name in question.options[page]
    assert items_in(content, encoding=page) == [thing("a", name=name)]


def test_a_file_that_is_partly_utf_8_is_not_read_in_a_code_page():
    mixed = "pk\nKöln\n".encode() + "Café\n".encode("cp1252")

    assert fault_in(mixed, encoding="cp1252").startswith(
        "Line 3: The byte 0xE9 is not UTF-8, but line 2 is."
    )
    assert "marked as UTF-8" in fault_in(b"\xef\xbb\xbfpk\n\xe9", encoding="cp1252")
