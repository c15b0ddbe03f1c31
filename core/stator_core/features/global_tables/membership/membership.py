"""How replicas join and leave, and the descriptor that follows from their agreement.

Invariants: a member joins or goes only in its turn (`turns.py`); only a member in DELETING loses
its data, and only if `deletion.py` allows it; a replica that begins empty serves no client until it
is full; one that leaves or is deleted offers all that it holds once more, and goes when every peer
has it. If no member stays, one that leaves also waits for the others' last rounds.

A replica that breaks off its fill stays closed until it has gone, because its clients would
overwrite items that it has never seen.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import replace
from typing import Any

from stator_core.errors import ValidationException
from stator_core.features.global_tables.membership import (
    copying,
    deletion,
    incomplete,
    repair_rounds,
    turns,
)
from stator_core.model.replicas import settings, time_to_live
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import NOT_DELETED, ONLY_FULL_COPY, RETURNED, marked
from stator_core.model.tables.description import DAY_SECONDS, next_stream_label
from stator_core.model.tables.replication import (
    NO_MORE,
    PARTED_ALONE,
    PARTED_BY_LEAVING,
    Mark,
    Peer,
    Replication,
    region_number,
)
from stator_core.model.tables.table import StreamSpecification, Table

# These are the values of `Table.parted`, which says why a table is no longer a replica.
ALONE, LEFT, GIVEN_UP, TOO_OLD = PARTED_ALONE, PARTED_BY_LEAVING, "GivenUp", "TooOld"
REGIONS_MAX = 16


def founded(
    table: Table, key: str, region: str, endpoint: str, now: float, state: State = State.ACTIVE
) -> Agreement:
    agreement, added = Agreement(key, {}), int(now * 1000)
    agreement.add(Member(key, region, endpoint, table.table_id, "", False, added, state))
    agreement.put("form", settings.form_of(table), now)
    settings.note(agreement, {}, settings.settings_of(table), now)
    return agreement


def invite(agreement: Agreement, member: Member) -> None:
    """Add an invited member to the agreement. Raises ValidationException."""
    if agreement.is_strong:
        raise ValidationException(NO_MORE)
    if len(agreement.others()) + 1 >= REGIONS_MAX:
        raise ValidationException(f"A global table can have at most {REGIONS_MAX} Regions")
    for name in (each.region for each in agreement.everyone()):
        if name != member.region and region_number(name) == region_number(member.region):
            raise ValidationException(
                f"Items cannot tell the Regions {name} and {member.region} apart, since their "
                f"names have the same hash. Give {member.region} another name."
            )
    agreement.add(member)


def check_no_source(agreement: Agreement, key: str, now: float) -> None:
    for each in (agreement.me, *agreement.others()):
        if each.is_made and each.source == key and now - each.added / 1000 < DAY_SECONDS:
            raise ValidationException(
                "Replica cannot be deleted because it has acted as a source region for new "
                "replica(s) being added to the table in the last 24 hours."
            )


def advance(
    agreement: Agreement, table: Table, received: Container[str], delivered: Container[str]
) -> None:
    """Move this member to its next state, if it is ready for that.

    `received` has the keys of the members whose round to this one is over, and `delivered` of those
    to which its own round is over.
    """
    me, partners = agreement.me, agreement.partners()
    lacks_index = any(index.backfilling is not None for index in table.global_indexes)
    if me.state is State.FILLING and table.status == "ACTIVE" and not lacks_index:
        everyone = [member.key for member in partners]
        if begins_empty(agreement):
            sources = [me.source] if me.source in everyone else everyone
            is_done = all(key in received for key in sources)
        else:
            is_done = all(key in received and key in delivered for key in everyone)
        if is_done:
            agreement.move(me.key, State.FILLED)
    elif me.state is State.FILLED and table.status == "ACTIVE":
        agreement.move(me.key, State.ACTIVE)
    elif me.state >= State.LEAVING and _may_go(agreement, received, delivered):
        agreement.move(me.key, State.GONE)
    for each in agreement.others():
        if each.state is State.INVITED and agreement.is_gone(each.source):
            agreement.move(each.key, State.GONE)


def _may_go(agreement: Agreement, received: Container[str], delivered: Container[str]) -> bool:
    """Return whether this member, which leaves or is deleted, has nothing more to give or take."""
    me, partners = agreement.me, agreement.partners()
    if not turns.has_turn(agreement, me) or any(member.key not in delivered for member in partners):
        return False
    if me.state is State.DELETING or any(member.state is State.ACTIVE for member in partners):
        return True
    return all(member.key in received for member in partners)


def accept_merge(agreement: Agreement, member: Member, now: float) -> None:
    """Note that a person lets this member join with the items that it has."""
    agreement.put(f"merges:{member.key}", True, now)


def is_merged(agreement: Agreement) -> bool:
    return agreement.get(f"merges:{agreement.own}") is True


def begins_empty(agreement: Agreement) -> bool:
    """Return whether this member gets all its items from the others, and is closed until then.

    A write that has raced its closing is kept, and reaches them by its first round. A table that
    joins a strong one has nothing to get, so it stays open unless it was made for that.
    """
    me = agreement.me
    return me.is_made if agreement.is_strong else bool(me.source) and not is_merged(agreement)


def note_return(agreement: Agreement, member: Member, now: float) -> None:
    agreement.put(f"returned:{member.key}", True, now)


def has_returned(agreement: Agreement, member: Member) -> bool:
    """Return whether this member's table may have been given up, and was merged back since."""
    return agreement.get(f"returned:{member.key}") is True


def _is_unfilled(agreement: Agreement) -> bool:
    return begins_empty(agreement) and not incomplete.is_full(agreement, agreement.me)


