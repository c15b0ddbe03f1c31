"""A file has one way of writing numbers."""

import pytest

from support.backups.item_files import checked, fault_in, items_in, question_in


def file_of(delimiter, *numbers, other="x"):
    rows = (delimiter.join((str(at), f'"{it}"', f'"{other}"')) for at, it in enumerate(numbers))
    return "\n".join((delimiter.join(("pk", "n", "other")), *rows))


def numbers_in(text, **answers):
    return " ".join(each["n"]["N"] for each in items_in(text, numbers=["n"], **answers))


@pytest.mark.parametrize(
    "delimiter, written, meant",
    [
        (";", ("12.500", "800", "3,50"), "12500 800 3.5"),
        (";", ("12.500", "1.200.000"), "12500 1200000"),
        (";", ("12.500", "0.250"), "12.5 0.25"),
        (";", ("1,234", "0,250", "1,5E+3"), "1.234 0.25 1500"),
        (";", ("1\xa0234,5", "−7", " 12 000 "), "1234.5 -7 12000"),
        (";", ("1'234.5", "+.5", "5."), "1234.5 0.5 5"),
        (",", ("1,234", "1,234.5"), "1234 1234.5"),
        (",", ("12.500", "3,50"), "12500 3.5"),
        (",", ("12.500", "800"), "12.5 800"),
    ],
)
def test_one_clear_number_decides_for_the_file(delimiter, written, meant):
    assert numbers_in(file_of(delimiter, *written)) == meant


def test_another_column_of_numbers_decides_too_and_that_is_noted():
    text = file_of(";", "12.500", other="3,50")

    assert items_in(text, numbers=["n", "other"])[0]["n"] == {"N": "12500"}
    assert checked(text, numbers=["n", "other"]).notes == [
        "The file has a decimal comma, so a point separates thousands."
    ]


@pytest.mark.parametrize(
    "text, with_point, with_comma",
    [
        (file_of(";", "8", "12.500"), "8 12.5", "8 12500"),
        (file_of("\t", "8", "12.500", other="3,50"), "8 12.5", "8 12500"),
        (file_of(",", "8", "1,234"), "8 1234", "8 1.234"),
    ],
)
def test_without_a_clear_number_it_asks(text, with_point, with_comma):
    question = question_in(text, numbers=["n"])

    assert question.line == 3 and question.options["comma"].startswith(with_comma[2:] + ":")
    assert numbers_in(text, decimal="point") == with_point
    assert numbers_in(text, decimal="comma") == with_comma


def test_both_marks_are_a_fault():
    assert fault_in(file_of(";", "3,50", "1", "2.5"), numbers=["n"]).startswith(
        'Line 4: In the column "n": "2.5" is no number with the file\'s decimal comma.'
    )


@pytest.mark.parametrize("text", ["1,23,456", "12 34", "1.234 567", "5%", "(5)", "-", ",", "１２"])
def test_anything_else_is_no_number(text):
    assert fault_in(file_of(";", text), numbers=["n"]).endswith("is no number.")
