"""A vector's three forms: as written, as digits, and packed."""

from __future__ import annotations

import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.model.values.item import validate_value
from stator_core.model.values.vector import digits_of, may_be_vector, packed, value_of
from support.vectors import vector


def canonical(*elements):
    value = vector(*elements)
    validate_value(value)
    return value


@given(st.lists(st.floats(width=32, allow_nan=False, allow_infinity=False), min_size=1))
def test_each_32_bit_float_comes_through_all_forms(elements):
    value = canonical(*elements)
    digits = digits_of(value, len(elements))

    assert value_of(digits) == value
    assert list(struct.unpack(f"<{len(elements)}f", packed(digits))) == elements
    assert may_be_vector(value)


def test_the_range_ends_where_packing_would_overflow():
    largest, beyond = "3.4028235677973362e38", "3.4028235677973366e38"

    assert packed(digits_of(canonical(largest, "1e-130"), 2)) == bytes.fromhex("ffff7f7f00000000")
    assert digits_of(canonical(beyond), 1) is None
    with pytest.raises(OverflowError):
        packed(beyond)


@pytest.mark.parametrize("value", [None, {"NS": ["1"]}, {"L": []}, {"L": [{"S": "1"}]}])
def test_other_values_have_no_digits(value):
    assert digits_of(value, 1) is None
