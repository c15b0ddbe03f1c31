"""Writes a catalog into a store directly, as an earlier process would have left it."""

from stator_node.engine.tables.catalog import (
    IDENTIFIERS_KEY,
    TABLE_PREFIX,
    deleted_key,
    descriptor_operation,
)


def catalog_of(tables, deleted, next_identifier):
    return [
        *(descriptor_operation(TABLE_PREFIX + table.name.encode(), table) for table in tables),
        *(descriptor_operation(deleted_key(table), table) for table in deleted),
        ("meta", IDENTIFIERS_KEY, next_identifier.to_bytes(8, "big")),
    ]
