"""The order in which DynamoDB lists attribute names in some of its errors: that of Java's HashMap.

In: names in the order of the request. Out: the same names as a Java hash table would iterate them.
Used by `index_definition.py` for the lists `AttributeDefinitions: [...]` and `Keys: [...]`; found
by fitting captured messages (2026-10), so a list of another length may differ (UNCONFIRMED).
"""

from __future__ import annotations

from collections.abc import Iterable

from stator_core.model.values.number_set_order import BUCKETS_FIRST, spread

LOAD_FACTOR = 0.75


def of_growing_set(names: Iterable[str]) -> list[str]:
    """Order names as a HashSet that began empty, with sixteen buckets that double as it fills."""
    return _ordered(names, BUCKETS_FIRST)


def of_sized_map(names: Iterable[str]) -> list[str]:
    """Order names as a HashMap that was made for the number of entries that it gets."""
    return _ordered(names, 1)


def _ordered(names: Iterable[str], buckets: int) -> list[str]:
    unique = list(dict.fromkeys(names))
    while len(unique) > buckets * LOAD_FACTOR:
        buckets *= 2
    # Names of one bucket keep the order in which they came: the sort is stable.
    return sorted(unique, key=lambda name: spread(_hash_code(name)) % buckets)


def _hash_code(name: str) -> int:
    """Return Java's String.hashCode, over UTF-16 code units, as an unsigned 32-bit number."""
    units = name.encode("utf-16-be", "surrogatepass")
    code = 0
    for position in range(0, len(units), 2):
        unit = units[position] << 8 | units[position + 1]
        code = (31 * code + unit) & 0xFFFF_FFFF
    return code
