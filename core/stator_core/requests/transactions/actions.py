"""What a transaction is made of, once it is checked, and what comes of it.

Made by the requests of this package and by PartiQL; run by `stator_node.engine.transactions`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from stator_core.errors import DynamoDBError, TransactionCanceledException
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.evaluated import Evaluated
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.items.update_item import UpdateItem

Reason = dict[str, Any]  # a member of CancellationReasons
CANCELLED: Final = "Transaction cancelled, please refer cancellation reasons for specific reasons"
RESPONSE_TOO_LARGE: Final = "Payload in response is too large."
# All other codes are the error's name without "Exception".
_CODES: Final = {"ValidationException": "ValidationError", "ThrottlingException": "ThrottlingError"}


class ConditionCheck(DeleteItem):
    """Has a DeleteItem's members and checks, and leaves the item as it is."""

    __slots__ = ()

    def evaluate(self, table: Table, before: Item | None, before_size: int) -> Evaluated:
        """Check the condition, and keep the item. Raises ConditionalCheckFailedException."""
        super().evaluate(table, before, before_size)
        return Evaluated(before, before_size)


@dataclass(slots=True)
class Action:
    """One write or check, which fits its table. `key` is the item's stored key.

    `sent` is the JSON from which a storage node makes the same request again (`parse_action`).
    """

    table: Table
    key: bytes
    request: PutItem | UpdateItem | DeleteItem
    sent: Any

    @property
    def size(self) -> int:
        """The size of the item that it puts, or 0. It spares a storage node a second check."""
        return self.request.item_size if type(self.request) is PutItem else 0


class Token(NamedTuple):
    """Two digests of 16 bytes: of who asks under which client token, and of what is asked."""

    name: bytes
    fingerprint: bytes


class Written(NamedTuple):
    """A committed transaction: what each action would have answered as a single write.

    `replayed`: an earlier call with this token has committed it, and these are its answers.
    """

    answers: Sequence[dict[str, Any]]
    replayed: bool = False


def reason_of(error: DynamoDBError) -> Reason:
    """Return the error of a single write as a transaction's reason."""
    name, message = error.name(), error.message or ""
    if name == "ItemCollectionSizeLimitExceededException":
        message = message.removesuffix(".")
    reason: Reason = {"Code": _CODES.get(name, name.removesuffix("Exception")), "Message": message}
    if "Item" in error.members:
        reason["Item"] = error.members["Item"]
    return reason


def cancelled(reasons: Sequence[Reason | None]) -> TransactionCanceledException:
    """Return a transaction's error, with these reasons in request order. None means no fault."""
    told = [reason or {"Code": "None"} for reason in reasons]
    codes = ", ".join(reason["Code"] for reason in told)
    return TransactionCanceledException(f"{CANCELLED} [{codes}]", CancellationReasons=told)
