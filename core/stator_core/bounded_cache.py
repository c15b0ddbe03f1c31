"""The cache for what can be computed again: bounded by weight, and without a cliff.

A full cache forgets entries at random. One that forgets everything, the oldest or the least
recently used has no hit at all once one key too many is used in turn. Here the hits then fall
gradually, and a hit costs only a dictionary's look-up, because it records nothing.

The chance is a fixed sequence, so a run repeats.
"""

from __future__ import annotations

from typing import Final

# Park and Miller's generator.
_MULTIPLIER: Final = 48_271
_MODULUS: Final = 2**31 - 1


class BoundedCache[Key, Value]:
    """Read `entries` directly, and change them only by `put` and `clear`."""

    __slots__ = ("_chance", "_keys", "_weights", "entries", "weight", "weight_max")

    def __init__(self, weight_max: int) -> None:
        self.entries: dict[Key, Value] = {}
        self.weight = 0
        self.weight_max = weight_max
        self._keys: list[Key] = []
        self._weights: dict[Key, int] = {}
        self._chance = 1

    def put(self, key: Key, value: Value, weight: int = 1) -> Value:
        """Keep a value in place of its key's last, and return it. Others make room for it."""
        is_new = key not in self.entries
        self.weight += weight if is_new else weight - self._weights[key]
        self.entries[key], self._weights[key] = value, weight
        while self.weight > self.weight_max and self._keys:
            self._forget_one()
        if is_new:
            self._keys.append(key)
        if self.weight > self.weight_max:
            self.clear()  # It alone is too heavy.
        return value

    def clear(self) -> None:
        self.entries.clear()
        self._keys.clear()
        self._weights.clear()
        self.weight = 0

    def _forget_one(self) -> None:
        self._chance = self._chance * _MULTIPLIER % _MODULUS
        at = self._chance % len(self._keys)
        key, self._keys[at] = self._keys[at], self._keys[-1]
        self._keys.pop()
        del self.entries[key]
        self.weight -= self._weights.pop(key)
