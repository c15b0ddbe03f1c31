"""What backups, exports and restores do about a table that lacks items (`replicas/lacking.py`).

While a lack passes by itself, the present state is refused. DynamoDB's operations also refuse a
time within it, because SDKs would hide a warning. Whatever else is given carries a `Warning`.
"""

from __future__ import annotations

from stator_core.errors import DynamoDBError
from stator_core.features.backups.requests.members import shown_time
from stator_core.json_types import Members
from stator_core.model.replicas.lacking import cause, lack_at, lack_of
from stator_core.model.tables.replication import Lack
from stator_core.model.tables.table import Table


def check_now(table: Table, refusal: type[DynamoDBError]) -> None:
    """Raise `refusal` while items are on their way to the table."""
    if (lack := lack_of(table)) and lack.passes:
        raise refusal(
            f"Table {table.name} lacks items, because it is {cause(lack)}. Please retry later. If "
            f"they cannot arrive, `stator regions status` says how to go on"
        )


def check_time(table: Table, seconds: float, refusal: type[DynamoDBError]) -> None:
    """Raise `refusal` if items were on their way to the table at this time."""
    if (lack := lack_at(table, seconds)) and lack.passes:
        until = "now" if lack.until is None else f"'{shown_time(lack.until)}'"
        raise refusal(
            f"Table {table.name} lacked items from '{shown_time(lack.since)}' until {until}, "
            f"because it was {cause(lack)}. Choose another time or Region, or get the items that "
            "it had with `stator archive restore`"
        )


def warning(lack: Lack | None) -> Members:
    """Return the member that a description of a backup, export or restore gains."""
    return {"Warning": f"Items may be missing: the table was {cause(lack)}"} if lack else {}
