"""Leases: how long a cache may serve what it has kept of a partition.

The partition's leader *grants* a lease, and from then on sends the cache every changed key. It
renews the grant only after confirming its lead, and sends all changes so far with the renewal. So a
lease that is counted from the sending of its request bounds how stale an entry can be. A *lapsed*
lease runs again if the same grant is renewed, since no change was missed. An *ended* lease never
does, so its entries are never served again. `stator_node.features.cache` has the whole argument.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, NamedTuple

from stator_core.model.keys.bounds import Bound

BEHIND_SECONDS_MAX: Final = 2.0
LEASE_SECONDS: Final = BEHIND_SECONDS_MAX - 0.2  # a margin for clocks and the answer's travel
RENEW_SECONDS: Final = 0.5
USED_SECONDS: Final = 10.0  # A lease unused this long is not renewed, so its group may go quiet.
FORGET_SECONDS: Final = 600.0  # after the last renewal; then its changes are no longer sent


class Grant(NamedTuple):
    """A leader's promise to send changes. A new leader, term or range gets a new `number`."""

    partition_id: int
    number: int
    identifier: int  # of the table or global index
    start: int
    end: int
    start_rest: bytes = b""  # as in a `HashRange`
    end_rest: bytes = b""

    @property
    def low(self) -> Bound:
        return self.start, self.start_rest

    @property
    def high(self) -> Bound:
        return self.end, self.end_rest


@dataclass(slots=True, eq=False)
class Lease:
    """A grant as a cache holds it. `session` is the granting node's. Times are monotonic."""

    session: str
    grant: Grant
    until: float
    used_at: float


class Leases:
    """The leases of one cache node, by partition."""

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
        """Return the running leases of these partitions, or None if they miss some hashes."""
        found, reached = [], (start, b"")
        for partition_id in partition_ids:
            lease = self._leases.get(partition_id)
            if lease is None or lease.until <= now or lease.grant.low > reached:
                return None
            lease.used_at, reached = now, max(reached, lease.grant.high)
            found.append(lease)
        return tuple(found) if reached >= (end, b"") else None

    def granted(self, session: str, grant: Grant, asked_at: float) -> None:
        """Start or renew a lease. The caller must first apply the changes that came with it."""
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
        """End all leases of a session, because some of its changes may have been missed."""
        for lease in [each for each in self._leases.values() if each.session == session]:
            self._end(lease.grant.partition_id)

    def due(self, now: float) -> list[Grant]:
        """Return the grants to renew now, and end those that their storage nodes have forgotten."""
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
            lease.until = -math.inf  # Entries share this object, so they all stop being served.
