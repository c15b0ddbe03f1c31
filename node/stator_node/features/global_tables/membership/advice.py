"""What to tell a person who has two copies of a table, or an incomplete one.

A Region seldom knows which copy is the better one. So no message tells anybody to delete a certain
table, and each says what is known about the copies.
"""

from __future__ import annotations

from stator_core.features.global_tables.membership.membership import ALONE, GIVEN_UP, TOO_OLD
from stator_core.features.global_tables.membership.repair_rounds import TOMBSTONE_DAYS
from stator_core.model.replicas.lost_replicas import give_up_command, refill_command
from stator_core.model.replicas.marks import (
    FORGOTTEN,
    INCOMPLETE,
    NOT_DELETED,
    ONLY_FULL_COPY,
    SEPARATED,
)
from stator_core.model.tables.table import Table
from stator_core.times import time_text
from stator_node.features.global_tables.membership.context import Problem

HAS_ITEMS = "HasItems"
REPLICA_MISSING = "ReplicaMissing"
PARTINGS = {
    GIVEN_UP: "This Region was given up",
    TOO_OLD: f"This Region was put back by more than {TOMBSTONE_DAYS} days",
}
_CHOOSE = "Compare the copies, keep the better one, and add the other Region to it with a new table"


def has_items(region: str, table_id: str) -> Problem:
    """Explain why a table that has items does not join."""
    return Problem(
        HAS_ITEMS,
        f"The table in {region} (TableId {table_id}) has items. Restored, imported or copied items "
        "count as new writes, so they would undo updates and deletions in other Regions. "
        f"{_CHOOSE}. To join with the items, use `stator regions merge {region}`",
    )


def diverged(region: str, parted: str, mark: str) -> Problem:
    """Explain why a former replica does not join."""
    said = f"The table in {region} was a replica before"
    if mark == ONLY_FULL_COPY:
        return Problem("Diverged", f"{said}, and may be the only full copy. {_keep(region)}")
    known = ""
    if mark == INCOMPLETE:
        known = "It is incomplete. "
    elif parted == ALONE:
        known = "It is the one that remained, so it probably has the latest writes. "
    return Problem("Diverged", f"{said}, and would bring deleted items back. {known}{_CHOOSE}")


def may_be_outdated(region: str, silent: str) -> Problem:
    """Explain why a former replica does not fill a new Region."""
    return Problem(
        "Diverged",
        f"The table in {region} may have been a replica, and {silent} may have later writes. It "
        f"fills no other Region until {silent} takes part or is given up",
    )


def refused(region: str, why: str) -> Problem:
    return Problem("ReplicaRefused", f"{region} has refused the new replica: {why}")


def separated(table: Table) -> Problem | None:
    """Return the problem if another Region's table has stopped being a replica of this one."""
    said = []
    if mark := table.marks.get(SEPARATED):
        said.append(
            f"{mark.regions} has given up all Regions that it knew of. Its table is now a plain one"
        )
    if mark := table.marks.get(FORGOTTEN):
        said.append(f"The table in {mark.regions} does not remember being a replica")
    if not said:
        return None
    return Problem(
        "RegionSeparated",
        f"{'. '.join(said)}. No writes are replicated to or from it. {_CHOOSE}. If it needs no "
        f"replica, run `stator regions dismiss-loss --table {table.name}`",
    )


def replica_missing(table: Table, region: str, *, has_namesake: bool) -> Problem:
    """Explain what to do about a Region that answers, but not with its replica of this table."""
    assert table.replication is not None
    said, give_up = f"{region} has lost this replica", give_up_command(table.name, region)
    if has_namesake:
        said += ". It has another table of this name, which is not replicated with this one"
    if table.strong:
        return Problem(
            REPLICA_MISSING,
            f"{said}. Keep clients away from it. The table cannot lose another Region. To end it, "
            f"run {give_up} in the Region that is to keep it",
        )
    refill = refill_command(table.name, region, table.replication.region)
    how = "To fill a new replica, run"
    if has_namesake:
        how = "Compare the copies. To replace that one, delete it, and run"
    return Problem(REPLICA_MISSING, f"{said}. {how} {refill}. To do without, run {give_up}")


def not_replicated(region: str) -> Problem:
    return Problem(
        "NotReplicated",
        f"{region} has a global table of this name, whose replica here is lost. No writes are "
        f"replicated to or from this table. Send its clients to {region}, where "
        "`stator regions status` says how to go on",
    )


def loss(name: str, region: str) -> Problem:
    """Explain why the last full replica is not given up."""
    return Problem(
        "LossNotAccepted",
        f"Table {name} in {region} is still being filled, and no full replica would remain. The "
        "items that have not arrived would be lost. Wait for the source if it may return. To go on "
        "with an incomplete table, add --accept-loss.",
    )


def spared(name: str) -> Problem:
    """Explain why a GlobalTable's `givenUp` does nothing."""
    return Problem(
        "LossNotAccepted",
        f"givenUp came while table {name} was being filled, and no full replica would have "
        "remained. If the source may return, remove givenUp and wait. To give it up all the same, "
        "and lose the items that have not arrived, set acceptLoss next to each givenUp",
    )


def of_table(table: Table, region: str) -> Problem | None:
    """Return what the loss of a Region has left wrong with the table in this Region."""
    parted = table.parted if table.replication is None and table.parted in PARTINGS else None
    if parted and (mark := table.marks.get(ONLY_FULL_COPY)):
        return Problem(
            ONLY_FULL_COPY,
            f"This Region was given up while it filled {mark.regions}, so this table may be the "
            f"only full copy. {_keep(region)}",
        )
    if mark := table.marks.get(INCOMPLETE):
        return Problem(
            INCOMPLETE,
            f"The table may lack items: it was separated from {mark.regions} at "
            f"{time_text(mark.since)}, before all had arrived. Keep the table there and its "
            "backups, which have them. When the items are recovered or not needed, run "
            f"`stator regions dismiss-loss --table {table.name}`",
        )
    if mark := table.marks.get(NOT_DELETED):
        return Problem(
            NOT_DELETED,
            f"This replica was being deleted when it was separated from {mark.regions} at "
            f"{time_text(mark.since)}. It may have the last copy of its items, so it was kept as a "
            "plain table. If it is not needed, repeat the deletion. To end this report, run "
            f"`stator regions dismiss-loss --table {table.name}`",
        )
    if parted:
        return Problem(parted, f"{PARTINGS[parted]}. The table keeps its data. {_CHOOSE}")
    return None


def _keep(region: str) -> str:
    return (
        f"Keep it. To join again with its items, run `stator regions merge {region}` in the Region "
        "that lacks them"
    )
