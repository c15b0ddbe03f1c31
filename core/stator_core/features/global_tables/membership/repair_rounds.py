"""Repair rounds: when a replica offers all its items to a peer again, and which tombstones may go.

A round's number is its start in epoch milliseconds. A member's fact `compared` is the start of the
oldest of its last rounds, noted when all are complete: every peer has what it held then.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.clock import stamp_at
from stator_core.model.replicas.agreement import Agreement, Member
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.replication import Peer

ROUND_SECONDS = 7 * DAY_SECONDS
BACKLOG_SECONDS_MAX = DAY_SECONDS
TOMBSTONE_DAYS = 35
TOMBSTONE_MILLISECONDS = TOMBSTONE_DAYS * DAY_SECONDS * 1000


def begun(peer: Peer, now: float) -> Peer:
    start = int(now * 1000)
    return replace(peer, round=start + (start == peer.round))


def drops_backlog(lag_seconds: float) -> bool:
    return lag_seconds > BACKLOG_SECONDS_MAX


def without_backlog(peer: Peer, now: float) -> Peer:
    return replace(begun(peer, now), since=peer.since + 1)


def is_old(peer: Peer, now: float) -> bool:
    """Return whether the peer's round is old enough for a new one to begin.

    So is one that began over a day in the future, by a clock that has been set right since.
    """
    return not -DAY_SECONDS < now - peer.round / 1000 < ROUND_SECONDS


def forgets_before(agreement: Agreement, now: float) -> int:
    """Return the timestamp before which tombstones may be deleted.

    The slowest member decides, so one clock that jumps ahead causes nothing to be forgotten.
    """
    least = _compared_by_all(agreement)
    return 0 if least / 1000 > now + DAY_SECONDS else stamp_at(least - TOMBSTONE_MILLISECONDS)


def is_too_old(before: Agreement, merged: Agreement) -> bool:
    """Return whether this replica was put back to a time whose deletions the others forgot."""
    return _compared(before, before.me) < _compared_by_all(merged) - TOMBSTONE_MILLISECONDS


def _compared_by_all(agreement: Agreement) -> int:
    return min(_compared(agreement, each) for each in (agreement.me, *agreement.others()))


def _compared(agreement: Agreement, member: Member) -> int:
    return int(agreement.get(f"compared:{member.key}") or member.added)
