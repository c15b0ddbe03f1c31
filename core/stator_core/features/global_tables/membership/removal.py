"""Gives members up, for a command, an UpdateTable and a GlobalTable alike.

    returned:KEY   this member's table had been given up, and a person has merged it since

A command means the members that a Region has now. A GlobalTable is repeated for ever, and may be
read late, so it means only the member whose TableId it names, and gives that table up only once.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from stator_core.features.global_tables.membership import deletion, incomplete, strong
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


def note_return(agreement: Agreement, member: Member, now: float) -> None:
    agreement.put(f"returned:{member.key}", True, now)


def has_returned(agreement: Agreement, member: Member) -> bool:
    return agreement.get(f"returned:{member.key}") is True


def needs_acceptance(
    agreement: Agreement, lost: Collection[Member], accepted: Collection[Member]
) -> bool:
    """Return whether giving these members up loses items, and nobody has accepted that loss.

    A strong table that is being filled has no items to lose.
    """
    is_loss = not agreement.is_strong and incomplete.loses_items(agreement, regions_of(lost))
    return is_loss and not incomplete.loses_items(agreement, regions_of(accepted))


def give_up(table: Table, agreement: Agreement, lost: Collection[Member], now: float) -> Table:
    """Go on without these members, and return the table. That never lets its deletion through.

    A strong table ends, also if nobody is lost.
    """
    if not agreement.is_strong:
        for member in lost:
            agreement.move(member.key, State.GONE)
        others = (member for member in lost if member.key != agreement.own)
        return deletion.without_copies(table, others, now)
    if strong.is_last(agreement, regions_of(lost)):
        return strong.alone(table, agreement, regions_of(lost), now)
    strong.end(agreement, regions_of(lost), now)
    return table


def regions_of(members: Collection[Member]) -> list[str]:
    return [member.region for member in members]
