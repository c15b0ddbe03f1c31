"""A vector: a list of numbers that each fit a 32-bit float.

An item has it as it was written. An index's entry has its *digits*: the same numbers as one text
with commas between them, which is read ten times as fast. Searches compute with the *packed* form:
32-bit floats, little-endian.
"""

from __future__ import annotations

import struct
from typing import Final

import orjson

from stator_core.model.values.item import AttributeValue

ELEMENT_BYTES: Final = 4
_SURELY_FITS: Final = 38  # characters of a canonical number
_TOO_LARGE: Final = 2.0**128 - 2.0**103  # from here on, the nearest 32-bit float is infinite


def fits_32_bits(number: str) -> bool:
    """Return whether a canonical number fits a 32-bit float. One too small counts as zero."""
    return len(number) <= _SURELY_FITS or abs(float(number)) < _TOO_LARGE


def digits_of(value: AttributeValue | None, dimensions: int) -> str | None:
    """Return a vector's numbers joined by commas, or None unless it has these dimensions."""
    elements = None if value is None else value.get("L")
    if elements is None or len(elements) != dimensions:
        return None
    try:
        numbers = [each["N"] for each in elements]
    except KeyError:
        return None
    if max(map(len, numbers)) > _SURELY_FITS and not all(map(fits_32_bits, numbers)):
        return None
    return ",".join(numbers)


def value_of(digits: str) -> AttributeValue:
    return {"L": [{"N": each} for each in digits.split(",")]}


def packed(digits: str) -> bytes:
    """Pack the result of `digits_of` as 32-bit floats.

    Raises ValueError or struct.error for other text, and OverflowError beyond 32 bits.
    """
    numbers = orjson.loads(f"[{digits}]")
    return struct.pack(f"<{len(numbers)}f", *numbers)


def may_be_vector(value: AttributeValue) -> bool:
    elements = value.get("L")
    return bool(type(elements) is list and elements and "N" in elements[0])
