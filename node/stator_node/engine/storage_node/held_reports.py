"""Holds back a report that would tell no news, for as long as its asker allows.

In a large pool every gateway asks every pod. So gateways ask to be answered when a leader, a range
or a table has changed, or else after some seconds. A pool at rest then sends few reports, and news
is no later than with frequent polling. Invariant: each request is answered once, at most
LOOK_SECONDS after its deadline.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from stator_node import periodic
from stator_node.engine.cluster_client.view import HELD_SECONDS_MAX, POLL_SECONDS
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.replica_reports import ReplicaReports, Version

LOOK_SECONDS: Final = POLL_SECONDS / 2


class Held(NamedTuple):
    known: Version
    until: float  # monotonic
    answer: Callable[[], None]


class HeldReports:
    """The requests that wait at one pod."""

    def __init__(self, host: ReplicaHost, reports: ReplicaReports) -> None:
        self._host = host
        self._reports = reports
        self._held: list[Held] = []

    def hold(self, known: Version, seconds: float, answer: Callable[[], None]) -> None:
        """Call `answer` when there is news since version `known`, or after `seconds`."""
        if self._reports.has_news(known):
            answer()
            return
        if not self._held:
            self._host.loop.call_later(LOOK_SECONDS, self._answer_some)
        until = self._host.clock.monotonic() + min(seconds, HELD_SECONDS_MAX)
        self._held.append(Held(known, until, answer))

    @periodic.timer
    def _answer_some(self) -> None:
        held, self._held = self._held, []
        self._reports.look_unless_within(POLL_SECONDS)
        now = self._host.clock.monotonic()
        for each in held:
            if each.until <= now or self._reports.has_news(each.known):
                each.answer()
            else:
                self._held.append(each)
        if self._held:
            self._host.loop.call_later(LOOK_SECONDS, self._answer_some)
