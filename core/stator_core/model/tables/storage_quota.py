"""The mark of a table whose team has used up its storage quota, and the refusal that it causes.

The mark is `Table.has_quota_mark`. It reaches the partitions with the description, so it holds
without a supervisor.
"""

from __future__ import annotations


def quota_message(table_name: str) -> str:
    return (
        f"The team of table {table_name} has used up its storage quota, so requests that add data "
        "are refused. Delete items, indexes or tables, or have the team's quota.storage raised in "
        "spec.teams of the StoragePool."
    )
