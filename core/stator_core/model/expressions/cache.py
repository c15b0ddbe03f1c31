"""A cache of compiled expressions, so that each text is parsed only once.

In: a key (texts) and what was made from it. Out: the same thing for the same key, until newer
entries push it out. Used by the modules that compile. The bound is on the length of the texts: a
tree weighs some fifty times its text, whatever the text is.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.bounded_cache import BoundedCache

# Of all texts of one kind: about 25 MB of trees at the very worst.
TEXT_CHARACTERS_MAX: Final = 512 * 1024
TEXT_CHARACTERS_KEPT_MAX: Final = 32 * 1024  # of one entry


class ExpressionCache[Made]:
    """Compiled expressions by key. The hot path reads `entries` directly."""

    __slots__ = ("_kept", "entries")

    def __init__(self) -> None:
        self._kept: BoundedCache[tuple[object, ...], Made] = BoundedCache(TEXT_CHARACTERS_MAX)
        self.entries = self._kept.entries

    def get_or_make(
        self, key: tuple[object, ...], make: Callable[[], Made], characters: int
    ) -> Made:
        """Return the entry of this key, made and kept if there is none."""
        made = self.entries.get(key)
        return self.put(key, make(), characters) if made is None else made

    def put(self, key: tuple[object, ...], made: Made, characters: int) -> Made:
        """Keep `made`, which came from texts of that many characters in all. Returns it.

        Attribute names may be 64 KB long: what is so heavy is not kept, lest it push out all else.
        """
        assert key not in self.entries
        if characters > TEXT_CHARACTERS_KEPT_MAX:
            return made
        return self._kept.put(key, made, characters)
