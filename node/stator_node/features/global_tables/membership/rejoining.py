"""Brings replicas in line with their peers after this Region has gone back in time.

A table that is still a replica learns what it has missed by the usual exchange. One that has missed
its own joining knows no peer to ask, so it rejoins when a peer addresses it by its TableId.
`unconfirmed.py` keeps it from taking writes meanwhile.
"""

from __future__ import annotations

import logging

from stator_core.engine.quorum_recovery.rewind import Rewind
from stator_core.engine.system_partition.records import SYSTEM_NAME
from stator_core.features.global_tables.membership import (
    copying,
    membership,
    repair_rounds,
    rewinding,
)
from stator_core.json_types import Members
from stator_core.model.replicas import memberships, time_to_live
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.marks import as_unconfirmed
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.membership import advice
from stator_node.features.global_tables.membership.context import RegionsContext

logger = logging.getLogger(__name__)

LEFT_STRONG = "this Region has left the strongly consistent table, so use its other Regions"
FOLLOWS_PEERS = "it takes its replicas and shared settings from the other Regions when one answers"
MAY_HAVE_JOINED = "changes of replicas may be lost, so run `stator regions status` in every Region"


def reconcile(context: RegionsContext, rewind: Rewind) -> None:
    """Record what a quorum recovery means for each replica. Raises StorageFailed."""
    if rewind.includes_records:
        rewind.note(SYSTEM_NAME, MAY_HAVE_JOINED)
    for name in sorted(rewind.unconfirmed & context.tables.keys()):
        context.life.save(as_unconfirmed(context.tables[name], context.region, context.clock.now()))
    for table, agreement in context.replicas():
        name, now = table.name, context.clock.now()
        if not rewind.concerns(name) or table.status == "DELETING":
            continue
        copying.end(agreement, agreement.me, now)  # Its files could replace later changes.
        if name in rewind.lost_writes:
            rewinding.note_lost_items(agreement, now)
            if table.strong:
                rewind.note(name, LEFT_STRONG)
        if name in rewind.unconfirmed and not table.strong:
            if agreement.partners():
                rewinding.set_unconfirmed(agreement, now, is_so=True)
                rewind.note(name, FOLLOWS_PEERS)
            else:  # An outdated invitation may make a replica that only repeats these settings.
                agreement.put(time_to_live.SETTING, None, now)
        context.save(table, agreement)


def receive(context: RegionsContext, region: str, table: Table, word: Members) -> str | None:
    """Take a peer's message for a member that this table is not. Return why it has to wait.

    Raises StorageFailed, or one of UNREADABLE.
    """
    is_addressed = table.table_id == word["table_id"]
    if "facts" not in word:
        may_be_meant = is_addressed and memberships.has_forgotten(table, word["added"])
        return "It does not know this global table yet" if may_be_meant else None
    agreement = Agreement(word["to"], {})
    agreement.merge(word["facts"])
    me = agreement.me
    if (me.region, agreement.member(word["from"]).region) != (context.region, region):
        raise ValueError("it speaks for another Region")
    if me.table_id != table.table_id:
        if table.replication is None and State.INVITED < me.state <= State.ACTIVE:
            context.note_while_repeated(table, advice.not_replicated(region))
    elif _has_begun(agreement) and memberships.has_forgotten(table, me.added):
        if table.status == "CREATING" and table.replication is None:
            return "Its table has gone back in time, and is being created again"
        _rejoin(context, region, table, agreement)
    return None


def _has_begun(agreement: Agreement) -> bool:
    """Return whether this member belongs to a table that has been in use.

    A strong table without an ACTIVE member has taken no write, so its beginning just fails.
    """
    is_used = any(each.state >= State.ACTIVE for each in agreement.everyone())
    return State.INVITED < agreement.me.state < State.GONE and is_used


def _rejoin(context: RegionsContext, region: str, table: Table, agreement: Agreement) -> None:
    now = context.clock.now()
    if earlier := Agreement.of(table):  # It has also missed the end of that one.
        copying.end(earlier, earlier.me, now)
        table = memberships.left(copying.described(table, earlier), earlier.me)
    if repair_rounds.has_outlived_tombstones(agreement):
        agreement.move(agreement.own, State.GONE)
        context.save(table.changed(parted=membership.TOO_OLD), agreement, membership.TOO_OLD)
        return
    may_have_served = not table.awaits_regions
    table = table.changed(replication=None)
    if table.stream_view != (view := agreement.get("form")["stream views"]):
        table = membership.with_stream(table.changed(stream=None), now, view)
    rewinding.note_lost_items(agreement, now)
    context.save(membership.announced(table), agreement)
    logger.error("table %s had forgotten its replica in %s, and has rejoined", table.name, region)
    if may_have_served and not agreement.is_strong:  # A strong one reports LogLost.
        context.note_dropped(table, advice.rejoined(region))
