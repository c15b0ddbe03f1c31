"""No cell becomes a formula, and the text can be had back."""

import re

from hypothesis import given
from hypothesis import strategies as st

from stator_node.item_files.formulas import guarded, unguarded


@given(st.text("=+-@'\";\t\r\n a", max_size=8))
def test_no_cell_begins_with_a_sign_whatever_the_delimiter(text):
    safe = guarded(text)

    assert not safe.startswith(("\t", "\r"))
    assert not any(
        cell.lstrip(' "').startswith(tuple("=+-@")) for cell in re.split("[;\t\r\n]", safe)
    )
    assert unguarded(safe) == text


def test_other_text_stays():
    text = "'tis a-b; c = d\ne@f"

    assert guarded(text) == text == unguarded(text)
