"""What a search needs of an index's entry. The rest is read from the store for the results."""

from __future__ import annotations

import struct
from typing import Final, NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from stator_core.model.formats.item_format import payload_of
from stator_core.model.keys.key_format import hash_of
from stator_core.model.tables.table import VectorDefinition
from stator_core.model.values.item import AttributeValue, Item
from stator_core.model.values.vector import packed

# The columns of `Row.facts`. The codes of the SearchSchema's values follow, in its order.
KEY, FINGERPRINT, PLACE, VECTOR, SCHEMA = range(5)
ABSENT, OF_OTHER_TYPE = range(2)  # codes, and less than that of any number
_SIGN: Final = 1 << 63


class Row(NamedTuple):
    facts: tuple[int, ...]  # 64 bits each
    vector: bytes  # packed


def entry_of(key: bytes, stored: bytes) -> Item:
    """Decode a stored entry. Raises Damaged."""
    entry: Item = orjson.loads(payload_of(key, stored))
    return entry


def row_of(definition: VectorDefinition, key: bytes, entry: Item) -> Row:
    codes = [code_of(entry.get(each.name), each.type) for each in definition.schema]
    vector = packed(entry[definition.attribute]["S"])
    facts = key_digest(key), fingerprint(definition, key, entry), hash_of(key)
    return Row((*facts, xxh3_64_intdigest(vector), *codes), vector)


def fingerprint(definition: VectorDefinition, key: bytes, entry: Item) -> int:
    """Return a digest of an entry's key, vector and SearchSchema values. Saved graphs have it."""
    values = orjson.dumps([entry.get(each.name) for each in definition.schema])
    return xxh3_64_intdigest(key + values + entry[definition.attribute]["S"].encode())


def key_digest(key: bytes) -> int:
    return xxh3_64_intdigest(key)


def code_of(value: AttributeValue | None, defined_type: str) -> int:
    """Return 64 bits that stand for a value.

    The codes of numbers are ordered as their floats are.
    """
    if value is None:
        return ABSENT
    if defined_type not in value:
        return OF_OTHER_TYPE
    if defined_type != "N":
        return xxh3_64_intdigest(orjson.dumps(value))
    number = float(value["N"])
    magnitude = int.from_bytes(struct.pack(">d", abs(number)), "big")
    return _SIGN - magnitude if number < 0 else _SIGN + magnitude
