"""Gives members up, for a command, an UpdateTable and a GlobalTable alike.

    spared:KEY   a GlobalTable was refused to give this member up, and is not tried again as it is

A command means the members that a Region has now. A GlobalTable is repeated for ever, and may be
read late, so it means only the member whose TableId it names, and gives that table up only once.
A member that is named gives itself up only where the survivors cannot have refused that.

The object names the TableId, because a late or rebuilt cluster would meet the replacement first. A
table that was merged back is never given up by an object again.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from stator_core.features.global_tables.membership import deletion, incomplete, strong, turns
from stator_core.features.global_tables.membership.membership import has_returned
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.table import Table


def in_region(agreement: Agreement, region: str) -> list[Member]:
    return [member for member in agreement.others() if member.region == region]


def named(agreement: Agreement, table_ids: Mapping[str, str | None]) -> list[Member]:
    """Return the members, perhaps also this one, that have these TableIds in these Regions."""
    return [
        member
        for member in (agreement.me, *agreement.others())
        if table_ids.get(member.region) == member.table_id and not has_returned(agreement, member)
    ]


def needs_acceptance(
    agreement: Agreement, lost: Collection[Member], accepted: Collection[Member]
) -> bool:
    """Return whether giving these members up loses items, and nobody has accepted that loss.

    A strong table that is being filled has no items to lose.
    """
    is_loss = not agreement.is_strong and incomplete.loses_items(agreement, regions_of(lost))
    return is_loss and not incomplete.loses_items(agreement, regions_of(accepted))


def refuses(
    agreement: Agreement, lost: Collection[Member], accepted: Collection[Member], now: float
) -> bool:
    """Return whether a GlobalTable must accept a loss. Once it must, waiting does not end that."""
    unaccepted = [member for member in lost if member not in accepted]
    if needs_acceptance(agreement, lost, accepted):
        for member in unaccepted:
            if incomplete.is_full(agreement, member):
                agreement.put(f"spared:{member.key}", True, now)
    return any(agreement.get(f"spared:{member.key}") for member in unaccepted)


def may_give_itself_up(agreement: Agreement, lost: Collection[Member]) -> bool:
    """Return whether a full member stays, and none has refused to go on without this one."""
    is_spared = agreement.is_strong or agreement.get(f"spared:{agreement.own}")
    return not is_spared and any(member not in lost for member in incomplete.full_others(agreement))


def give_up(table: Table, agreement: Agreement, lost: Collection[Member], now: float) -> Table:
    """Go on without these members, and return the table. That never lets its deletion through.

    A strong table ends, also if nobody is lost.
    """
    if not agreement.is_strong:
        for member in lost:
            agreement.move(member.key, State.GONE)
        if lost:
            turns.begin_group(agreement)
        others = (member for member in lost if member.key != agreement.own)
        return deletion.without_copies(table, others, now)
    if strong.is_last(agreement, regions_of(lost)):
        return strong.alone(table, agreement, regions_of(lost), now)
    strong.end(agreement, regions_of(lost), now)
    return table


def regions_of(members: Collection[Member]) -> list[str]:
    return [member.region for member in members]
