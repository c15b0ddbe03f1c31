"""Validates an item's vector against an index, with DynamoDB's error messages.

Called by `rules.py`, which checks the attributes of the SearchSchema.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import ValidationException
from stator_core.model.tables.table import Index
from stator_core.model.values.item import AttributeValue, type_of
from stator_core.model.values.vector import digits_of, fits_32_bits

_INVALID: Final = "One or more parameter values were invalid. Invalid"
_FLOAT: Final = "Expected: 32-bit floating point number"


def check_vector(index: Index, value: AttributeValue) -> None:
    """Raise ValidationException unless the value is a vector that fits the index."""
    assert index.vector is not None
    name, dimensions = index.vector.attribute, index.vector.dimensions
    if digits_of(value, dimensions) is not None:
        return
    tail = f"IndexName: {index.name}"
    if "L" not in value:
        raise ValidationException(f"{_INVALID} type for parameter {name}, {_FLOAT} list {tail}")
    for number, element in enumerate(value["L"]):
        if "N" not in element:
            actual = type_of(element)
        elif not fits_32_bits(element["N"]):
            actual = "a number beyond that range"  # UNCONFIRMED
        else:
            continue
        raise ValidationException(
            f"{_INVALID} type for parameter {name}[{number}], {_FLOAT}, Actual: {actual}. {tail}"
        )
    raise ValidationException(
        f"{_INVALID} size for parameter {name}, Expected: {dimensions}, "
        f"Actual: {len(value['L'])} {tail}"
    )
