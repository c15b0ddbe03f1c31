"""The one test of whether a table lacks items that its other Regions have, or had.

    behind:TO:FROM   member FROM has dropped the changes that waited for member TO: a `Dropped`

FROM ends that fact when the round that replaces the changes is over. If FROM has gone, a member
that was not behind it does, by its next round. Ordinary lag is no lack: no replica knows its own.

Present lacks follow from the descriptor. It keeps those that have ended for as long as a restore
can go back. The archive has copies of it, so a backup or a window can be judged without its pool.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from stator_core.limits import RECOVERY_DAYS_MAX
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import INCOMPLETE, marked
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.replication import Lack, LackKind, Mark
from stator_core.model.tables.table import Table

FILLING: Final = "Filling"  # or merging
BEHIND: Final = "Behind"
REMEMBERED_SECONDS: Final = (RECOVERY_DAYS_MAX + 1) * DAY_SECONDS
_CAUSES: Final[dict[LackKind, str]] = {
    FILLING: "being filled from {}",
    BEHIND: "over a day behind {}",
    INCOMPLETE: "separated from {} before all items had arrived",
}


class Dropped(NamedTuple):
    """A dropped backlog. Times are epoch seconds, by the sender's clock."""

    oldest: float  # when its first change was made
    at: float
    is_paused: bool  # The sender has paused the link.


def lack_of(table: Table) -> Lack | None:
    """Return why the table lacks items now, or None. A lack that passes comes first."""
    return min(_present(table), key=lambda lack: not lack.passes, default=None)


def lack_at(table: Table, seconds: float) -> Lack | None:
    """Return why the table lacked items at this time, or None."""
    for lack in (*table.ended_lacks, *_present(table)):
        if lack.since <= seconds and (lack.until is None or seconds <= lack.until):
            return lack
    return None


def cause(lack: Lack) -> str:
    """Return the words that complete "the table is" or "the table was"."""
    return _CAUSES[lack.kind].format(lack.regions)


def noted(before: Table, after: Table, now: float) -> Table:
    """Return `after` with the lacks that this change ends.

    A replica that parts while it is behind will never get those items, so it is incomplete.
    """
    if before.strong:  # It begins empty, so no earlier time lacks anything.
        return after
    had = list(_present(before))
    behind = [lack.regions for lack in had if lack.kind == BEHIND]
    if behind and after.replication is None:
        after = marked(after, INCOMPLETE, Mark(" and ".join(behind), now))
    present = list(_present(after))
    ended = [replace(lack, until=now) for lack in had if lack not in present]
    if not ended:
        return after
    recent = [lack for lack in after.ended_lacks if now - (lack.until or now) < REMEMBERED_SECONDS]
    return after.changed(ended_lacks=(*recent, *ended))


def dropped(agreement: Agreement, receiver: Member, sender: Member) -> Dropped | None:
    fact = agreement.get(_name(receiver, sender))
    return Dropped(*fact) if fact else None


def put_dropped(
    agreement: Agreement, receiver: Member, sender: Member, backlog: Dropped | None, now: float
) -> None:
    agreement.put(_name(receiver, sender), list(backlog) if backlog else None, now)


def inherit(agreement: Agreement, source: Member, now: float) -> None:
    """Note that this member lacks what its source lacks, until the sender's own round is over."""
    for sender in agreement.everyone():
        backlog = dropped(agreement, source, sender)
        if backlog and _name(agreement.me, sender) not in agreement.facts:
            put_dropped(agreement, agreement.me, sender, backlog, now)


def owed(agreement: Agreement, receiver: Member) -> dict[Member, Dropped]:
    """Return the dropped backlogs that this member makes up for, by their senders."""
    return {
        sender: backlog
        for sender in agreement.everyone()
        if sender.key == agreement.own or sender.state is State.GONE
        if (backlog := dropped(agreement, receiver, sender))
    }


def lag_seconds(agreement: Agreement, receiver: Member, waiting: float, now: float) -> float:
    """Return the age of the oldest change that a member lacks from here, dropped ones included.

    `waiting` is the age of the oldest that still waits for it.
    """
    return max([waiting, *(now - backlog.oldest for backlog in owed(agreement, receiver).values())])


def _name(receiver: Member, sender: Member) -> str:
    return f"behind:{receiver.key}:{sender.key}"


def _present(table: Table) -> Iterator[Lack]:
    if table.replication and (agreement := Agreement.of(table)):
        me = agreement.me
        if me.state < State.ACTIVE:
            source = agreement.member(me.source).region if me.source else "the other Regions"
            yield Lack(FILLING, source, me.added / 1000, passes=True)
        for sender in agreement.everyone():
            if backlog := dropped(agreement, me, sender):
                peer = table.replication.peer(sender.region)
                is_paused = peer is not None and (peer.is_paused or backlog.is_paused)
                yield Lack(BEHIND, sender.region, backlog.at, passes=not is_paused)
    if mark := table.marks.get(INCOMPLETE):
        yield Lack(INCOMPLETE, mark.regions, mark.since, passes=False)
