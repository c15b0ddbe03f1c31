"""The answers about deleted tables, in words for people."""

from __future__ import annotations

from typing import Final

from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.printing import printable, size, table_text

STAY_OFF: Final = """\
Time to live, triggers and replicas stay off until you ask for them:
  aws dynamodb update-time-to-live        or a Table's spec.timeToLive
  aws lambda create-event-source-mapping  or a Trigger
  aws dynamodb update-table               with --replica-updates, or a GlobalTable
"""


def answer_text(answer: Json) -> str:
    """Takes the answer of a listing, an undeletion, a purge or a DescribeTable."""
    notes = "".join(f"{printable(each)}\n" for each in answer.get("Notes", ()))
    if table := answer.get("TableDescription"):
        result = f"Table {table['TableName']} is undeleted, and {table['TableStatus']}.\n"
        return result + notes + STAY_OFF
    if table := answer.get("DeletedTable"):
        return (
            f"The deleted table {table['TableName']} ({table['TableId']}) is purged, and its items "
            "are being erased.\nIts backups and its stream's records last as they would have.\n"
        )
    if table := answer.get("Table"):
        return f"Table {table['TableName']} is {table['TableStatus']}.\n"
    return _listing(answer["DeletedTables"]) + notes


def _listing(tables: list[Json]) -> str:
    rows = [
        (
            each["TableName"],
            each["TableId"],
            time_text(each["DeletionDateTime"]),
            time_text(until) if (until := each["KeptUntilDateTime"]) else "purged",
            f"{each['ItemCount']:,}" + (" (unfinished)" if each["Unfinished"] else ""),
            size(each["SizeBytes"]),
            printable(each["Reason"]),
        )
        for each in tables
    ]
    head = "TABLE ID DELETED KEPT-UNTIL ITEMS SIZE REASON"
    waiting = "".join(
        f"{each['TableName']} ({each['TableId']}) stays also after that time, while "
        f"{printable(each['WaitsFor'])}.\n"
        for each in tables
        if "WaitsFor" in each
    )
    return (table_text(head, rows) or "No deleted table is kept.\n") + waiting
