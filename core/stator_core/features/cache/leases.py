"""Leases: how long a cache may serve what it has kept of a partition.

The partition's leader *grants* one, and from then on sends the cache every changed key. It renews
the grant only after a quorum has confirmed its lead, and with all changes until then. So a lease
that is counted from the sending of its request bounds how far behind an entry can be. A lease that
has lapsed runs again if the same grant is renewed, since nothing was missed. One that has ended
never does, and takes its entries with it.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, NamedTuple

BEHIND_SECONDS_MAX: Final = 2.0
LEASE_SECONDS: Final = BEHIND_SECONDS_MAX - 0.2  # The rest is for clocks, and for the answer's way.
RENEW_SECONDS: Final = 0.5
USED_SECONDS: Final = 10.0  # A partition that is not read for so long may go quiet.
FORGET_SECONDS: Final = 600.0  # after the last renewal; then its changes are no longer sent


class Grant(NamedTuple):
    """It has one number for as long as its leader, term and range of hashes stay."""

    partition_id: int
    number: int
    identifier: int  # of the table or global index
    start: int
    end: int


@dataclass(slots=True, eq=False)
class Lease:
    """`session` is that of the storage node which has granted it. Times are monotonic."""

    session: str
    grant: Grant
    until: float
    used_at: float


class Leases:
    """Those of one cache node, by partition."""

    def __init__(self) -> None:
        self._leases: dict[int, Lease] = {}

    def __len__(self) -> int:
        return len(self._leases)

    def is_running(self, partition_id: int, now: float) -> bool:
        lease = self._leases.get(partition_id)
        return lease is not None and lease.until > now

    def over(
        self, partition_ids: Iterable[int], start: int, end: int, now: float
    ) -> tuple[Lease, ...] | None:
        """The running leases of these partitions, if they leave no gap in the hashes."""
        found = []
        for partition_id in partition_ids:
            lease = self._leases.get(partition_id)
            if lease is None or lease.until <= now or lease.grant.start > start:
                return None
            lease.used_at, start = now, max(start, lease.grant.end)
            found.append(lease)
        return tuple(found) if start >= end else None

    def granted(self, session: str, grant: Grant, asked_at: float) -> None:
        """All changes that came with the grant have been taken."""
        until, lease = asked_at + LEASE_SECONDS, self._leases.get(grant.partition_id)
        if lease is not None and (lease.session, lease.grant) == (session, grant):
            lease.until = max(lease.until, until)
        else:
            self._end(grant.partition_id)
            self._leases[grant.partition_id] = Lease(session, grant, until, asked_at)

    def revoked(self, session: str, grant: Grant) -> None:
        lease = self._leases.get(grant.partition_id)
        if lease is not None and (lease.session, lease.grant) == (session, grant):
            self._end(grant.partition_id)

    def end_session(self, session: str) -> None:
        """Changes may have been missed."""
        for lease in [each for each in self._leases.values() if each.session == session]:
            self._end(lease.grant.partition_id)

    def due(self, now: float) -> list[Grant]:
        """Those to renew now. It forgets the ones that their storage nodes have forgotten."""
        due = []
        for lease in tuple(self._leases.values()):
            renewed_at = lease.until - LEASE_SECONDS
            if now - renewed_at > FORGET_SECONDS:
                self._end(lease.grant.partition_id)
            elif now - renewed_at >= RENEW_SECONDS and now - lease.used_at < USED_SECONDS:
                due.append(lease.grant)
        return due

    def _end(self, partition_id: int) -> None:
        if (lease := self._leases.pop(partition_id, None)) is not None:
            lease.until = -math.inf
