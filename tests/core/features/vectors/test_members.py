"""The fast way to read a search vector takes nothing that the slow way would refuse."""

import struct

import pytest

from stator_core.errors import SerializationException, ValidationException
from stator_core.features.vectors.members import checked
from support.vectors import search


@pytest.mark.parametrize("text", ["0.5", "5e-1", ".5", "+0.50", "00.5"])
def test_any_spelling_of_a_number_gives_the_same_vector(text):
    assert checked(search(1, text, TableName="Music"))[1] == struct.pack("<2f", 1, 0.5)


@pytest.mark.parametrize("text", ["1,2", "", "true", "[1]", "NaN", "1e39", "1e", "--1"])
def test_a_text_that_is_not_one_number_of_32_bits_is_refused(text):
    with pytest.raises(ValidationException, match="invalid values"):
        checked(search(1, text, TableName="Music"))


@pytest.mark.parametrize("element", [{"N": "1", "S": "a"}, {"N": 1}, "1", None])
def test_an_element_that_is_no_attribute_value_is_refused(element):
    with pytest.raises(SerializationException):
        checked(search(TableName="Music", SearchVector=[element]))
