"""Checks the registration of a kind of request or log entry under its number.

Invariant: a number has one owner, so what it means does not depend on the order of the wiring.
"""

from __future__ import annotations

from collections.abc import Container, Iterable


def check_free(numbers: Iterable[int], *taken: Container[int]) -> None:
    """Raises ValueError if one of these numbers has an owner already."""
    for number in numbers:
        if any(number in each for each in taken):
            raise ValueError(f"{number!r} is docked already")
