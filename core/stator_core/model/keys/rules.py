"""Validates an item's key attributes against the table, with DynamoDB's error messages.

In: a table and a canonical item or key (`item.py`). Out: nothing, or the ValidationException that
DynamoDB answers. Called by the request modules after the table is known, before anything is read.
What passed here `keys.item_key` may encode.

Put words its refusals by attribute; Get, Update and Delete answer one text for all of them.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.limits import HASH_KEY_BYTES_MAX, RANGE_KEY_BYTES_MAX
from stator_core.model.keys.vector_rules import check_vector
from stator_core.model.refusals import EmptyKey
from stator_core.model.tables.table import Index, KeyAttribute, KeySchema, Table
from stator_core.model.values.item import AttributeValue, Item, type_of, value_size
from stator_core.model.values.rules import INVALID

NO_MATCH: Final = "The provided key element does not match the schema"
HASH_TOO_LARGE: Final = f"{INVALID}Size of hashkey has exceeded the maximum size limit of2048 bytes"
RANGE_TOO_LARGE: Final = (
    f"{INVALID}Aggregated size of all range keys has exceeded the size limit of 1024 bytes"
)
UPDATED_TO_UNSUPPORTED_TYPE: Final = (
    "The update expression attempted to update the secondary index key to unsupported type"
)
# AWS: API reference, TransactWriteItems, "Cancellation reasons": the texts of an update.
UPDATED_BEYOND_SIZE: Final = (
    "The update expression attempted to update the secondary index key beyond allowed size limits"
)
_NOT_VALID: Final = "One or more parameter values are not valid. "
_INDEX_KEY: Final = "A value specified for a secondary index key is not supported. "
_UPDATED_INDEX_KEY: Final = (
    "The update expression attempted to update a secondary index key to a value that is not "
    "supported. "
)
# A key text of fewer characters is short enough in any alphabet: UTF-8 has four bytes at most.
_SURELY_SHORT: Final = RANGE_KEY_BYTES_MAX // 4


def _cannot_be_empty(kind: str) -> str:
    what = "string" if kind == "S" else "binary"
    return f"The AttributeValue for a key attribute cannot contain an empty {what} value."


def index_key_mismatch(
    index: Index, attribute: KeyAttribute, value: AttributeValue
) -> ValidationException:
    """Return the refusal of a value of another type than the key attribute has."""
    return ValidationException(
        f"{INVALID}Type mismatch for Index Key {attribute.name} "
        f"Expected: {attribute.type} Actual: {type_of(value)} IndexName: {index.name}"
    )


def empty_index_key(index: Index, attribute: KeyAttribute) -> ValidationException:
    """Return the refusal of an empty value for the key attribute."""
    return EmptyKey(
        f"{_NOT_VALID}{_INDEX_KEY}{_cannot_be_empty(attribute.type)} "
        f"IndexName: {index.name}, IndexKey: {attribute.name}"
    )


def _updated_to_empty(attribute: KeyAttribute) -> ValidationException:
    return EmptyKey(_NOT_VALID + _UPDATED_INDEX_KEY + _cannot_be_empty(attribute.type))


def check_key_value(attribute: KeyAttribute, value: AttributeValue, is_hash: bool) -> None:
    """Refuse a value of a table's key that is empty or too long. Its type must be right.

    Source: AWS: Service quotas, "Partition key length", "Sort key length"; CreateTable.
    """
    content = value[attribute.type]
    if not content:
        raise EmptyKey(f"{_NOT_VALID}{_cannot_be_empty(attribute.type)} Key: {attribute.name}")
    if len(content) > _SURELY_SHORT:
        size = value_size(value)
        if is_hash and size > HASH_KEY_BYTES_MAX:
            raise ValidationException(HASH_TOO_LARGE)
        if not is_hash and size > RANGE_KEY_BYTES_MAX:
            raise ValidationException(RANGE_TOO_LARGE)


def surely_fits(attribute: KeyAttribute, value: Any) -> bool:
    """Return whether a value has the type, is not empty and is surely short: the common case."""
    if value is None:
        return False
    content = value.get(attribute.type)
    return len(content) <= _SURELY_SHORT if content else False


def check_item_key(table: Table, item: Item, *, for_indexes: bool = True) -> None:
    """Check that a put item has the table's key attributes in their types, and valid index keys.

    Source: AWS: PutItem; wordings as DynamoDB answers (captured 2026-10).
    """
    for attribute in table.key_attributes:
        value = item.get(attribute.name)
        if surely_fits(attribute, value):
            continue
        if value is None:
            raise ValidationException(f"{INVALID}Missing the key {attribute.name} in the item")
        if attribute.type not in value:
            raise ValidationException(
                f"{INVALID}Type mismatch for key {attribute.name} "
                f"expected: {attribute.type} actual: {type_of(value)}"
            )
        check_key_value(attribute, value, attribute is table.hash_key)
    if table.binding_indexes and for_indexes:
        check_index_keys(table, item)


def check_key(table: Table, key: Item) -> None:
    """Check that a request's key has exactly the table's key attributes, in their types.

    Source: AWS: GetItem; wordings as DynamoDB answers (captured 2026-10).
    """
    attributes = table.key_attributes
    if len(key) != len(attributes):
        raise ValidationException(NO_MATCH)
    for attribute in attributes:
        value = key.get(attribute.name)
        if surely_fits(attribute, value):
            continue
        if value is None or attribute.type not in value:
            raise ValidationException(NO_MATCH)
        check_key_value(attribute, value, attribute is table.hash_key)


def check_index_keys(table: Table, item: Item) -> None:
    """Check that each index key that a put item has is a legal value for its index.

    Of several indexes that the item breaks, global ones are reported first, and then the first by
    name.
    """
    try:
        _check_index_keys(table.binding_indexes, item)
    except ValidationException:
        _check_index_keys(sorted(table.binding_indexes, key=_rank), item)
        raise


def _rank(index: Index) -> tuple[bool, str]:
    return not index.is_global, index.name


def _check_index_keys(indexes: Iterable[Index], item: Item) -> None:
    for index in indexes:
        for attribute in index.key_schema.attributes:
            value = item.get(attribute.name)
            if value is None or surely_fits(attribute, value):
                continue
            if attribute.type not in value:
                raise index_key_mismatch(index, attribute, value)
            if not value[attribute.type]:
                raise empty_index_key(index, attribute)
        if refusal := _too_large(index.key_schema, item):
            raise ValidationException(refusal)
        if index.vector is not None:
            _check_for_search(index, item, {})


def _check_for_search(index: Index, item: Item, before: Item) -> None:
    """Check an item's vector and inline filters, as far as they have changed."""
    assert index.vector is not None
    name = index.vector.attribute
    if (value := item.get(name)) is not None and value != before.get(name):
        check_vector(index, value)
    for attribute in index.vector.filters:
        value = item.get(attribute.name)
        if value and attribute.type not in value and value != before.get(attribute.name):
            raise index_key_mismatch(index, attribute, value)


