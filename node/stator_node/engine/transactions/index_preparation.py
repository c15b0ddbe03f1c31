"""Computes a transaction's index entries in steps, before one process decides the transaction.

A hundred items with twenty global indexes have thousands of entries. Building, admitting and
encrypting them is most of the work, and depends only on the table, the request and the old item.
Nothing is locked or written here. The decision evaluates every action again in a single step, and
reuses an item's entries only if its table and its stored version are still the same. Those entries
have a slightly older timestamp than their item, which only a cluster's indexes would compare.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final, Protocol, runtime_checkable

from stator_core.engine.partitions.partition import IndexWork, evaluate_write
from stator_core.engine.throttling.bill import Bill
from stator_core.engine.transactions.evaluation import WriteView
from stator_core.errors import DynamoDBError
from stator_core.model.formats.item_format import HEADER_BYTES
from stator_core.model.tables.table import Table
from stator_core.requests.transactions.actions import Action
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.request_steps import RequestSteps, portions
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS
from stator_node.engine.operations.write_portions import write_weights
from stator_node.interfaces import Operation

ENTRIES_AT_ONCE_MAX: Final = 150  # A transaction with no more than these needs no preparation.
BILLS_IN_A_STEP: Final = 10


@runtime_checkable
class EncryptingStore(Protocol):
    def encrypt_ahead(self, operations: Sequence[Operation]) -> None: ...

    def forget_encrypted_ahead(self) -> None: ...


def needs_preparation(actions: Sequence[Action]) -> bool:
    return sum([len(each.table.indexes) for each in actions]) > ENTRIES_AT_ONCE_MAX


class IndexPreparation:
    """The preparation of one transaction. Only one may be under way for a store."""

    def __init__(self, executor: ItemExecutor, serving: Callable[[str], Table]) -> None:
        self._serving = serving
        self._executor = executor
        store: object = executor.store
        self._encrypting = store if isinstance(store, EncryptingStore) else None
        self._work: dict[bytes, IndexWork] = {}
        self._view = replace(executor.view, index_work=self._work)
        self._versions: dict[bytes, tuple[Table, bytes]] = {}
        self._admitted: list[Bill] = []
        self._due: list[Bill] = []

    def steps(self, actions: Sequence[Action]) -> RequestSteps[None]:
        """Prepare the actions. Errors are left to the decision, which meets them again."""
        for portion in portions(write_weights([(it.table, it.request) for it in actions])):
            yield None
            self._admitted.append(bill := Bill(self._executor.meters.of))
            for action in actions[portion]:
                try:
                    self._prepare(action, bill)
                except (DynamoDBError, *STORAGE_ERRORS):
                    continue

    def _prepare(self, action: Action, bill: Bill) -> None:
        if self._serving(action.table.name) is not action.table:
            return  # An old description must not reach the meters or the key sets.
        stamp = self._executor.write_view().stamp()
        evaluation = evaluate_write(action.table, action.request, self._view, stamp)
        bill.write(action.table, evaluation, self._view)
        if self._encrypting is not None and action.key in self._work:
            self._encrypting.encrypt_ahead(self._work[action.key][1])
        self._versions[action.key] = _version(action, self._view.item(action.key))

    def reuse(self, actions: Sequence[Action], write_view: WriteView) -> None:
        """Give the decision's view what is still valid. If that is all, `charge` must follow."""
        stored = {each.key: self._view.item(each.key) for each in actions}
        stale = [
            it.key for it in actions if self._versions.get(it.key) != _version(it, stored[it.key])
        ]
        for key in stale:
            self._work.pop(key, None)
        write_view.view = replace(self._view, item=stored.__getitem__)
        if not stale:
            write_view.meter_of, self._due = None, self._admitted

    def charge(self) -> RequestSteps[None]:
        """Charge the units that the decision has not charged."""
        for number, bill in enumerate(self._due):
            if not number % BILLS_IN_A_STEP:
                yield None
            bill.settle()

    def close(self) -> None:
        if self._encrypting is not None:
            self._encrypting.forget_encrypted_ahead()


def _version(action: Action, stored: bytes | None) -> tuple[Table, bytes]:
    """Return the table and the item's header, which has its timestamp and checksum."""
    return action.table, (stored or b"")[:HEADER_BYTES]
