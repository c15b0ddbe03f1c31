"""Turns storage failures into an error for the client and a message for the log.

The log names a damaged item's table, and `stator verify` finds its key. The client gets
InternalServerError and none of the bytes. Invariant: damaged data is never returned.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.model.formats.item_format import Damaged, shown_key
from stator_core.model.keys.key_format import IDENTIFIER_BYTES
from stator_core.model.tables import encryption
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.interfaces import StorageDamaged, StorageFailed, StorageLocked

logger = logging.getLogger(__name__)

DAMAGED = "The request processing has failed because a stored item is damaged."
STORAGE_FAILED = "The request processing has failed because the storage failed."
KEY_AWAY = "KMS key disabled error: the key of the table cannot be used."
KEY_FAILING = "The KMS of the table's key fails at the moment. Try again."
# What the storage raises and `for_client` translates.
STORAGE_ERRORS = (Damaged, StorageFailed)


class StorageError(InternalServerError):
    """One replica's storage failed a request. Another replica may be able to answer it.

    With `damage`, it holds other bytes than were written, and must be rebuilt.
    """

    def __init__(self, message: str, damage: Exception | None) -> None:
        super().__init__(message)
        self.damage = damage

    @classmethod
    def name(cls) -> str:
        return "InternalServerError"


class OutcomeUnknown(InternalServerError):
    """A proposed write whose outcome this replica cannot tell. A client may resend it."""

    @classmethod
    def name(cls) -> str:
        return "InternalServerError"


def for_client(error: Exception, tables: Iterable[Table]) -> Exception:
    """Log a storage error and return the client's error for it. Return others unchanged."""
    if isinstance(error, Damaged):
        logger.error("%s is damaged: %s; see `stator verify`", name_of(error.key, tables), error)
        return StorageError(DAMAGED, error)
    if isinstance(error, StorageLocked):
        return key_refusal(error, next(iter(tables), None))
    if isinstance(error, StorageFailed):
        names = ", ".join(table.name for table in tables)
        logger.error("the storage failed a request%s: %s", names and f" to table {names}", error)
        return StorageError(STORAGE_FAILED, error if isinstance(error, StorageDamaged) else None)
    return error


def key_refusal(locked: StorageLocked, table: Table | None) -> DynamoDBError:
    """Return the error for a missing key: one that SDKs retry, if the KMS fails only briefly."""
    if locked.briefly:
        return ServiceUnavailable(KEY_FAILING)
    return ValidationException(KEY_AWAY) if table is None else inaccessible(table)


def inaccessible(table: Table) -> ValidationException:
    """Return the client's error for a table whose key is unavailable."""
    return encryption.disabled(table, str(machine.new_uuid()))


def name_of(key: bytes, tables: Iterable[Table]) -> str:
    """Name a stored key for the log by its table and hash. Logs never hold an item's key."""
    identifier, place = int.from_bytes(key[:IDENTIFIER_BYTES], "big"), shown_key(key)
    for table in tables:
        if table.identifier == identifier:
            return f"table {table.name}, the item under {place}"
        for index in table.global_indexes:
            if index.identifier == identifier:
                return f"table {table.name}, index {index.name}, the entry under {place}"
    return f"the value under {place}"
