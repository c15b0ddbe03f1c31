"""The place of a token, and numbers that are too long."""

from __future__ import annotations

import pytest

from support.requests.statements import refusal

WHERE = "SELECT * FROM Music WHERE "


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_a_place_is_line_column_and_length(line_end):
    text = line_end.join(("SELECT *", "FROM Music", "WHERE a = 'long' LIMIT 250"))

    assert refusal(text) == "Unsupported clause: LIMIT at 3:24:3"


def test_thousands_of_digits_are_no_integer():
    assert refusal(f"{WHERE}a[{'9' * 8000}] = 1").startswith("List index is not within")
    assert refusal(f"{WHERE}a = 1e{'9' * 8000}").startswith("Statement wasn't well formed")
