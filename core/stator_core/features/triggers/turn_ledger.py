"""Who may call a target that has a limit of calls at a time, and who is next.

The node's `triggers/turns/__init__.py` has the protocol. Invariants: a turn is granted only while
fewer than its limit are taken; turns are granted in the order of asking; every entry expires, so a
process that dies holds up nobody for ever.
"""

from __future__ import annotations

from typing import Final, NamedTuple

OFFER_SECONDS: Final = 2.0  # A place in the queue, or a granted turn, lasts so long without news.


class Ticket(NamedTuple):
    """The wish to make one call. `target` is a digest of the URL, and `name` is never reused."""

    target: str
    name: str
    limit: int


class TurnLedger:
    """Queues tickets, and grants turns in order. Times are seconds of one monotonic clock."""

    def __init__(self) -> None:
        self._waiting: dict[Ticket, float] = {}  # when each expires, in the order of asking
        self._taken: dict[Ticket, float] = {}

    def enqueue(self, ticket: Ticket, now: float) -> None:
        """Queue a ticket.

        One that asks again keeps its place, or a turn that it has not heard of.
        """
        self._expire(now)
        (self._taken if ticket in self._taken else self._waiting)[ticket] = now + OFFER_SECONDS

    def grant(self, ticket: Ticket, now: float) -> bool:
        """Grant a ticket its turn if possible, and return whether it has it.

        Nobody passes the first in the queue, whatever their limits.
        """
        self._expire(now)
        if ticket in self._taken:
            return True
        first = next((each for each in self._waiting if each.target == ticket.target), None)
        taken = sum(each.target == ticket.target for each in self._taken)
        if first != ticket or taken >= ticket.limit:
            return False
        self.hold(ticket, now, OFFER_SECONDS)
        return True

    def hold(self, ticket: Ticket, now: float, seconds: float) -> None:
        """Let a ticket's call run for `seconds`, whoever has granted it. With 0 it has ended."""
        self._waiting.pop(ticket, None)
        self._taken[ticket] = now + seconds
        self._expire(now)

    def _expire(self, now: float) -> None:
        for entries in (self._waiting, self._taken):
            for ticket in [each for each, until in entries.items() if until <= now]:
                del entries[ticket]
