"""Keys, and the numbers of sort keys as AWS's clients write them."""

from __future__ import annotations

from decimal import Decimal

import cbor2
import pytest

from stator_core.errors import ValidationException
from stator_core.features.cache.dax import keys
from stator_core.model.tables.table import KeyAttribute, KeySchema
from stator_core.model.values.item import validate_item
from support.cache.dax_calls import EXTREMES, KEY_TYPES, KEY_VALUES, NUMBERS, comparable

SENT = {
    "0": "80",
    "1": "c11c0000",
    "1000": "c41c00c000",
    "0.001": "be1c0000",
    "-12.5": "3dddbfd0",
    "1E+100": "fe800000651c0000",
    "-1E-64": "7e8000003ee3fff0",
}


def schema_of(types):
    attributes = [KeyAttribute(*each) for each in zip(("pk", "sk"), types, strict=False)]
    return KeySchema(tuple(attributes[:1]), tuple(attributes[1:]))


def written(text):
    validate_item(item := {"n": {"N": text}})
    return keys.write_sort_number(item["n"]["N"])


@pytest.mark.parametrize("text", SENT)
def test_sort_numbers_are_those_of_the_clients(text):
    assert written(text).hex() == SENT[text]
    assert Decimal(keys.read_sort_number(bytes.fromhex(SENT[text]))) == Decimal(text)


def test_sort_numbers_come_back_and_keep_their_order():
    numbers = sorted((*NUMBERS, *EXTREMES), key=Decimal)
    encoded = [written(each) for each in numbers]

    assert [Decimal(keys.read_sort_number(each)) for each in encoded] == [*map(Decimal, numbers)]
    assert encoded == sorted(encoded)


def test_one_number_has_several_encodings():
    five = {Decimal(keys.read_sort_number(bytes.fromhex(it))) for it in ("c1800000", "c1800020")}
    assert five == {5}


@pytest.mark.parametrize("types", KEY_TYPES)
def test_keys_of_all_types_come_back(types):
    schema = schema_of(types)
    for row in zip(*(KEY_VALUES[each] for each in types), strict=True):
        key = dict(zip(("pk", "sk"), row, strict=False))
        sent = cbor2.loads(keys.write_key(schema, key))
        assert comparable(keys.read_key(schema, sent)) == comparable(key)


@pytest.mark.parametrize(
    "types, data",
    [("S", b"\xff"), ("N", b"\x61a"), ("SS", b"\x01a"), ("SN", b"\x61a"), ("SN", b"\x61a\xc1\x1c")],
)
def test_a_key_of_another_schema_is_invalid(types, data):
    with pytest.raises(ValidationException, match="does not match the schema"):
        keys.read_key(schema_of(types), data)
