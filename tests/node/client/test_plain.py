"""Plain values: nothing is rounded, and what is read can be written back."""

from __future__ import annotations

import datetime as dt
import decimal
from decimal import Decimal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_node.client import NotInContract, from_item, to_item

DIGITS = "1234567890123456789012345678901234567"


@pytest.mark.parametrize(
    "plain,typed",
    [
        ("", {"S": ""}),
        (True, {"BOOL": True}),
        (None, {"NULL": True}),
        (b"a", {"B": b"a"}),
        (-int(f"{DIGITS}8"), {"N": f"-{DIGITS}8"}),
        (Decimal(f"{DIGITS}.8"), {"N": f"{DIGITS}.8"}),
        ({"a"}, {"SS": ["a"]}),
        ({1}, {"NS": ["1"]}),
        ({b"a"}, {"BS": [b"a"]}),
        ([{"S": []}, {}], {"L": [{"M": {"S": {"L": []}}}, {"M": {}}]}),
    ],
)
def test_a_value_goes_both_ways(plain, typed):
    with decimal.localcontext(prec=3):
        assert to_item({"a": plain}) == {"a": typed}
        assert repr(from_item({"a": typed})) == repr({"a": plain})


@given(st.floats(allow_nan=False, allow_infinity=False))
def test_a_float_is_stored_as_it_prints(number):
    read = from_item(to_item({"a": number}))["a"]

    assert read == Decimal(repr(number))
    assert float(read) == number


@pytest.mark.parametrize(
    "plain,text",
    [
        (float("nan"), ": a number must be finite, not nan"),
        ([Decimal("-Infinity")], "[0]: a number must be finite"),
        (set(), ": DynamoDB has no empty set"),
        ({1, "1"}, ": a set must hold only str, only numbers or only bytes, not int and str"),
        ({True}, ": a set must hold only"),
        ({1: 2}, "[1]: a name must be a str, not int"),
        ({"b": dt.date.min}, "['b']: must be a str, int, Decimal"),
    ],
)
def test_what_dynamodb_has_no_type_for_is_refused(plain, text):
    with pytest.raises(NotInContract) as refused:
        to_item({"a": plain})

    assert str(refused.value).startswith(f"['a']{text}")
