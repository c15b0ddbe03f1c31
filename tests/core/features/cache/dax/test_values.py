"""Attribute values keep their meaning both ways."""

from __future__ import annotations

from decimal import Decimal

import cbor2
import pytest

from stator_core.errors import ValidationException
from stator_core.features.cache.dax.cbor import Malformed, Reader
from stator_core.features.cache.dax.values import read_value, write_value
from stator_core.model.values.item import validate_item
from support.cache.dax_calls import EVERY_TYPE, EXTREMES, NUMBERS, comparable


def read(value):
    return read_value(Reader().one(cbor2.dumps(value)))


@pytest.mark.parametrize("name", EVERY_TYPE)
def test_every_type_comes_back(name):
    value = EVERY_TYPE[name]
    assert comparable(read_value(Reader().one(write_value(value)))) == comparable(value)


def test_a_number_is_exact_and_has_at_most_38_digits():
    for text in (*NUMBERS, *EXTREMES):
        validate_item(item := {"n": {"N": text}})
        number = Decimal(cbor2.loads(write_value(item["n"])))
        assert number == Decimal(text)
        assert len(number.as_tuple().digits) <= 38


@pytest.mark.parametrize("text", ["0.1", "12.5", "-1e-7", "1.7976931348623157e+100"])
def test_a_float_means_its_shortest_text(text):
    assert Decimal(read(float(text))["N"]) == Decimal(text)


@pytest.mark.parametrize("value", [float("nan"), float("inf"), cbor2.CBORTag(4, [10**30, 1])])
def test_what_is_no_number_of_dynamodb_is_refused_as_by_http(value):
    with pytest.raises(ValidationException):
        validate_item({"n": read(value)})


@pytest.mark.parametrize(
    "tag, content", [(3321, [1]), (3322, ["1"]), (3323, b"a"), (4, [1]), (4, [0.5, 1]), (99, 1)]
)
def test_a_tag_with_other_content_is_malformed(tag, content):
    with pytest.raises(Malformed):
        read(cbor2.CBORTag(tag, content))


def test_a_deep_value_is_invalid():
    with pytest.raises(ValidationException, match="Nesting"):
        read_value(Reader().one(b"\x81" * 300 + b"\x01"))