def _with_return(table: Table, agreement: Agreement, now: float) -> Table:
    """Remember for good that a given-up table is a replica again, and tell every agreement."""
    if table.parted == GIVEN_UP or has_returned(agreement, agreement.me):
        table = marked(table, RETURNED, Mark(agreement.me.region, now))
    if RETURNED in table.marks:
        note_return(agreement, agreement.me, now)
    return table


def described(
    table: Table, agreement: Agreement, endpoints: Mapping[str, str], now: float, why: str = ALONE
) -> Table:
    """Return the table as this agreement describes it.

    If the table stops being a replica, `why` is stored as the reason. It is LEFT only if `advance`
    has ended the membership, so that all partners have its items.
    """
    me, before = agreement.me, Agreement.of(table)
    was = before.me.state if before else State.INVITED
    table = incomplete.noted(copying.described(table, agreement), agreement, was, now)
    if before:
        table = deletion.without_departed(table, before, agreement, now)
        time_to_live.note_history(before, agreement, now)
    if me.state is State.GONE or not agreement.others():
        return _parted(table, before or agreement, agreement, now, why)
    turns.give_turn(agreement)
    turns.note_sending(agreement, now)
    table = _with_return(table, agreement, now)
    if agreement.partners():
        table = marked(table, NOT_DELETED, None)
    table = with_stream(table, now)
    if begins_empty(agreement) and was < State.FILLED and me.state == State.FILLED:
        table = announced(table)
    peers = [as_peer(table, each, endpoints, now) for each in agreement.partners()]
    due: set[str] = set()
    if me.state > was and me.state >= State.LEAVING:
        due |= {each.region for each in peers}
    elif was is State.FILLING and me.state is State.FILLED:
        # Its first round had only some items, and another new replica may yet lose its source.
        due |= {each.region for each in agreement.partners() if each.state is State.FILLING}
    peers = [repair_rounds.begun(each, now) if each.region in due else each for each in peers]
    replication = Replication(
        me.region,
        tuple(peers),
        repair_rounds.forgets_before(agreement, now),
        agreement.stored(),
        status=table_status(agreement),
        is_closed=me.state is State.DELETING or _is_unfilled(agreement),
        shown=shown_members(agreement),
    )
    return table.changed(replication=replication, parted=ALONE if peers else table.parted)


def _parted(table: Table, before: Agreement, after: Agreement, now: float, why: str) -> Table:
    """Return the table of a member that has left, was given up, or has lost its last peer."""
    if State.DELETING in (before.me.state, after.me.state):
        if deletion.replica_left(table, after, has_delivered=why == LEFT):
            return table.changed(replication=None, status="DELETING", fill=None)
        table = deletion.cancelled(table, after, now)
    if after.me.state is State.GONE and why == ALONE:
        why = GIVEN_UP
    if why in (GIVEN_UP, TOO_OLD):
        table = deletion.without_copies(table, before.others(), now)
    if why == GIVEN_UP:
        table = incomplete.given_up(table, before, after, now)
    if why == GIVEN_UP and table.marks.get(ONLY_FULL_COPY):
        table = table.changed(parted=why)  # Even if it never heard that another had joined.
    table = time_to_live.without_outdated(table, after, now)
    if table.replication and table.replication.is_closed:
        table = announced(table)
    # Only a table that has had a peer is ALONE. Any other keeps the reason of its earlier parting.
    return table.changed(replication=None, parted=why if table.parted == ALONE else table.parted)


def replica_status(agreement: Agreement, member: Member) -> str:
    if member.state is State.ACTIVE:
        return "UPDATING" if agreement.get(f"updating:{member.key}") else "ACTIVE"
    return "CREATING" if member.state < State.ACTIVE else "DELETING"


def with_stream(table: Table, now: float, view: str = settings.STREAM_VIEW) -> Table:
    if table.stream is not None:
        return table
    stream, label = StreamSpecification(True, view), next_stream_label(table, now)
    return announced(table.changed(stream=stream, latest_stream_label=label, stream_tags=()))


def announced(table: Table) -> Table:
    """Return the table as UPDATING, until every partition and gateway knows this description."""
    if table.status != "ACTIVE":
        return table
    return table.changed(status="UPDATING", change_under_way="STREAM")


def as_peer(table: Table, member: Member, endpoints: Mapping[str, str], now: float) -> Peer:
    peer = table.replication.peer(member.region) if table.replication else None
    if peer is None or peer.table_id != member.table_id:
        peer = repair_rounds.begun(Peer(member.region, member.endpoint, member.table_id), now)
    return replace(peer, endpoint=endpoints.get(member.region, peer.endpoint))


def table_status(agreement: Agreement) -> str | None:
    me = agreement.me
    if me.state is State.DELETING:
        return "DELETING"
    if _is_unfilled(agreement) or (begins_empty(agreement) and me.state is State.FILLED):
        return "CREATING"
    fills = any(it.source == me.key and it.state < State.ACTIVE for it in agreement.others())
    return "UPDATING" if fills or me.state is not State.ACTIVE else None


def shown_members(agreement: Agreement) -> dict[str, Any]:
    own = settings.desired_settings_of(agreement, agreement.own)
    mode = {"GlobalTableSettingsReplicationMode": "ENABLED_WITH_OVERRIDES"}
    replicas = [
        {"RegionName": each.region, "ReplicaStatus": replica_status(agreement, each), **mode}
        | settings.shown_differences(settings.desired_settings_of(agreement, each.key), own)
        for each in agreement.partners()
    ]
    shown: dict[str, Any] = {"GlobalTableVersion": "2019.11.21", "Replicas": replicas, **mode}
    if (is_unguarded := agreement.get(f"unguarded:{agreement.own}")) is not None:
        shown["DisassociationProtectionEnabled"] = not is_unguarded
    return shown
