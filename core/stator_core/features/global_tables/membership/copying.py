"""Decides when a new replica is filled by a *copy*: table files made of its source's items.

    size:KEY      by the inviter: [items, bytes] of a table that is worth a copy
    copying:KEY   True by the new member, as it makes its table; None by either, to end the copy

While the copy lasts, the new table `is_being_filled`. The source's senders give it their items and
tombstones in runs, in place of their first round. All Regions hold their changes for it back.

The promise: when those changes have arrived, the replica has what a round would have given it.
A file knows no versions and replaces whatever is there. The promise holds all the same, because

- a partition takes files only while it is being filled, and then takes nothing but the copy. Its
  log orders both, so no file comes after any change (`batches.admitted`, `ingestion/tickets.py`);
- a run is read after its round began, so however runs are repeated, delayed or mixed, a key ends
  with a version that the source had since then. A newer one was either written at the source since
  then, and waits in its feed, or in a third Region, whose own first round has not begun;
- a sender's cursor passes a key only when the replica has its item or tombstone, as in any round.
  So the copy may end at any moment, for any reason, and the round goes on by items from there;
- nothing follows from a copied item until the copy ends. Only then are global indexes and the index
  by expiry filled, from the items. The replica serves when that is done.

What would break it: taking a change before the copy's end, dropping one that was held back without
a new round, leaving tombstones out, or a source that goes back in time.
The replica's stream has no record of a copied item.

Table files themselves are not sent, because each Region has its own data keys and table
identifiers. The new Region checks the items' checksums, but does not parse them. When a change has
waited twelve hours, the rest goes by items.

The link between the Regions must carry the largest item in ten seconds.
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from typing import Final

from stator_core.features.global_tables.membership.repair_rounds import BACKLOG_SECONDS_MAX
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.table import Fill, Table

# A longer copy ends, since changes that have waited for twice as long would be dropped.
HELD_SECONDS_MAX: Final = BACKLOG_SECONDS_MAX / 2


class Duty(Enum):
    """What a sender does for its peer."""

    SENDS = "changes and rounds"
    COPIES = "runs, and its changes wait"
    WAITS = "nothing, while another Region copies"


def propose(agreement: Agreement, member: Member, items: int, size: int, now: float) -> None:
    agreement.put(f"size:{member.key}", [items, size], now)


def begun(table: Table, agreement: Agreement, nodes: int, now: float) -> Table:
    """Return this member's new table, prepared for a copy if its source has proposed one."""
    from stator_core.engine.placement.first_partitions import partitions_for

    match agreement.get(f"size:{agreement.own}"):
        # A local index and its collections' sizes are only ever written with their items.
        case [int(items), int(size)] if not table.local_indexes:
            agreement.put(f"copying:{agreement.own}", True, now)
            indexes = tuple(replace(each, backfilling=False) for each in table.global_indexes)
            fill = Fill(partitions=partitions_for(items, size, nodes))
            return table.changed(fill=fill, global_indexes=indexes)
    return table


def is_copied(agreement: Agreement, member: Member) -> bool:
    has_source = member.state is State.FILLING and not agreement.is_gone(member.source)
    return has_source and agreement.get(f"copying:{member.key}") is True


def end(agreement: Agreement, member: Member, now: float) -> None:
    agreement.put(f"copying:{member.key}", None, now)


def described(table: Table, agreement: Agreement) -> Table:
    """Return this member's table, marked as filled once its copy has ended."""
    me = agreement.me
    if table.fill is None or not me.is_made or is_copied(agreement, me):
        return table
    return table.changed(fill=replace(table.fill, is_done=True))


def is_behind(agreement: Agreement, member: Member, lag_seconds: float, now: float) -> bool:
    """Return whether a new member still lacks changes that were held back for its copy."""
    if is_copied(agreement, member):
        return True
    ended_at = agreement.version(f"copying:{member.key}") / 1000
    return member.state is State.FILLING and lag_seconds > 0 and now - lag_seconds < ended_at


def duty(table: Table, region: str) -> Duty:
    agreement = Agreement.of(table)
    member = agreement.in_region(region) if agreement else None
    if agreement is None or member is None or not is_copied(agreement, member):
        return Duty.SENDS
    return Duty.COPIES if member.source == agreement.own else Duty.WAITS
