"""A row that is refused leaves nothing of its text to the next."""

import pytest

from stator_node.item_files.rows import ROW_CHARACTERS_MAX, RowText, WrongRow


@pytest.mark.parametrize("end, said", [("ab", "exceeded"), ("\udce9", "0xE9 is not UTF-8")])
def test_the_longest_row_is_read_after_a_wrong_one(end, said):
    text, start = RowText(), "x" * (ROW_CHARACTERS_MAX - 1)

    text.add(start)
    with pytest.raises(WrongRow, match=said):
        text.take(end)
    text.add(start)

    assert len(text.take("é")) == ROW_CHARACTERS_MAX
