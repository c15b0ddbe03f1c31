"""The limits of one reading, and the files that it includes."""

from contextlib import suppress

import pytest

from stator_core.features.templates.template import (
    CHARACTERS_MAX,
    NESTING_MAX,
    TEXT_CHARACTERS_MAX,
    FileMissing,
    Given,
    Reading,
)
from stator_core.located import FileRefused, Place

HERE = Place("main.yaml", 3)


def reading_of(read=None):
    return Reading(Given(read, "us-east-1", "111122223333"))


def test_texts_are_bounded_each_with_its_separators_and_all_together():
    reading, longest = reading_of(), "x" * TEXT_CHARACTERS_MAX
    for _ in range(CHARACTERS_MAX // TEXT_CHARACTERS_MAX):
        reading.joined([longest], HERE)

    with pytest.raises(FileRefused, match="line 3: resolving makes a text"):
        reading.joined(["x"], HERE)
    with pytest.raises(FileRefused, match="line 3: resolving makes a text"):
        reading_of().joined(["", "", ""], HERE, longest)


def test_steps_that_failed_and_had_a_fallback_do_not_count_as_nesting():
    reading, taken = reading_of(), 0
    for _ in range(NESTING_MAX + 1):
        with suppress(FileRefused), reading.step(HERE):
            taken += 1
            raise FileMissing(HERE, "there is no such file")

    assert taken == NESTING_MAX + 1


def test_an_included_file_is_read_once_even_if_it_is_empty():
    reading = reading_of({"full": ["first", "second"], "empty": []}.pop)

    assert [reading.included(path, HERE) for path in ["full", "empty"] * 2] == ["first", None] * 2
