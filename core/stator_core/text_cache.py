"""A cache of parsed texts that is bounded by their length, where `lru_cache` counts entries."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.bounded_cache import BoundedCache

ENTRY_CHARACTERS: Final = 64  # what an entry counts for besides its texts


def text_cache[*Arguments, Parsed](
    characters_max: int,
) -> Callable[[Callable[[*Arguments], Parsed]], Callable[[*Arguments], Parsed]]:
    """Cache a function of strings, or of tuples of them."""

    def decorate(parse: Callable[[*Arguments], Parsed]) -> Callable[[*Arguments], Parsed]:
        known: BoundedCache[object, Parsed] = BoundedCache(characters_max)

        def cached(*arguments: *Arguments) -> Parsed:
            if arguments in known.entries:
                return known.entries[arguments]
            return known.put(arguments, parse(*arguments), _length(arguments))

        return cached

    return decorate


def _length(argument: object) -> int:
    if isinstance(argument, tuple):
        return ENTRY_CHARACTERS + sum(map(_length, argument))
    return len(argument) if isinstance(argument, str) else 0
