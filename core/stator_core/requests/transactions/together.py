"""Checks across a transaction's actions: the payload's size, each item once, all keys.

Called by both calls of this package and by PartiQL's ExecuteTransaction, before any item is read.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final

from stator_core.errors import ValidationException
from stator_core.limits import TRANSACTION_BYTES_MAX
from stator_core.model.keys import keys
from stator_core.model.refusals import EmptyKey
from stator_core.model.tables.replication import STRONG_TABLES
from stator_core.model.tables.table import Table
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.transactions.action_parsing import Write
from stator_core.requests.transactions.actions import Reason, cancelled, reason_of

ITEM_TWICE: Final = "Transaction request cannot include multiple operations on one item"


def check_payload(size: int) -> None:
    """Refuse a payload over 4 MB. `size` counts put items, and other actions' keys and values."""
    if size > TRANSACTION_BYTES_MAX:
        raise ValidationException(
            f"Transaction payload size cannot exceed 4MB. Payload Size: {size}"
        )


def check_distinct(stored_keys: Collection[bytes]) -> None:
    """Refuse an item that is named twice. A stored key tells its table too."""
    if len(set(stored_keys)) != len(stored_keys):
        raise ValidationException(ITEM_TWICE)


def check_not_strong(table: Table) -> None:
    if table.strong:  # The text is UNCONFIRMED.
        raise ValidationException(f"Transactions are not supported for {STRONG_TABLES}.")


def checked_keys(requests: Sequence[Write | GetItem], tables: Sequence[Table]) -> list[bytes]:
    """Check each request against its table, and return its stored key.

    Raises ValidationException for a write's empty key value, then for an item named twice; then
    TransactionCanceledException with any other fault: each of a read, the first of a write.
    """
    stored_keys: list[bytes] = []
    faults: dict[int, Reason] = {}
    for number, request in enumerate(requests):
        table = tables[number]
        check_not_strong(table)
        try:
            request.check(table)
        except ValidationException as error:
            if isinstance(error, EmptyKey) and not isinstance(request, GetItem):
                raise
            if not faults or isinstance(request, GetItem):
                faults[number] = reason_of(error)
        else:
            stored_keys.append(keys.item_key(table, request.key_item()))
    check_distinct(stored_keys)
    if faults:
        raise cancelled([faults.get(number) for number in range(len(requests))])
    return stored_keys
