"""The `dax:` actions that a request by DAX's protocol needs, beside its rights on the tables.

AWS: Developer Guide, "DAX access control".
"""

from __future__ import annotations

from typing import Any, Final

ENCLOSING_OPERATION: Final = "dax:enclosingoperation"
_OF_WRITES: Final = {
    "Put": "PutItem",
    "Update": "UpdateItem",
    "Delete": "DeleteItem",
    "ConditionCheck": "ConditionCheckItem",
}
ACTIONS: Final = (
    *("GetItem", "BatchGetItem", "Query", "Scan", "BatchWriteItem"),
    *_OF_WRITES.values(),
)
TRANSACTIONS: Final = ("TransactGetItems", "TransactWriteItems")


def actions_of(operation: str, body: dict[str, Any]) -> list[str]:
    """Return the actions that a request needs. The body is translated, so its shape is right."""
    if operation == "TransactWriteItems":
        kinds = {kind for each in body["TransactItems"] for kind in each}
        return [f"dax:{action}" for kind, action in _OF_WRITES.items() if kind in kinds]
    return ["dax:GetItem" if operation == "TransactGetItems" else f"dax:{operation}"]
