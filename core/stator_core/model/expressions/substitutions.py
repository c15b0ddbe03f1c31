"""The placeholders of one request: ExpressionAttributeNames and ExpressionAttributeValues.

In: the request's body, its JSON types checked. Out: a `Substitutions` whose values are canonical,
which every `compile_*` function of this package takes and notes its use in; at the end the request
module asks `check_all_used`. DynamoDB checks both maps before any expression.

DynamoDB words several refusals by the validation layer that reads the request, so the caller says
which one it is. `parse` and `check_all_used` add the envelope themselves, because not every refusal
has it; the `compile_*` functions raise bare texts, all of which have it on an enveloped layer.
"""

from __future__ import annotations

import re
from enum import Enum, auto
from typing import Any, Final

from stator_core.errors import SerializationException, ValidationException
from stator_core.limits import (
    ATTRIBUTE_NAME_BYTES_MAX,
    SUBSTITUTION_BYTES_MAX,
    SUBSTITUTIONS_TOTAL_BYTES_MAX,
)
from stator_core.model.expressions.cache import ExpressionCache
from stator_core.model.expressions.translated import Translated
from stator_core.model.refusals import ValueRefused
from stator_core.model.values.item import AttributeValue, utf8_length, validate_value
from stator_core.model.values.rules import EMPTY_NAME, LONG_NAME

ENVELOPE: Final = "1 validation error detected: "
NAMES: Final = "ExpressionAttributeNames"
VALUES: Final = "ExpressionAttributeValues"
TOO_LARGE: Final = f"{VALUES} exceeds max size"

_NAME_PLACEHOLDER: Final = re.compile(r"#[A-Za-z0-9_]+", re.ASCII)
_VALUE_PLACEHOLDER: Final = re.compile(r":[A-Za-z0-9_]+", re.ASCII)
_SURELY_SHORT: Final = ATTRIBUTE_NAME_BYTES_MAX // 4  # characters: no name this short is too long
# Names, of any length.
_SURELY_FEW: Final = SUBSTITUTIONS_TOTAL_BYTES_MAX // ATTRIBUTE_NAME_BYTES_MAX
_NOTHING_USED: Final[frozenset[str]] = frozenset()
# No client's names, so none finds what was compiled by wider rules.
_TRANSLATED: Final = (("", ""),)
_NO_NAMES: Final[dict[str, str]] = {}
_NO_VALUES: Final[dict[str, AttributeValue]] = {}


# Placeholders that came together lately and were found to be well-formed, by their map.
_well_formed: dict[str, ExpressionCache[None]] = {
    NAMES: ExpressionCache(),
    VALUES: ExpressionCache(),
}


class Layer(Enum):
    """The validation layer of DynamoDB that reads a request (captured 2026-10)."""

    OLD = auto()  # batch writes, and requests with oddly written values
    NEW = auto()  # the reads, and transactions
    NEW_ENVELOPED = auto()  # PutItem, UpdateItem, DeleteItem

    def refused(self, text: str) -> ValidationException:
        """Return the error of a refusal that this layer envelopes if it envelopes any."""
        return ValidationException(ENVELOPE + text if self is Layer.NEW_ENVELOPED else text)

    def refused_value(self, refused: ValueRefused) -> ValidationException:
        """Return the error for a refused value outside ExpressionAttributeValues."""
        if self is Layer.OLD or refused.old_layer:
            return ValidationException(refused.message_old)
        if refused.enveloped_on_writes:
            return self.refused(refused.message_new)
        return ValidationException(refused.message_new)


