"""What was compiled lately is kept, up to a bound on its texts."""

from __future__ import annotations

from stator_core.model.expressions.cache import (
    TEXT_CHARACTERS_KEPT_MAX,
    TEXT_CHARACTERS_MAX,
    ExpressionCache,
)


def test_what_was_put_is_found_by_its_key() -> None:
    recent: ExpressionCache[str] = ExpressionCache()

    assert recent.put(("X", "a = :v"), "made", 6) == "made"
    assert recent.entries.get(("X", "a = :v")) == "made"
    assert recent.entries.get(("Y", "a = :v")) is None


def test_other_texts_make_room_for_the_newest() -> None:
    recent: ExpressionCache[int] = ExpressionCache()
    for number in range(100):
        recent.put((number,), number, TEXT_CHARACTERS_KEPT_MAX)
    kept = TEXT_CHARACTERS_MAX // TEXT_CHARACTERS_KEPT_MAX

    assert (len(recent.entries), recent.entries[99,]) == (kept, 99)


def test_what_is_very_long_is_made_and_not_kept() -> None:
    recent: ExpressionCache[str] = ExpressionCache()

    assert recent.put(("names",), "made", TEXT_CHARACTERS_KEPT_MAX + 1) == "made"
    assert recent.entries == {}
