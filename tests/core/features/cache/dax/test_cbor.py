"""Our CBOR against cbor2's, and what it refuses."""

from __future__ import annotations

import cbor2
import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.cache.dax import cbor
from stator_core.features.cache.dax.cbor import Malformed, Reader

SCALARS = st.none() | st.booleans() | st.integers() | st.text() | st.binary()
VALUES = st.recursive(
    SCALARS | st.floats(allow_nan=False),
    lambda inner: st.lists(inner) | st.dictionaries(st.text() | st.integers(0, 99), inner),
    max_leaves=8,
)


@given(VALUES, st.booleans())
def test_it_reads_what_cbor2_writes(value, is_open):
    assert Reader().one(cbor2.dumps(value, indefinite_containers=is_open)) == value


@pytest.mark.parametrize("bits", [0, 4, 5, 8, 16, 32, 63, 64, 127])
def test_cbor2_reads_its_integers(bits):
    for number in (2**bits - 1, 2**bits, -(2**bits), -(2**bits) - 1):
        assert cbor2.loads(cbor.integer(number)) == number


def test_of_equal_keys_the_last_counts():
    assert Reader().one(b"\xbf\x04\x61a\x04\x41b\xff") == {4: b"b"}


@pytest.mark.parametrize(
    "data",
    [
        *(b"", b"\x62a", b"\x19\x01", b"\x82\x01", b"\x9f\x01", b"\xfb\0", b"\x01\x01"),
        *(b"\x61\xff", b"\x1c", b"\xff", b"\xf7", b"\x5f\x41a\xff", b"\x9b" + b"\xff" * 8),
        *(b"\xbf\x01\xff", b"\xa1\x80\x01", b"\xa1\x20\x01", b"\xc2\x01"),
        pytest.param(b"\xc2" + cbor2.dumps(bytes(513)), id="a long number"),
        pytest.param(b"\x81" * 5_000 + b"\x01", id="deep arrays"),
        pytest.param(b"\xc1" * 5_000 + b"\x01", id="deep tags"),
    ],
)
def test_it_refuses(data):
    with pytest.raises(Malformed):
        Reader().one(data)


@pytest.mark.long
def test_the_values_of_all_byte_strings_of_a_request_count_together():
    reader, half = Reader(), bytes(cbor.VALUES_MAX // 2)
    reader.all(half)
    with pytest.raises(Malformed, match="too many values"):
        reader.all(half + b"\0")