class Substitutions:
    """A request's checked placeholders, and which of them its expressions have used so far."""

    __slots__ = ("names", "names_key", "translated", "used_names", "used_values", "values")

    def __init__(self, names: dict[str, str], values: dict[str, AttributeValue]) -> None:
        """Take maps that are already checked. The values must be canonical."""
        self.names = names
        self.values = values
        # What the caches of compiled expressions tell the names apart by.
        self.names_key = tuple(names.items())
        self.translated = False  # see `translated.py`
        self.used_names = _NOTHING_USED
        self.used_values = _NOTHING_USED

    @staticmethod
    def parse(body: dict[str, Any], layer: Layer) -> Substitutions:
        """Check both maps of a request, names first; bring the values to canonical form in place.

        Raises ValidationException, or SerializationException for a JSON type.
        Source: AWS Developer Guide, "Expression attribute names", "Expression attribute values".
        """
        names = body.get(NAMES)
        values = body.get(VALUES)
        if type(body) is Translated:
            checked = Substitutions(names or _NO_NAMES, values or _NO_VALUES)
            checked.translated = True
            checked.names_key += _TRANSLATED
            return checked
        if names is None:
            names = _NO_NAMES
        else:
            _check_names(names, layer)
        if values is None:
            values = _NO_VALUES
        else:
            _check_placeholders(VALUES, values, _VALUE_PLACEHOLDER, layer)
            size = 0
            for placeholder, value in values.items():
                try:
                    size += validate_value(value)
                except ValueRefused as refused:
                    raise _refused_value(refused, placeholder, layer) from None
                if size > SUBSTITUTIONS_TOTAL_BYTES_MAX:
                    raise layer.refused(TOO_LARGE)
        return Substitutions(names, values)

    def names_characters(self) -> int:
        """Return how much text the names are, for the bounds of those caches."""
        return sum([len(placeholder) + len(name) for placeholder, name in self.names_key])

    def note_use(self, names: frozenset[str], values: frozenset[str]) -> None:
        """Note that an expression uses these placeholders, all of which are defined."""
        # Mostly there is one expression, whose sets are cached with it: nothing is made here.
        self.used_names = self.used_names | names if self.used_names else names
        self.used_values = self.used_values | values if self.used_values else values

    def check_all_used(self, layer: Layer) -> None:
        """Refuse placeholders that no expression used, names before values."""
        # What is used is defined, so equal counts mean equal sets.
        if len(self.used_names) != len(self.names):
            raise _unused(NAMES, self.names.keys() - self.used_names, layer)
        if len(self.used_values) != len(self.values):
            raise _unused(VALUES, self.values.keys() - self.used_values, layer)


def _check_names(names: Any, layer: Layer) -> None:
    _check_placeholders(NAMES, names, _NAME_PLACEHOLDER, layer)
    for placeholder, name in names.items():
        if type(name) is not str:
            raise SerializationException("Unexpected value type in payload")
        if not name or len(name) > _SURELY_SHORT:
            _check_name(name, placeholder, layer)
    if (
        len(names) > _SURELY_FEW
        and sum(map(utf8_length, names.values())) > SUBSTITUTIONS_TOTAL_BYTES_MAX
    ):
        raise layer.refused(f"{NAMES} exceeds max size")


def refuse_empty_names(body: dict[str, Any], layer: Layer) -> None:
    """Refuse a placeholder for an empty name. DynamoDB reports that before an unused one.

    Raises ValidationException.
    """
    for placeholder, name in body.get(NAMES, _NO_NAMES).items():
        if not name:
            _check_name(name, placeholder, layer)


def _check_name(name: str, placeholder: str, layer: Layer) -> None:
    """Refuse an attribute name that is empty or longer than 65,535 bytes."""
    if name and len(name.encode()) <= ATTRIBUTE_NAME_BYTES_MAX:
        return
    reason = LONG_NAME if name else EMPTY_NAME
    raise layer.refused(f"{NAMES} contains invalid value: {reason} for key {placeholder}")


def _check_placeholders(
    parameter: str, substitutions: Any, pattern: re.Pattern[str], layer: Layer
) -> None:
    if type(substitutions) is not dict:
        raise SerializationException("Unexpected field type")
    if not substitutions:
        raise layer.refused(f"{parameter} must not be empty")
    key = tuple(substitutions)
    well_formed = _well_formed[parameter]
    if key in well_formed.entries:
        return
    matches = pattern.fullmatch
    for placeholder in substitutions:
        if (size := utf8_length(placeholder)) > SUBSTITUTION_BYTES_MAX:
            raise layer.refused(
                f"{parameter} contains invalid key: "
                f"The expression attribute map contains a key that is too long; size of key: {size}"
            )
        if matches(placeholder) is None:
            raise layer.refused(
                f'{parameter} contains invalid key: Syntax error; key: "{placeholder}"'
            )
    well_formed.put(key, None, sum(map(len, key)))


def _refused_value(refused: ValueRefused, placeholder: str, layer: Layer) -> ValidationException:
    """Return the error for a refused value, in the words of the layer."""
    old = layer is Layer.OLD or refused.old_layer
    text = refused.message_old if old else refused.message_new
    if old or refused.names_the_placeholder:
        text = f"{VALUES} contains invalid value: {text} for key {placeholder}"
    if old or not refused.enveloped_on_writes:
        return ValidationException(text)
    return layer.refused(text)


def _unused(parameter: str, placeholders: set[str], layer: Layer) -> ValidationException:
    keys = ", ".join(sorted(placeholders))
    return layer.refused(f"Value provided in {parameter} unused in expressions: keys: {{{keys}}}")
