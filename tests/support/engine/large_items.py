"""Items that are small by DynamoDB's measure and very large as JSON."""

from __future__ import annotations

from stator_core.limits import ITEM_SIZE_BYTES_MAX

TINY = "0." + "0" * 129 + "1"  # 1E-130, as it is stored and answered


def tiny_list(count):
    """A list that counts 3 bytes for each element, and takes 141."""
    return {"L": [{"N": TINY}] * count}


def tiny_sets(size=ITEM_SIZE_BYTES_MAX - 200, *, is_canonical=True):
    """A list of number sets of nearly this size. Hardly anything grows more as JSON."""
    numbers = [
        "0." + "0" * 129 + str(digits).rstrip("0") if is_canonical else f"{digits}E-131"
        for digits in range(10, 100)
    ]
    return {"L": [{"NS": numbers} for _ in range((size - 3) // (2 * len(numbers) + 1))]}
