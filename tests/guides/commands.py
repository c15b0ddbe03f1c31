"""How `*_commands.py` hold the `aws dynamodb …` commands of public DynamoDB guides.

`test_commands.py` runs them through the real AWS CLI in a shell, section by section, each section
on an empty server. `text` is the guide's own, to the letter; where the guide itself drops a brace
or a quote, or shows only the options that change, `mended` is what it means, and `flaw` says what
was missing. `answer` is what the guide promises: every member named there must be in the answer
with that value. Commands that wait for later features are in `WAITING`, with the feature's name.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

Json = Any
ANY = object()  # a member that must be there, with any value
ONLY_THE_CHANGE = "the guide shows only the options that change"


@dataclass(frozen=True)
class Command:
    """One command, and what it answers."""

    text: str
    answer: Json = None  # None: nothing is printed
    mended: str | None = None
    flaw: str | None = None
    error: str | None = None  # what standard error must contain, for a command that must fail

    @property
    def shell(self) -> str:
        return self.mended or self.text


@dataclass(frozen=True)
class Section:
    """Commands that build on each other, and the tables they take for granted."""

    name: str
    commands: tuple[Command, ...]
    tables: tuple[dict[str, Any], ...] = ()
    items: dict[str, tuple[dict[str, Any], ...]] = field(default_factory=dict)
    options: tuple[str, ...] = ()  # of the server


def table(name: str, *keys: str, **members: Any) -> dict[str, Any]:
    """CreateTable's members for a table that a guide describes in words; keys are strings."""
    roles = ("HASH", "RANGE")
    definitions = [*keys, *members.pop("more", ())]
    return {
        "TableName": name,
        "KeySchema": [
            {"AttributeName": key, "KeyType": role} for key, role in zip(keys, roles, strict=False)
        ],
        "AttributeDefinitions": [
            {"AttributeName": key, "AttributeType": "S"} for key in definitions
        ],
        "BillingMode": "PAY_PER_REQUEST",
    } | members


ORDER = {
    "UserID": {"S": "user1"},
    "OrderDate": {"S": "2024-11-05"},
    "OrderID": {"S": "ORD123"},
    "OrderTotal": {"N": "200"},
}
USER_ORDERS = table("UserOrders", "UserID", "OrderDate")


# The guides' other commands, by the feature that they wait for.
WAITING: dict[str, tuple[str, ...]] = {
    "strong consistency over Regions": (
        "create-table --replication-group --global-table-replication-mode (options the CLI lacks)",
    ),
}
