"""A cache of parsed texts that is bounded by their length, where `lru_cache` counts entries."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from typing import Final

ENTRY_CHARACTERS: Final = 64  # what an entry counts for besides its texts


def text_cache[*Arguments, Parsed](
    characters_max: int,
) -> Callable[[Callable[[*Arguments], Parsed]], Callable[[*Arguments], Parsed]]:
    """Cache a function of strings, or of tuples of them. The least recently used go first."""

    def decorate(parse: Callable[[*Arguments], Parsed]) -> Callable[[*Arguments], Parsed]:
        known: OrderedDict[object, Parsed] = OrderedDict()
        characters = 0

        def cached(*arguments: *Arguments) -> Parsed:
            nonlocal characters
            try:
                known.move_to_end(arguments)
                return known[arguments]
            except KeyError:
                pass
            parsed = known[arguments] = parse(*arguments)
            characters += _length(arguments)
            while characters > characters_max and known:
                characters -= _length(known.popitem(last=False)[0])
            return parsed

        return cached

    return decorate


def _length(argument: object) -> int:
    if isinstance(argument, tuple):
        return ENTRY_CHARACTERS + sum(map(_length, argument))
    return len(argument) if isinstance(argument, str) else 0
