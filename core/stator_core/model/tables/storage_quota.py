"""The mark of a table whose team has used up its storage quota, and the refusal that it causes.

The mark is an entry of `Table.history`. So it reaches the partitions with the description, holds
without a supervisor, and is ignored by older versions that do not know it.
"""

from __future__ import annotations

from typing import Final

OVER_QUOTA: Final = "OverQuota"


def quota_message(table_name: str) -> str:
    return (
        f"The team of table {table_name} has used up its storage quota, so requests that add data "
        "are refused. Delete items, indexes or tables, or have the team's quota.storage raised in "
        "spec.teams of the StoragePool."
    )
