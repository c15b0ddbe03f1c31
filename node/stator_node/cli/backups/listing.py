"""What the archive has, as tables for people."""

from __future__ import annotations

from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.printing import table_text

_POOL_RESTORE = {
    "FEASIBLE": "can be restored",
    "IN_PROGRESS": "is being restored",
    "COMPLETED": "is restored",
    "FAILED": "is not wholly restored: run this again to go on",
}


def listing(answer: Json) -> str:
    """What can be restored, by an answer of StatorListArchive."""
    tables = [
        (t["TableName"], *window_cells(t), t["TableId"], t["Owner"]) for t in answer["Tables"]
    ]
    backups = [
        (b["BackupName"], b["TableName"], time_text(b["BackupCreationDateTime"]), b["BackupArn"])
        for b in answer["Backups"]
    ]
    text = table_text("TABLE EARLIEST LATEST ID OWNER", tables)
    text += table_text("BACKUP TABLE TIME ARN", backups)
    text += "".join(
        f"{b['BackupArn']}: {b['Warning']}.\n" for b in answer["Backups"] if "Warning" in b
    )
    return text or "Nothing that can be restored was found.\n"


def full_listing(answer: Json) -> str:
    """The same, and what cannot be read."""
    return listing(answer) + "".join(f"cannot be read: {why}\n" for why in answer["Unreadable"])


def pool_restore(restore: Json) -> str:
    """What is made, or would be, by an answer of StatorRestoreAll."""
    has_begun = restore["Status"] != "FEASIBLE"
    rows = [
        (
            t["TableName"],
            t["Source"].lower(),
            time_text(t["RestoreDateTime"]) if "RestoreDateTime" in t else "-",
            *((t["Status"], f"{t['Items']:,}") if has_begun else ()),
        )
        for t in restore["Tables"]
    ]
    text = table_text("TABLE SOURCE TIME" + (" STATUS ITEMS" if has_begun else ""), rows)
    if counts := restore["Records"]:
        text += f"With {', '.join(f'{kind}: {count:,}' for kind, count in counts.items())}.\n"
    warnings = [f"{t['TableName']}: {t['Warning']}." for t in restore["Tables"] if "Warning" in t]
    text += "".join(f"Warning: {each}\n" for each in (*warnings, *restore["Warnings"]))
    pool = f"The pool {restore['Owner']} as of {time_text(restore['RestoreDateTime'])}"
    return f"{text}{pool} {_POOL_RESTORE[restore['Status']]}.\n"


def window_cells(table: Json) -> tuple[str, str]:
    return time_text(table["EarliestRestorableDateTime"]), time_text(
        table["LatestRestorableDateTime"]
    )
