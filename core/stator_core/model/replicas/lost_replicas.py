"""What becomes of a replica that has lost partitions, and how a person gets a new one.

A copy of such a replica may lack writes, versions and tombstones, so it never joins the other
Regions. It is a plain table under another name, and the other Regions fill a new replica.
"""

from __future__ import annotations

from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.tables.table import Table


def barred_name(table: Table) -> str | None:
    """Return `Table.barred_name` for a copy of this table."""
    return table.name if table.strong else table.barred_name


def refill_command(name: str, lost_region: str, source_region: str) -> str:
    """Return the command by which one Region gives up a lost replica, and fills a new one."""
    return (
        f"`aws dynamodb update-table --table-name {name} --replica-updates "
        f"'Create={{RegionName={lost_region}}}' --region {source_region}`"
    )


def give_up_command(name: str, lost_region: str) -> str:
    return f"`stator regions give-up {lost_region} --table {name}`"


def after_replacement(table: Table, copy_name: str) -> str:
    """Tell a person what to do now that a plain copy is all that is left of this replica."""
    assert table.replication is not None
    name, own = table.name, table.replication.region
    if table.strong:
        part = "the witness" if table.is_witness else "a replica"
        return (
            f"{name} was {part} of a strong table, which goes on in its two other Regions and "
            f"cannot lose another. What was left here is in {copy_name}, which never gets the name "
            f"{name}. Send clients to another Region. To end the strong table, run "
            f"{give_up_command(name, own)} in the Region that is to keep it."
        )
    said = f"{name} was a replica of a global table. Its items are in the plain table {copy_name}"
    agreement = Agreement.of(table)
    partners = agreement.partners() if agreement else []
    sources = sorted(each.region for each in partners if each.state is State.ACTIVE)
    if not sources:
        return (
            f"{said}. No other Region is known to have a full replica that stays, so keep it, and "
            "run `stator regions status` in the other Regions."
        )
    return (
        f"{said}, which alone has the writes that no other Region had received. Keep clients away "
        f"until you have filled a new replica, by sending {refill_command(name, own, sources[0])} "
        f"to {sources[0]}."
    )
