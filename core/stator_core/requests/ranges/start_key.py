"""ExclusiveStartKey: its values, its fit to the schema, and its place in the range.

Called by `query.py` and `scan.py`, first while parsing (`check_values`), then once table and index
are known (`check_schema`). AWS: "Paginating table query results"; the texts and their order are as
DynamoDB answers (captured 2026-10). A start key need not name an existing item.
"""

from __future__ import annotations

from typing import Final, Literal

from stator_core.errors import ValidationException
from stator_core.model.keys.rules import check_key_value, empty_index_key, index_key_mismatch
from stator_core.model.refusals import Family, ValueRefused
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item, validate_value

INVALID_START: Final = "The provided starting key is invalid"

Operation = Literal["Query", "Scan"]


def check_values(start_key: Item, operation: Operation, old_layer: bool) -> None:
    """Check and canonicalise the values, whatever table they are for."""
    try:
        for value in start_key.values():
            validate_value(value)
    except ValueRefused as refused:
        message = refused.message_old if old_layer else refused.message_new
        # A Query prefixes only what is no value at all; a Scan all but an empty name.
        no_value = refused.family in (Family.EMPTY_VALUE, Family.TWO_MEMBERS)
        if no_value or (operation == "Scan" and refused.family is not Family.EMPTY_NAME):
            message = f"{INVALID_START}: {message}"
        raise ValidationException(message) from None


def check_schema(start_key: Item, table: Table, index: Index | None, operation: Operation) -> None:
    """Refuse a start key that has not exactly the keys of table and index, with their types."""
    attributes = {attribute.name: attribute for attribute in table.key_schema.attributes}
    if index is not None:
        attributes.update((key.name, key) for key in index.key_schema.attributes)
    if start_key.keys() != attributes.keys():
        raise ValidationException(INVALID_START)
    # A Scan names an index, if the table has one, even for an attribute that is no key of it.
    others = table.local_indexes + table.global_secondary_indexes
    named = (index or others[0]) if operation == "Scan" and others else None
    for name, attribute in attributes.items():
        if attribute.type not in start_key[name]:
            if named is None:
                raise ValidationException(INVALID_START)
            raise index_key_mismatch(named, attribute, start_key[name])
    hash_names = {key.name for key in table.key_schema.hash + (index or table).key_schema.hash}
    for name, attribute in attributes.items():
        try:
            check_key_value(attribute, start_key[name], name in hash_names)
        except ValidationException as refused:
            if start_key[name][attribute.type]:
                # Too long: no answer of DynamoDB is known for this (UNCONFIRMED).
                raise ValidationException(f"{INVALID_START}: {refused.message}") from None
            raise (refused if named is None else empty_index_key(named, attribute)) from None