def check_given_index_keys(table: Table, given: Item) -> None:
    """Check an UpdateItem's own values for index keys. DynamoDB does so before the condition."""
    for index in sorted(table.binding_indexes, key=_rank):
        for attribute in index.key_schema.attributes:
            value = given.get(attribute.name)
            if value is None:
                continue
            if attribute.type not in value:
                raise index_key_mismatch(index, attribute, value)
            if not value[attribute.type]:
                raise _updated_to_empty(attribute)


def check_updated_index_keys(table: Table, before: Item | None, after: Item) -> None:
    """Check the index keys that an UpdateItem has changed, with that operation's messages.

    The others may be what no index takes: the item may be older than the index.
    """
    before = before or {}
    for index in table.binding_indexes:
        changed = False
        for attribute in index.key_schema.attributes:
            value = after.get(attribute.name)
            if value is None or value == before.get(attribute.name):
                continue
            changed = True
            if attribute.type not in value:
                raise ValidationException(UPDATED_TO_UNSUPPORTED_TYPE)
            if not value[attribute.type]:
                raise _updated_to_empty(attribute)
        if changed and _too_large(index.key_schema, after):
            raise ValidationException(UPDATED_BEYOND_SIZE)
        if index.vector is not None:
            _check_for_search(index, after, before)


def _too_large(schema: KeySchema, item: Item) -> str | None:
    """Return PutItem's message if an index's key attributes are too long together, or None."""
    characters = 0
    for attribute in schema.attributes:
        value = item.get(attribute.name)
        if value is not None:
            characters += len(value.get(attribute.type, ""))
    if characters <= _SURELY_SHORT:
        return None
    if _key_bytes(schema.hash, item) > HASH_KEY_BYTES_MAX:
        return HASH_TOO_LARGE
    if _key_bytes(schema.range, item) > RANGE_KEY_BYTES_MAX:
        return RANGE_TOO_LARGE
    return None


def _key_bytes(attributes: tuple[KeyAttribute, ...], item: Item) -> int:
    """Return the bytes of those attributes that the item has in the right types."""
    return sum(
        value_size(item[attribute.name])
        for attribute in attributes
        if attribute.type in item.get(attribute.name, ())
    )


def can_be_indexed(key_schema: KeySchema, item: Item) -> bool:
    """Return whether an index of that schema has an entry for the item: all attributes, legal each.

    An item that does not fit stays out of the index: it may have been there before the index was
    (AWS: Managing Global Secondary Indexes, "Detecting and correcting index key violations").
    """
    characters = 0
    for attribute in key_schema.hash + key_schema.range:
        value = item.get(attribute.name)
        content = None if value is None else value.get(attribute.type)
        if not content:
            return False
        characters += len(content)
    return characters <= _SURELY_SHORT or (
        _key_bytes(key_schema.hash, item) <= HASH_KEY_BYTES_MAX
        and _key_bytes(key_schema.range, item) <= RANGE_KEY_BYTES_MAX
    )
